"""Durations and times as people write them, for the tests of every place that reads one."""

from datetime import UTC, datetime

DURATIONS = {
    **dict.fromkeys(("90", " 90 ", "90.0", "90s", "90 Seconds", "90000ms", "1.5m", "1M30S"), 90),
    **dict.fromkeys(("1h30m", "1H30M", "1h 30min", "1 hour and 30 minutes", "1 h, 30 m"), 5400),
    **dict.fromkeys(("1.5 h", "1:30:00", "PT1H30M", "pt1,5h", "P0Y0M0DT90M"), 5400),
    **dict.fromkeys(("24H", "1d", "1\N{NO-BREAK SPACE}day", "P1D", "1 day, 0:00:00"), 86_400),
    **dict.fromkeys(("PT5M", "5 MIN", "5m\n"), 300),
    **dict.fromkeys(("1w", "P1W"), 604_800),
    ".5h": 1800,
    "1200 d 4 h": 1200 * 86_400 + 4 * 3600,
}
"""Each spelling with its seconds."""

BAD_DURATIONS = {
    **dict.fromkeys(("5M", "1d 5M"), "minutes or months"),
    **dict.fromkeys(("1mo", "2 years", "P1M", "P1Y"), "vary in length"),
    **dict.fromkeys(("-5", "-5m", "-PT5M"), "cannot be negative"),
    **dict.fromkeys(("1,5h", "1,500s", "0,500 d"), "decimals or thousands"),
    **dict.fromkeys(("soon", "m", "P", "PT", "nan", "inf", "5m,", "1h-5m"), "numbers with units"),
    "1:30": "or minutes and seconds",
    "1h30": "has no unit",
    "3 fortnights": "is not a unit",
    "1s" * 500_000: "longer than 200 characters",
}
"""Each spelling with part of its error."""

NINE = int(datetime(2037, 3, 4, 9, tzinfo=UTC).timestamp())
_MIDNIGHT = NINE - 9 * 3600

SQL_TIMES = {
    **dict.fromkeys((str(NINE), f"{NINE}.0", "2037-03-04T09:00", " 2037-03-04 09:00:00\n"), NINE),
    **dict.fromkeys(("2037/03/04 9:00", "2037.3.4 9:00", "2037-3-04 9:00 am"), NINE),
    **dict.fromkeys(("2037-03-04t09:00z", "20370304T090000Z", "2037-03-4_0900 GMT"), NINE),
    **dict.fromkeys(("2037-03-04 09:00:00.000 UTC", "2037-03-04 1:00 PM +4"), NINE),
    **dict.fromkeys(("2037-03-04T10:00:00+0100", "2037-03-04 10:00:00+01"), NINE),
    **dict.fromkeys(("2037-03-04 14:30 +5:30", "2037-03-04 04:00-05:00"), NINE),
    **dict.fromkeys(("20370304", "2037-03-04", "2037-03-04 UTC", "2037-03-03 24:00"), _MIDNIGHT),
    "2037-03-04 12:00 AM": _MIDNIGHT,
    "2037-03-04 12:00 PM": NINE + 3 * 3600,
    "2036-02-29": _MIDNIGHT - 369 * 86_400,
}
"""The spellings that the enqueue view reads too, each with its Unix seconds."""

TIMES = {
    **SQL_TIMES,
    **dict.fromkeys(("203703040900", "20370304090000", "2037-W10-3T09", "2037-03-04 9am"), NINE),
    **dict.fromkeys(("Wed, 04 Mar 2037 09:00:00 GMT", "March 4, 2037, 9:00 AM"), NINE),
    "2037-03-04 09:00:00 UTC (in 3 min)": NINE,
}

BAD_TIMES = {
    **dict.fromkeys(("30", "3600", "2037"), "too small for Unix seconds"),
    **dict.fromkeys((f"{NINE}000", f"{NINE}000000"), "milliseconds"),
    **dict.fromkeys(("03/04/2037", "4.3.37 9:00"), "either order"),
    **dict.fromkeys(("2037-02-29", "20370230", "2037-13-01", "203702300900"), "does not exist"),
    **dict.fromkeys(("2037-03-04 24:30", "2037-03-04 13:00 PM"), "does not exist"),
    **dict.fromkeys(("2037-03-04 09:00 CST", "2037-03-04 09:00 UTC+1"), "use an offset"),
    **dict.fromkeys(("tomorrow", "12:00:00", "2037-03-04 9.30", "2037-03-04+01:00"), "a time such"),
    "2037-03-04 " * 100_000: "longer than 200 characters",
}
