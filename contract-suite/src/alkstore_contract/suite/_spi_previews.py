"""Record previews: reads that may return only the start of a long value."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, WIDE, direct, ref
from alkstore_core.spi import RecordWrite

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core.spi import RecordPreview, StoredRecord

_prop = functools.partial(prop, decided="Records", needs="tasks")


def _expect_previews(
    previews: list[RecordPreview], records: list[StoredRecord], length: int, method: str
) -> None:
    what = f"{method} with length {length}"
    expect_equal([each.record.key for each in previews], [each.key for each in records], what)
    for (found, full_size), whole in zip(previews, records, strict=True):
        if full_size is None:
            expect_equal(found, whole, f"{what}: a record without full_size")
            continue
        expect_equal(full_size, len(whole.value.encode()), f"{what}: full_size in UTF-8 bytes")
        expect(full_size > length, f"{what} truncated a value of only {full_size} bytes")
        expect_equal(found, whole._replace(value=whole.value[:length]), f"{what}: a long record")


@_prop("spi.records.previews", cases=EXTREME)
async def previews(case: Case, mode: str) -> None:
    """A preview is the whole record, or the start of a long value with its size in bytes."""
    on = await direct(case, mode)
    session, prefix = on.session, on.text("%_", 1023)
    values = ['"abc"', '"abcd"', '"é😀"', f'"é😀{"x" * 70_000}"', "0"]
    keys = [prefix + letter for letter in "Zabcd"]
    writes = [RecordWrite(k, v, ref(0), WIDE, ref(1)) for k, v in zip(keys, values, strict=True)]
    others = [RecordWrite(f"{prefix}A", "0", "v", 4), RecordWrite(f"{prefix[:-1]}xa", "0", "v")]
    await session.put_records(writes + others)
    await case.advance(4)
    records, asked = await session.get_records(keys), [others[0].key, "absent", *keys[::-1]]
    for length in (1, 5, 300, 2**30):
        found = await session.get_previews(asked, length)
        _expect_previews(found, records, length, "get_previews")
        found = await session.scan_previews(prefix, "", WIDE, length)
        _expect_previews(found, records, length, "scan_previews")
    found = await session.scan_previews(prefix, keys[0], 2, 5)
    _expect_previews(found, records[1:3], 5, "a page of scan_previews")


@_prop("sizes.previews")
async def many(case: Case) -> None:
    """One call previews over 1,000 records."""
    session, keys = (await direct(case)).session, [ref(number) for number in range(1_050)]
    await session.put_records([RecordWrite(key, "0", "v") for key in keys])
    expect_equal(len(await session.get_previews(keys, 9)), len(keys), "get_previews")
    expect_equal(len(await session.scan_previews("", "", len(keys), 9)), len(keys), "scan_previews")
