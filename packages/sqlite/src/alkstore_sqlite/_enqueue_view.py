"""Revision 4: the view through which any SQL client can enqueue a task. Never edit it.

Its trigger stores what `App.send` stores for a task whose options it does not know, and the first
worker to claim the job applies them. Every program that opens the file parses these statements with
its own SQLite, so they use no recent syntax.
"""

from __future__ import annotations

from typing import Final

# A view outlives its tables, so it may exist in a file whose tables were dropped to start afresh.
_VIEW: Final = """CREATE VIEW IF NOT EXISTS __alkstore_enqueue AS SELECT NULL AS task,
    NULL AS arguments, NULL AS queue, NULL AS priority, NULL AS run_at, NULL AS headers WHERE 0"""

# Comparing a value with its CAST accepts numbers that a driver binds as text or as floats.
#
# A job gets the priority that workers have published under its task's percent-encoded name, so
# that many new jobs delay no urgent one.
#
# SQLite stores any bytes as text, but one name or header that is not UTF-8 would fail every query
# that reads it. So the last check re-encodes each character, with a JSON array as the counter.
_TRIGGER: Final = r"""CREATE TRIGGER IF NOT EXISTS __alkstore_enqueue_insert
INSTEAD OF INSERT ON __alkstore_enqueue
BEGIN
    SELECT CASE
        WHEN typeof(new.task) <> 'text' OR trim(new.task, blanks) = ''
            THEN RAISE(ABORT, 'alkstore: task must be a name that is not empty')
        WHEN typeof(new.queue) NOT IN ('text', 'null') OR trim(new.queue, blanks) = ''
            OR instr(new.queue, '@') THEN RAISE(ABORT,
            'alkstore: queue must be NULL, or a name that is not empty and has no @')
        WHEN new.task GLOB '__alkstore_*' OR new.queue GLOB '__alkstore_*' THEN RAISE(ABORT,
            'alkstore: task and queue names that start with __alkstore_ are reserved')
        WHEN length(CAST(payload AS BLOB)) > 1048576 THEN RAISE(ABORT,
            'alkstore: arguments are larger than 1 MiB; store the data elsewhere and pass its key')
        WHEN CASE WHEN json_valid(payload) THEN json_type(payload) END IS NOT 'object'
            THEN RAISE(ABORT,
            'alkstore: arguments must be a JSON object of values by parameter name')
        WHEN CASE WHEN json_valid(given) THEN json_type(given) <> 'object'
            OR instr(replace(given, '\\', ''), '\u0000')
            OR EXISTS (SELECT 1 FROM json_each(given) WHERE type <> 'text') ELSE 1 END
            THEN RAISE(ABORT, 'alkstore: headers must be a JSON object of strings without NUL')
        WHEN EXISTS (SELECT 1 FROM json_each(given) WHERE key GLOB 'alkstore-*')
            THEN RAISE(ABORT, 'alkstore: header names that start with alkstore- are reserved')
        WHEN CAST(new.priority AS INTEGER) <> new.priority
            THEN RAISE(ABORT, 'alkstore: priority must be a 64-bit integer')
    END
    FROM (SELECT coalesce(CAST(new.arguments AS TEXT), '{}') AS payload,
        coalesce(CAST(new.headers AS TEXT), '{}') AS given,
        char(9, 10, 11, 12, 13, 28, 29, 30, 31, 32, 133, 160, 5760, 8192, 8193, 8194, 8195, 8196,
            8197, 8198, 8199, 8200, 8201, 8202, 8232, 8233, 8239, 8287, 12288) AS blanks);

    INSERT INTO __alkstore_jobs (queue, payload, headers, state, priority, run_at, created_at,
        attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s)
    SELECT stored_queue, CAST(json(coalesce(CAST(new.arguments AS TEXT), '{}')) AS BLOB),
        printf('{"alkstore-ref":"%012x%s","alkstore-sent":"hooks%s"%s', moment * 1000,
            lower(hex(randomblob(10))), CASE WHEN new.priority IS NOT NULL THEN ',priority' END,
            CASE given WHEN '{}' THEN '}' ELSE ',' || substr(given, 2) END),
        CASE WHEN due > moment THEN 'delayed' ELSE 'ready' END,
        coalesce(CAST(new.priority AS INTEGER), (
            SELECT json_extract(value, '$.options.priority') FROM __alkstore_records
            WHERE key = 'options/' || (SELECT group_concat(
                    CASE WHEN byte GLOB '[A-Za-z0-9_.~-]' THEN byte ELSE '%' || hex(byte) END, '')
                FROM (SELECT CAST(substr(CAST(new.task AS BLOB), key + 1, 1) AS TEXT) AS byte
                    FROM json_each('[0' || replace(
                        hex(zeroblob(length(CAST(new.task AS BLOB)) - 1)), '00', ',0') || ']')))
        ), 2147483647),
        CAST(due AS INTEGER) + (due > moment AND due > CAST(due AS INTEGER)),
        CAST(moment AS INTEGER), 0, 3, 60, 5, 2592000
    FROM (SELECT new.task || coalesce('@' || new.queue, '') AS stored_queue,
        json_group_object(key, value) AS given,
        round((julianday('now') - 2440587.5) * 86400000) / 1000 AS moment,
        CASE WHEN CAST(new.run_at AS REAL) = new.run_at THEN CAST(new.run_at AS REAL)
            WHEN new.run_at IS NULL OR new.run_at GLOB '????-??-??*'
            THEN round((julianday(coalesce(new.run_at, 'now')) - 2440587.5) * 86400000) / 1000
        END AS due
        FROM json_each(CAST(new.headers AS TEXT)))
    WHERE CASE
        WHEN length(CAST(stored_queue AS BLOB)) > 255
            THEN RAISE(ABORT, 'alkstore: the name task@queue is longer than 255 bytes')
        WHEN length(CAST(given AS BLOB)) > 4000 THEN RAISE(ABORT,
            'alkstore: headers are larger than 4000 bytes; put the data into the arguments')
        WHEN due < 1e8 AND CAST(new.run_at AS REAL) = new.run_at THEN RAISE(ABORT,
            'alkstore: run_at is too small for Unix seconds; use datetime() for a delay or a date')
        WHEN due IS NULL OR due NOT BETWEEN 0 AND 253402300799 THEN RAISE(ABORT,
            'alkstore: run_at must be in the years 1970 to 9999, as ISO 8601 text or Unix seconds')
        WHEN instr(CAST(stored_queue AS BLOB), x'00')
            OR (stored_queue || given) GLOB '*[^ -~]*' AND stored_queue || given <> (
                SELECT group_concat(char(unicode(substr(stored_queue || given, key + 1, 1))), '')
                FROM json_each('[0' || replace(
                    hex(zeroblob(length(stored_queue || given) - 1)), '00', ',0') || ']'))
            THEN RAISE(ABORT, 'alkstore: task, queue and headers must be UTF-8 text without NUL')
        ELSE 1
    END;
END"""

STATEMENTS: Final = (_VIEW, _TRIGGER)
