"""Keep a statement from taking a job or a lock after the store has stopped waiting for it.

An application's engine may have no `statement_timeout`. A backend that waits for a lock does not
notice that its client has disconnected, so it runs and commits its statement once the lock is free.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from sqlalchemy import BigInteger, Float, bindparam, case, cast, func, literal_column

from alkstore_core.sql.dialect import constant

if TYPE_CHECKING:
    from sqlalchemy.sql.elements import ColumnElement

TOO_LATE: Final = "alkstore: this statement has waited too long"

# Unlike `statement_timestamp()`, `now()` is from before the statement's wait for a table lock.
_age = func.date_part(constant("epoch"), literal_column("clock_timestamp() - now()"))
_is_late = _age > bindparam("time_limit", type_=Float)

ONE_IN_TIME: ColumnElement[int] = cast(
    case((_is_late, constant(TOO_LATE)), else_=constant("1")), BigInteger
)
"""The number 1, or an error if the transaction is over `time_limit` seconds old, unless it is null.

Plain SQL cannot raise an error, so this casts the text `TOO_LATE` to an integer. The error rolls
the statement back, and `AutoDriver` runs it again if it is still waiting for the answer.
"""
