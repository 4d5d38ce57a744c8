"""`kv get`, `kv put`, `kv scan` and `kv purge-expired`."""

from __future__ import annotations

import asyncio
import base64
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from alkstore_localstores._commands.output import show_fields, show_json, show_table
from alkstore_localstores._kv.store import LocalKv
from alkstore_localstores._kv.validation import VALUE_LIMIT
from alkstore_localstores.errors import INVALID_INPUT, LocalStoreError

if TYPE_CHECKING:
    import argparse

    from alkstore_localstores._kv.store import KvEntry

SHOWN = 60
"""How many bytes of each value `kv scan` prints."""


def add_commands(
    commands: argparse._SubParsersAction[argparse.ArgumentParser], common: argparse.ArgumentParser
) -> None:
    """Add the `kv` parser and its subcommands."""
    kv = commands.add_parser("kv", help="read and write a key-value store")
    verbs = kv.add_subparsers(metavar="verb", required=True)

    get = verbs.add_parser("get", parents=[common], help="print a value, byte for byte")
    get.set_defaults(run=_get)
    put = verbs.add_parser("put", parents=[common], help="write a value")
    put.set_defaults(run=_put)
    scan = verbs.add_parser("scan", parents=[common], help="list the keys that begin with a prefix")
    scan.set_defaults(run=_scan)
    purge = verbs.add_parser("purge-expired", parents=[common], help="delete the expired keys")
    purge.set_defaults(run=_purge_expired)
    for verb in (get, put, scan, purge):
        verb.add_argument(
            "--data-dir",
            required=True,
            help="the directory that contains localkv.sqlite; created if missing",
        )
        verb.add_argument(
            "--driver",
            choices=("sqlite3", "turso"),
            default="sqlite3",
            help="database driver (default: %(default)s); turso requires the [turso] extra",
        )
    for verb, what in ((get, "key"), (put, "key"), (scan, "prefix")):
        verb.add_argument(what, help="1 to 512 of the characters A-Z a-z 0-9 - _ : .")

    put.add_argument("value", help="the value as text, or - to read raw bytes from standard input")
    put.add_argument("--ttl", type=float, help="seconds until the key expires")
    put.add_argument(
        "--if-absent", action="store_true", help="write only if the key does not exist"
    )
    put.add_argument(
        "--if-version",
        help="write only if the key still has this version, as printed by get --json",
    )
    scan.add_argument("--limit", type=int, help="maximum number of keys to list")


async def _get(options: argparse.Namespace) -> int:
    async with _store(options) as kv:
        entry = await kv.get(options.key)
    if options.json:
        show_json(None if entry is None else _fields(entry))
    elif entry is None:
        sys.stderr.write(f"there is no key {options.key!r}\n")
    else:
        sys.stdout.buffer.write(entry.value)
    return 0 if entry else 1


async def _put(options: argparse.Namespace) -> int:
    value = _value(options)
    async with _store(options) as kv:
        applied = await kv.put(
            options.key,
            value,
            ttl=options.ttl,
            if_absent=options.if_absent,
            if_version=options.if_version,
        )
    if options.json:
        show_json({"applied": applied})
    elif not applied:
        sys.stderr.write(
            f"{options.key!r} was not written: the --if-absent or --if-version condition was not "
            "met\n"
        )
    return 0 if applied else 1


async def _scan(options: argparse.Namespace) -> None:
    async with _store(options) as kv:
        if options.limit is None:
            entries = [entry async for entry in kv.scan(options.prefix)]
        else:
            entries = [*(await kv.scan_prefix(options.prefix, limit=options.limit)).items]
    if options.json:
        show_json([_fields(entry) for entry in entries])
        return
    rows = ((entry.key, len(entry.value), _start(entry.value)) for entry in entries)
    show_table(("key", "bytes", "value"), rows)


async def _purge_expired(options: argparse.Namespace) -> None:
    # Opening would create a store, so a cron job with a mistyped path would succeed for ever.
    if not await asyncio.to_thread(Path(options.data_dir, "localkv.sqlite").exists):
        raise LocalStoreError(INVALID_INPUT, f"there is no key-value store in {options.data_dir}")
    async with _store(options) as kv:
        deleted = await kv.purge_expired()
    show_fields({"deleted": deleted}, as_json=options.json)


def _store(options: argparse.Namespace) -> LocalKv:
    return LocalKv(options.data_dir, driver=options.driver)


def _value(options: argparse.Namespace) -> bytes:
    if options.value == "-":
        if not sys.stdin:
            raise LocalStoreError(INVALID_INPUT, "the value is - but standard input is closed")
        if len(value := sys.stdin.buffer.read(VALUE_LIMIT + 1)) > VALUE_LIMIT:
            raise LocalStoreError(
                INVALID_INPUT, f"the value exceeds the limit of {VALUE_LIMIT} bytes"
            )
        return value
    return str(options.value).encode("utf-8", "surrogateescape")


def _fields(entry: KvEntry) -> dict[str, Any]:
    """Return an entry as a JSON object. The value is arbitrary bytes, so it is in base64."""
    value = base64.b64encode(entry.value).decode()
    return {"key": entry.key, "valueBase64": value, "version": entry.version}


def _start(value: bytes) -> str:
    text = value[:SHOWN].decode("utf-8", "backslashreplace")
    shown = "".join(
        char if char.isprintable() else char.encode("unicode_escape").decode() for char in text
    )
    return f"{shown}…" if len(value) > SHOWN else shown
