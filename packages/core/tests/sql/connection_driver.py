"""Run operations on a blocking SQLAlchemy connection, without an engine."""

import functools

from alkstore_core import AlkstoreError
from alkstore_core.sql.drivers.compile import compiler_for, drive
from alkstore_core.sql.drivers.faults import refused
from alkstore_core.sql.joining.adapters import execute_on
from alkstore_core.sql.op import Driver


class ConnectionDriver(Driver):
    """Runs operations in a connection's current transaction. Never suspends."""

    def __init__(self, connection, now):
        self._connection = connection
        self._now = now

    async def run(self, _mode, op, *args):
        """Run an operation to completion."""
        return run_on(self._connection, self._now, op, *args)


def run_on(connection, now, op, *args):
    """Run an operation on a connection. Raise `DatabaseError` if the database rejects it."""
    requests = compiler_for(connection.dialect, None).requests(op, args, now)
    try:
        return drive(requests, functools.partial(execute_on, connection))
    except AlkstoreError:
        raise
    except Exception as error:
        raise refused("the database", error) from error
