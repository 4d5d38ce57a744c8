"""Fork a process that has a `SyncStore`, as a web server does: `sync_forker.py PATH [late]`."""

import os
import signal
import sys
import warnings

from wire import say

from alkstore_core import DatabaseError
from alkstore_core.sync import SyncStore
from alkstore_sqlite import SqliteStore

warnings.simplefilter("ignore", DeprecationWarning)  # the test forks while threads run


def early(path) -> None:
    """Open the store before forking, and print the error that the child gets from it."""
    with SyncStore(SqliteStore(path)) as store:
        store.queue("x").enqueue("before")
        child = os.fork()
        if not child:
            signal.alarm(20)
            try:
                store.queue("x").enqueue("child")
            except DatabaseError as error:
                say("child", error)
            sys.exit(0)
        os.waitpid(child, 0)
        store.queue("x").enqueue("after")
        say("parent", len(store.queue("x").jobs()))


def late(path) -> None:
    """Create the store, fork three children, and open the store separately in each process."""
    store = SyncStore(SqliteStore(path))
    for _ in range(3):
        if not os.fork():
            signal.alarm(20)
            with store:
                store.queue("x").enqueue("child")
                say("child", "opened")
            sys.exit(0)
    for _ in range(3):
        os.wait()
    with store:
        store.queue("x").enqueue("parent")
        say("parent", len(store.queue("x").jobs()))


(late if sys.argv[2:] == ["late"] else early)(sys.argv[1])
