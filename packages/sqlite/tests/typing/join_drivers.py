"""A driver's connection decides whether joined calls are awaited."""

import sqlite3
from typing import assert_type

import aiosqlite
import psycopg
from sqlalchemy.orm import Session, scoped_session

from alkstore_core.sql import JoinedSyncTx, JoinedTx, SqlStore


async def drivers(store: SqlStore, scoped: scoped_session[Session]) -> None:
    """Each kind of connection selects the matching overload."""
    assert_type(store.join(scoped), JoinedSyncTx)
    assert_type(store.join(sqlite3.connect("")), JoinedSyncTx)
    assert_type(store.join(psycopg.connect()), JoinedSyncTx)
    assert_type(store.join(await aiosqlite.connect("")), JoinedTx)
    assert_type(store.join(await psycopg.AsyncConnection.connect()), JoinedTx)
