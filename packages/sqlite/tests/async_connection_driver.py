"""Run operations on an asynchronous SQLAlchemy connection, without an engine."""

import asyncio
import functools

from sqlalchemy.exc import DBAPIError

from alkstore_core.completion import to_the_end
from alkstore_core.sql.drivers.compile import compiler_for, drive
from alkstore_core.sql.drivers.faults import refused
from alkstore_core.sql.joining.adapters import execute_on
from alkstore_core.sql.op import Driver


class AsyncConnectionDriver(Driver):
    """Runs operations in the current transaction of an `AsyncConnection`."""

    def __init__(self, connection, now):
        self._connection = connection
        self._now = now

    async def run(self, _mode, op, *args):
        """Run an operation to completion, even if the caller is cancelled.

        Cancelling a statement would make SQLAlchemy invalidate the connection, which loses the
        whole transaction.
        """
        return await to_the_end(asyncio.create_task(self._connection.run_sync(self._run, op, args)))

    def _run(self, connection, op, args):
        requests = compiler_for(connection.dialect, None).requests(op, args, self._now)
        try:
            return drive(requests, functools.partial(execute_on, connection))
        except DBAPIError as error:
            raise refused("the database", error) from error
