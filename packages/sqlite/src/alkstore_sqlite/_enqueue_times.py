"""Revision 5: the enqueue view reads `run_at` text as Postgres does. Never edit it after release.

It recreates the trigger of revision 4 with another expression for the time. Older releases never
look at the trigger, so they keep working on the file.
"""

from __future__ import annotations

from typing import Final

from alkstore_sqlite import _enqueue_view

_VIEW, _TRIGGER = _enqueue_view.STATEMENTS

_OLD_TIME: Final = """CASE WHEN CAST(new.run_at AS REAL) = new.run_at THEN CAST(new.run_at AS REAL)
            WHEN new.run_at IS NULL OR new.run_at GLOB '????-??-??*'
            THEN round((julianday(coalesce(new.run_at, 'now')) - 2440587.5) * 86400000) / 1000
        END AS due"""

# A number is Unix seconds, unless it looks like the date and time 202601311200, which is rejected,
# or is text such as '20260131', which is a date.
#
# From the inside out, the queries split the text into a day, a clock time and a zone, and write
# each in the one form that `julianday` reads. That function takes February 30 for a day in March,
# so the day must also survive a round trip through `date`.
#
# `OFFSET` keeps SQLite from copying a subquery's expressions into every place that uses them.
_NEW_TIME: Final = """CASE
            WHEN new.run_at IS NULL THEN round((julianday('now') - 2440587.5) * 86400000) / 1000
            WHEN CAST(new.run_at AS REAL) = new.run_at
                AND CAST(new.run_at AS REAL) NOT BETWEEN 19e10 AND 21e10
                AND NOT (typeof(new.run_at) = 'text' AND length(new.run_at) = 8
                    AND new.run_at NOT GLOB '*[^0-9]*')
            THEN CAST(new.run_at AS REAL)
            ELSE (SELECT round((julianday(day || ' ' || clock || ' ' || zone) - 2440587.5)
                    * 86400000) / 1000 + CASE WHEN half IS NULL THEN 0
                    WHEN clock >= '01' AND clock < '13'
                    THEN 43200 * ((half = 'PM') - (clock GLOB '12*')) END
                FROM (SELECT half,
                    CASE WHEN day GLOB '????-?-?' THEN replace(day, '-', '-0')
                        WHEN day GLOB '????-?-??' THEN substr(day, 1, 5) || '0' || substr(day, 6)
                        WHEN day GLOB '????-??-?' THEN substr(day, 1, 8) || '0' || substr(day, 9)
                        WHEN day GLOB '????????' THEN
                            substr(day, 1, 4) || '-' || substr(day, 5, 2) || '-' || substr(day, 7)
                        ELSE day END AS day,
                    CASE WHEN clock = '' AND zone NOT GLOB '[+-]*' THEN '00:00'
                        WHEN clock GLOB '?:*' THEN '0' || clock
                        WHEN clock GLOB '??:*' THEN clock
                        ELSE substr(clock, 1, 2) || ':' || substr(clock, 3, 2)
                            || rtrim(':' || substr(clock, 5), ':') END AS clock,
                    CASE WHEN zone IN ('UTC', 'GMT') THEN ''
                        WHEN zone GLOB '[+-]?' OR zone GLOB '[+-]?:??' THEN
                            substr(zone, 1, 1) || '0' || substr(substr(zone, 2) || ':00', 1, 4)
                        WHEN zone GLOB '[+-]??' THEN zone || ':00'
                        WHEN zone GLOB '[+-]????' THEN substr(zone, 1, 3) || ':' || substr(zone, 4)
                        ELSE zone END AS zone
                    FROM (SELECT day, substr(rest, 1, length(rest) - length(tail)) AS clock,
                        CASE WHEN ltrim(tail) GLOB '[AP]M*' THEN substr(ltrim(tail), 1, 2) END
                            AS half,
                        ltrim(substr(ltrim(tail), 1 + 2 * (ltrim(tail) GLOB '[AP]M*'))) AS zone
                        FROM (SELECT replace(replace(substr(written, 1, size), '/', '-'), '.', '-')
                                AS day,
                            ltrim(substr(written, size + 1), ' T_') AS rest,
                            ltrim(ltrim(substr(written, size + 1), ' T_'), '0123456789:.') AS tail
                            FROM (SELECT written,
                                CASE WHEN written GLOB '????-??-[0-9][0-9][0-9][0-9]:*' THEN 10
                                    ELSE length(written) - length(ltrim(written, '0123456789-/.'))
                                END AS size
                                FROM (SELECT upper(trim(replace(replace(replace(
                                    CAST(new.run_at AS TEXT), char(9), ' '), char(10), ' '),
                                    char(13), ' '))) AS written)
                                LIMIT 1 OFFSET 0)
                            LIMIT 1 OFFSET 0)
                        LIMIT 1 OFFSET 0)
                    LIMIT 1 OFFSET 0)
                WHERE date(day, '+0 days') = day AND clock NOT GLOB '24*[1-9]*')
        END AS due"""

_OLD_ERROR: Final = "in the years 1970 to 9999, as ISO 8601 text or Unix seconds"
_NEW_ERROR: Final = (
    "a time that exists in the years 1970 to 9999, as Unix seconds or text such as "
    "2026-01-31 12:00+01:00"
)

STATEMENTS: Final = (
    _VIEW,  # The application may have dropped it.
    "DROP TRIGGER IF EXISTS __alkstore_enqueue_insert",
    _TRIGGER.replace(_OLD_TIME, _NEW_TIME).replace(_OLD_ERROR, _NEW_ERROR),
)
