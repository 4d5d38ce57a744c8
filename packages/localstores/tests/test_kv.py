"""`LocalKv` on both drivers: values, TTLs, conditional writes and scans."""

import asyncio
from datetime import timedelta

import pytest
from sqlalchemy import text

from alkstore_core.sql.op import Mode
from alkstore_localstores import KvEntry, LocalKv, LocalStoreError
from alkstore_localstores._kv import ops as kv_ops

pytestmark = [pytest.mark.interpreter, pytest.mark.oldest]


def code(caught):
    """The code of a caught error."""
    return caught.value.code


async def test_a_value_is_read_as_it_was_put(kv):
    """`get` returns the bytes that were put, from empty to 24,576 bytes, under any valid key."""
    values = {"A-Z_a.z:09": bytes(range(256)), "k" * 512: b"\x00" * 24_576, "e": b""}
    for key, value in values.items():
        assert await kv.put(key, value) is True
    for key, value in values.items():
        entry = await kv.get(key)
        assert (key, value) == (entry.key, entry.value)
        assert await kv.exists(key) is True
    assert sorted(values) == await kv.keys()
    assert await kv.len() == 3


async def test_a_missing_key_returns_none(kv):
    """For a missing key, `get` returns None and `exists` returns False."""
    assert await kv.get("nothing") is None
    assert await kv.exists("nothing") is False
    assert await kv.keys() == []


@pytest.mark.parametrize("key", ["", "k" * 513, "a/b", "ä", "a b", "a\n", "a\0", None, 7, b"k"])
async def test_an_invalid_key_is_rejected(kv, key):
    """`LocalKv.get`, `exists`, `put`, `delete` and `scan_prefix` are given an invalid key, such as
    an empty string or one with a slash. Each raises INVALID_INPUT.
    """
    calls = (kv.get, kv.exists, kv.delete, kv.scan_prefix)
    for call in (*calls, lambda key: kv.put(key, b"")):
        with pytest.raises(LocalStoreError) as caught:
            await call(key)
        assert code(caught) == "INVALID_INPUT"
    assert await kv.len() == 0


async def test_an_invalid_value_is_rejected(kv):
    """`LocalKv.put` tries to overwrite an entry with a value that is too large or is not bytes. It
    raises INVALID_INPUT, and the entry keeps its old value.
    """
    await kv.put("k", b"before")
    for value in (b"x" * 24_577, "text", None, bytearray(b"x")):
        with pytest.raises(LocalStoreError) as caught:
            await kv.put("k", value)
        assert code(caught) == "INVALID_INPUT"
    assert (await kv.get("k")).value == b"before"


async def test_put_validates_key_then_value_then_version(kv):
    """`put` is called with several invalid arguments at once. Its error names only the first
    invalid one, in the order key, value, `if_version`.
    """
    with pytest.raises(LocalStoreError, match="the key"):
        await kv.put("/", "no bytes", if_version="no token")
    with pytest.raises(LocalStoreError, match="the value"):
        await kv.put("k", "no bytes", if_version="no token")
    with pytest.raises(LocalStoreError, match="version token"):
        await kv.put("k", b"", if_version="no token")


async def test_a_ttl_ends_to_the_millisecond(kv, clock):
    """An entry is put with a TTL of 0.29 seconds. It can still be read after 289 milliseconds, and
    is gone after 290.
    """
    await kv.put("k", b"v", ttl=0.29)
    clock.now += 289
    assert (await kv.get("k")).value == b"v"
    assert await kv.exists("k")
    clock.now += 1
    assert await kv.exists("k") is False
    assert await kv.get("k") is None


@pytest.mark.parametrize("ttl", [0, 0.0, timedelta(0), 0.0004])
async def test_a_zero_ttl_expires_at_once(kv, ttl, rows):
    """`put` with a TTL of zero writes a row, which the next `get` treats as absent and deletes."""
    assert await kv.put("k", b"v", ttl=ttl) is True
    assert len(await rows()) == 1
    assert await kv.get("k") is None
    assert await rows() == []


@pytest.mark.parametrize("ttl", [float("inf"), 1e300, 2**70, timedelta.max])
async def test_a_huge_ttl_is_accepted(kv, ttl, clock):
    """An entry with an infinite or enormous TTL is still live decades later."""
    await kv.put("k", b"v", ttl=ttl)
    clock.now = 2**40
    assert (await kv.get("k")).value == b"v"


@pytest.mark.parametrize("ttl", [-1, -0.001, float("-inf"), float("nan"), "1", True, timedelta(-1)])
async def test_an_invalid_ttl_is_rejected(kv, ttl):
    """A negative, NaN or non-numeric TTL raises INVALID_INPUT, and nothing is written."""
    with pytest.raises(LocalStoreError) as caught:
        await kv.put("k", b"v", ttl=ttl)
    assert code(caught) == "INVALID_INPUT"
    assert await kv.get("k") is None


async def test_a_put_without_a_ttl_removes_the_old_ttl(kv, clock):
    """Overwriting an expiring entry without a TTL makes the entry permanent."""
    await kv.put("k", b"1", ttl=1)
    await kv.put("k", b"2")
    clock.now += 1_000_000
    assert (await kv.get("k")).value == b"2"


async def test_reads_delete_expired_rows_and_scans_do_not(kv, clock, rows):
    """A key-value store has three expired entries. `scan_prefix` leaves them out of its result, but
    does not delete their database rows. Calling `get` or `exists` on one of the keys does delete
    that key's row.
    """
    for key in ("k:1", "k:2", "k:3"):
        await kv.put(key, b"v", ttl=1)
    clock.now += 1000
    assert (await kv.scan_prefix("k:")).items == ()
    assert await kv.len() == 0
    assert await kv.keys() == []
    assert len(await rows()) == 3
    assert await kv.get("k:1") is None
    assert await kv.exists("k:2") is False
    assert [key for key, *_ in await rows()] == ["k:3"]


async def test_if_absent_writes_only_a_missing_or_expired_key(kv, clock):
    """`put(if_absent=True)` stores its value if the key is missing or has expired. If the key has
    an unexpired entry, it returns False and changes nothing.
    """
    assert await kv.put("k", b"1", if_absent=True, ttl=1) is True
    assert await kv.put("k", b"2", if_absent=True) is False
    assert (await kv.get("k")).value == b"1"
    clock.now += 1000
    assert await kv.put("k", b"3", if_absent=True) is True
    assert (await kv.get("k")).value == b"3"


async def test_if_version_needs_the_current_version(kv, clock):
    """`put(if_version=...)` succeeds with an entry's current version. It returns False if the entry
    has expired since that version was read, or has been written again, even with the same value.
    """
    await kv.put("k", b"1")
    first = (await kv.get("k")).version
    assert await kv.put("k", b"1", if_version=first) is True
    second = (await kv.get("k")).version
    assert first != second
    assert await kv.put("k", b"3", if_version=first) is False
    assert await kv.put("k", b"4", if_version=second, ttl=1) is True
    third = (await kv.get("k")).version
    clock.now += 1000
    assert await kv.put("k", b"5", if_version=third) is False
    assert await kv.get("k") is None
    assert await kv.put("k", b"6", if_version=third) is False


async def test_a_version_does_not_outlive_its_entry(kv):
    """An entry's version is read, and the entry is deleted. A write with that version as
    `if_version` returns False, even after the key is put again with the same value.
    """
    await kv.put("k", b"1")
    version = (await kv.get("k")).version
    await kv.delete("k")
    assert await kv.put("k", b"2", if_version=version) is False
    await kv.put("k", b"1")
    assert await kv.put("k", b"2", if_version=version) is False
    assert await kv.delete("k", if_version=version) is False
    assert (await kv.get("k")).value == b"1"


async def test_if_absent_and_if_version_are_exclusive(kv):
    """`put` with both `if_absent` and `if_version` raises INVALID_INPUT."""
    await kv.put("k", b"1")
    version = (await kv.get("k")).version
    with pytest.raises(LocalStoreError) as caught:
        await kv.put("k", b"2", if_absent=True, if_version=version)
    assert code(caught) == "INVALID_INPUT"


async def test_delete_checks_the_version_only_if_given(kv, clock):
    """`delete(key, if_version=...)` deletes an entry only if the given version is the entry's
    current one, and otherwise returns False. Without `if_version`, `delete` returns True even for a
    missing key.
    """
    assert await kv.delete("k") is True
    await kv.put("k", b"1")
    version = (await kv.get("k")).version
    await kv.put("k", b"2", ttl=1)
    assert await kv.delete("k", if_version=version) is False
    version = (await kv.get("k")).version
    clock.now += 1000
    assert await kv.delete("k", if_version=version) is False
    await kv.put("k", b"3")
    assert await kv.delete("k", if_version=(await kv.get("k")).version) is True
    assert await kv.get("k") is None


async def test_clear_deletes_every_entry(kv):
    """After `clear`, the store is empty and accepts new entries."""
    for number in range(10):
        await kv.put(f"k{number}", b"v")
    await kv.clear()
    assert await kv.len() == 0
    await kv.put("k", b"v")
    assert await kv.keys() == ["k"]


@pytest.mark.parametrize("batch", [1, 2, 3, 6, 500])
async def test_a_purge_deletes_exactly_the_expired_rows(kv, clock, rows, monkeypatch, batch):
    """`purge_expired` deletes and counts the rows that have expired, to the millisecond, wherever
    its batches end.
    """
    monkeypatch.setattr(kv_ops, "PURGE_BATCH", batch)
    assert await kv.purge_expired() == 0
    for key, ttl in {"z": 1, "d": 0, "c": 1.001, "b": None, "a": 1, "-": 1}.items():
        await kv.put(key, b"v", ttl=ttl)
    live = [row for row in await rows() if row[0] in "bc"]
    clock.now += 1000
    assert await kv.purge_expired() == 4
    assert await rows() == live


@pytest.fixture
def after_each_batch(kv, monkeypatch):
    """A function that purges in batches of two keys, and awaits `action()` after each commit."""

    async def purge(action):
        async def write(op, *arguments):
            result = await kv._file.run(Mode.WRITE, op, *arguments)
            if op is kv_ops.purge_batch:
                await action()
            return result

        monkeypatch.setattr(kv_ops, "PURGE_BATCH", 2)
        monkeypatch.setattr(kv, "_write", write)
        return await kv.purge_expired()

    return purge


async def test_a_purge_commits_in_bounded_batches(kv, rows, after_each_batch):
    """Each transaction of `purge_expired` covers one batch of keys, whether they expired or not."""
    for key in "abcdefg":
        await kv.put(key, b"v", ttl=None if key in "cd" else 0)
    left = []

    async def note():
        left.append("".join(key for key, *_ in await rows()))

    await after_each_batch(note)
    assert left == ["cdefg", "cdefg", "cdg", "cd"]


async def test_a_purge_keeps_a_key_that_is_rewritten_meanwhile(kv, driver, clock, after_each_batch):
    """An expired key that another store rewrites during `purge_expired` is not deleted."""
    for key in "abcd":
        await kv.put(key, b"old", ttl=0)
    async with LocalKv(kv.data_dir, driver=driver, clock=clock) as other:
        assert await after_each_batch(lambda: other.put("c", b"new", ttl=1)) == 3
    assert (await kv.get("c")).value == b"new"


async def test_an_expired_version_token_fails_without_a_query(tmp_path, driver, clock):
    """A caller reads an entry's version token, which includes the entry's expiry time. After that
    time, `put` and `delete` with the token as `if_version` return False without querying the
    database. The test shows this by calling them on a closed store.
    """
    async with LocalKv(tmp_path, driver=driver, clock=clock) as kv:
        await kv.put("k", b"v", ttl=1)
        version = (await kv.get("k")).version
    clock.now += 1000
    # The store is closed, so any query would fail.
    assert await kv.put("k", b"w", if_version=version) is False
    assert await kv.delete("k", if_version=version) is False


async def test_scan_prefix_returns_matching_keys_in_order(kv):
    """`scan_prefix` matches the prefix literally and case-sensitively, and sorts by key."""
    for key in ("a", "a-", "a.b", "a:", "a:1", "a:10", "a:2", "a_", "aB", "ab", "A:1", "b:1"):
        await kv.put(key, key.encode())
    page = await kv.scan_prefix("a:")
    assert [e.key for e in page.items] == ["a:", "a:1", "a:10", "a:2"]
    assert [e.value for e in page.items] == [b"a:", b"a:1", b"a:10", b"a:2"]
    assert page.next_cursor is None
    assert [e.key for e in (await kv.scan_prefix("a_")).items] == ["a_"]
    assert [e.key for e in (await kv.scan_prefix("z")).items] == []
    entry = page.items[1]
    assert await kv.put("a:1", b"new", if_version=entry.version) is True


async def test_paging_is_stable_under_concurrent_changes(kv):
    """A caller reads keys page by page with `scan_prefix`. Between pages, it adds and deletes keys
    in the range that it has already read. Each original key is still returned exactly once.
    """
    for number in range(100, 200, 2):
        await kv.put(f"k:{number}", b"v")
    seen, cursor = [], None
    while True:
        page = await kv.scan_prefix("k:", limit=7, cursor=cursor)
        seen += [entry.key for entry in page.items]
        cursor = page.next_cursor
        if cursor is None:
            break
        # Add a key behind the cursor, and delete the cursor's own key.
        await kv.put(f"k:{int(page.items[0].key[2:]) + 1}", b"late")
        await kv.delete(page.items[-1].key)
    assert seen == [f"k:{number}" for number in range(100, 200, 2)]


async def test_expired_entries_do_not_count_toward_a_scans_limit(kv, clock):
    """Of a store's 20 entries, every second one has expired. `scan_prefix` with `limit=9` skips
    those and still returns nine entries. The next page has the last unexpired entry, and is marked
    as the final page.
    """
    for number in range(20):
        await kv.put(f"k{number:02}", b"v", ttl=1 if number % 2 else None)
    clock.now += 1000
    page = await kv.scan_prefix("k", limit=9)
    assert [e.key for e in page.items] == [f"k{n:02}" for n in range(0, 18, 2)]
    assert page.next_cursor is not None
    last = await kv.scan_prefix("k", limit=1, cursor=page.next_cursor)
    assert [e.key for e in last.items] == ["k18"]
    assert last.next_cursor is None


async def test_a_cursor_belongs_to_its_prefix(kv):
    """`scan_prefix` returns a cursor with which to fetch the next page of keys. It raises
    INVALID_INPUT if it is given a cursor from a scan of a different prefix, or a malformed cursor.
    """
    for number in range(3):
        await kv.put(f"k:{number}", b"v")
    cursor = (await kv.scan_prefix("k:", limit=1)).next_cursor
    for limit in (0, 1):
        for prefix, given in (("k", cursor), ("k:", "garbage"), ("k:", ""), ("k:", 7)):
            with pytest.raises(LocalStoreError) as caught:
                await kv.scan_prefix(prefix, limit=limit, cursor=given)
            assert code(caught) == "INVALID_INPUT"


async def test_scan_prefix_limit_sets_the_page_size(kv):
    """With 1,100 matching keys, `scan_prefix` returns 1,000 by default, all of them with a huge
    `limit`, and none with `limit=0`. A negative or non-integer `limit` raises INVALID_INPUT.
    """
    await asyncio.gather(*(kv.put(f"k:{n:04}", b"") for n in range(1100)))
    page = await kv.scan_prefix("k:")
    assert (1000, "k:0999") == (len(page.items), page.items[-1].key)
    assert len((await kv.scan_prefix("k:", limit=2**80)).items) == 1100
    empty = await kv.scan_prefix("k:", limit=0, cursor=page.next_cursor)
    assert ((), page.next_cursor) == (empty.items, empty.next_cursor)
    assert (await kv.scan_prefix("k:", limit=0)).next_cursor is None
    for limit in (-1, 1.0, "1", None, True):
        with pytest.raises(LocalStoreError) as caught:
            await kv.scan_prefix("k:", limit=limit)
        assert code(caught) == "INVALID_INPUT"


async def test_scan_iterates_over_all_pages(kv):
    """A store has 2,500 keys with one prefix, which is more than `scan` fetches in one query.
    `scan` of that prefix yields all of them in order, and no other key.
    """
    await asyncio.gather(*(kv.put(f"k:{n:04}", b"%d" % n) for n in range(2500)))
    await kv.put("l", b"")
    found = [entry async for entry in kv.scan("k:")]
    assert [entry.key for entry in found] == [f"k:{n:04}" for n in range(2500)]
    assert isinstance(found[0], KvEntry)


@pytest.mark.parametrize(
    ("column", "value"),
    [
        ("value", "text"),
        ("value", 7),
        ("expires_at", "soon"),
        ("expires_at", 1e300),
        ("version", b"x"),
    ],
)
async def test_a_row_with_a_wrong_column_type_is_an_error(kv, column, value, rows):
    """Another program writes a value of the wrong type into a column of an entry's row, such as
    text for its expiry time. `get` and `scan_prefix` raise KV_OPERATION_FAILED. After `put`
    overwrites the entry, it can be read again.
    """
    await kv.put("k", b"v")
    await rows(f"UPDATE kv SET {column} = ?", value)
    with pytest.raises(LocalStoreError, match=column) as caught:
        await kv.get("k")
    assert code(caught) == "KV_OPERATION_FAILED"
    with pytest.raises(LocalStoreError) as caught:
        await kv.scan_prefix("k")
    assert code(caught) == "KV_OPERATION_FAILED"
    await kv.put("k", b"w")
    assert (await kv.get("k")).value == b"w"


@pytest.fixture
def rows(kv):
    """A function that runs SQL on the store's file. By default it returns all stored rows."""

    async def read(sql="SELECT key, value, expires_at, version FROM kv ORDER BY key", *arguments):
        names = {f"p{place}": value for place, value in enumerate(arguments)}
        for name in names:
            sql = sql.replace("?", f":{name}", 1)
        statement = text(sql)
        statement.is_select = sql.startswith("SELECT")

        def op():
            return (yield statement, names).rows

        return await kv._file.run(Mode.WRITE, op)

    return read


@pytest.mark.parametrize("ttl", [10**400, 10**5000], ids=["400", "5000"])
async def test_integers_too_large_for_a_float_are_handled(kv, ttl):
    """`put` accepts a TTL such as 10**400, an integer too large for a float. The negative of that
    number raises INVALID_INPUT, both as a TTL and as the `limit` of `scan_prefix`.
    """
    assert await kv.put("a", b"1", ttl=ttl) is True
    assert (await kv.get("a")).value == b"1"
    for call in (kv.put("a", b"2", ttl=-ttl), kv.scan_prefix("a", limit=-ttl)):
        with pytest.raises(LocalStoreError) as caught:
            await call
        assert code(caught) == "INVALID_INPUT"


async def test_a_call_from_another_event_loop_is_rejected(kv):
    """A store is opened in one event loop, and `put` is called on it from a second loop. The call
    raises KV_OPERATION_FAILED and writes nothing.
    """

    async def put():
        await kv.put("a", b"1")

    with pytest.raises(LocalStoreError, match="another event loop") as caught:
        await asyncio.to_thread(asyncio.run, put())
    assert code(caught) == "KV_OPERATION_FAILED"
    assert await kv.exists("a") is False
