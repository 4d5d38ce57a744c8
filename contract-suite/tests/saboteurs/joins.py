"""Faults in transactions that the caller owns. Only an engine with SQL can show them."""

import asyncio
import contextlib
import weakref
from types import SimpleNamespace

from sabotage import Saboteur, code, core, harness, op

from alkstore_core import CodecError, DatabaseError
from alkstore_core.sql.join import JoinedTx
from alkstore_core.sql.session import SqlSession


def joins(patch, **options):
    """A saboteur of SQLite."""
    return Saboteur(patch, base="sqlite", **options)


_joined = weakref.WeakKeyDictionary()


def _joined_once(real, self, transaction):
    if transaction in _joined and type(transaction).__name__ == "AsyncConnection":
        raise DatabaseError("this was joined before")
    joined = real(self, transaction)
    _joined[transaction] = True
    return joined


class _Hasty:
    """Commits what is inserted."""

    def __init__(self, connection):
        self._connection = connection
        self.rollback = connection.rollback

    async def exec_driver_sql(self, sql):
        result = await self._connection.exec_driver_sql(sql)
        if sql.startswith("INSERT"):
            await self._connection.commit()
        return result


def _ignores_rollback(real, self):
    return SimpleNamespace(
        exec_driver_sql=real(self).exec_driver_sql, rollback=lambda: asyncio.sleep(0)
    )


def _first_only(real, self, stream, payloads):
    return real(self, stream, list(payloads)[:1])


def _with_commit(real, self, transaction):
    joined = real(self, transaction)
    joined.commit = getattr(transaction, "commit", None)
    return joined


def _takes_anything(real, self, transaction):
    return None if transaction is None else real(self, transaction)


async def _refusal_rolls_back(real, self, *args):
    try:
        return await real(self, *args)
    except CodecError:
        if isinstance(self, JoinedTx):
            undone = self._owner.target.rollback()
            if undone is not None:
                await undone
        raise


@contextlib.asynccontextmanager
async def _rollback_commits(real, address, kind):
    async with real(address, kind) as caller:
        caller.rollback = caller.commit
        yield caller


def _unannounced(real, self, driver):
    session = real(self, driver)
    session.announced_kinds = frozenset()
    return session


def _too_early(real, self, driver):
    return SqlSession(driver, self.signals.fire)


SABOTEURS = {
    "joins.connection_rollback": joins(op("store:SqlTxHandle.connection", _ignores_rollback)),
    "joins.closed": joins(op("joining.calls:JoinedCall.check_open", lambda real, self: None)),
    "joins.commit": joins(
        op("store:SqlStore.join", _joined_once),
        also={
            "joins.one_each": "it joins the caller's next transaction",
            "joins.savepoint": "it joins the caller's next transaction",
            "joins.closed": "another store joins the transaction",
        },
    ),
    "joins.connection": joins(
        op("store:SqlTxHandle.connection", lambda real, self: _Hasty(real(self)))
    ),
    "joins.methods": joins(op("join:JoinedSyncTx.publish_many_tx", _first_only)),
    "joins.not_ours": joins(op("store:SqlStore.join", _with_commit)),
    "joins.one_each": joins(
        op("joining.owners:SqlAlchemyOwner.check", lambda real, self, target: None)
    ),
    "joins.others": joins(op("store:SqlStore.join", _takes_anything)),
    "joins.refused": joins(core("_store.tx_methods:TxOps.publish_tx", _refusal_rolls_back)),
    "joins.rollback": joins(
        harness("caller", _rollback_commits),
        also={
            "joins.savepoint": "it rolls the whole back",
            "joins.wakes.none": "it rolls back",
        },
    ),
    "joins.savepoint": joins(
        code(
            "sqlalchemy.engine.default:DefaultDialect.do_rollback_to_savepoint",
            lambda real, self, connection, name: None,
        )
    ),
    "joins.wakes.after": joins(
        code("alkstore_sqlite._engine:SqliteEngine.joined_session", _unannounced)
    ),
    "joins.wakes.none": joins(
        code("alkstore_sqlite._engine:SqliteEngine.joined_session", _too_early),
        also={"joins.wakes.after": "it wakes before the commit"},
    ),
}
