"""Dead jobs are grouped across ids, but not across error codes."""

import pytest

from alkstore_core.web._error_groups import error_groups, members


@pytest.mark.parametrize(
    ("error", "codes"),
    [
        ("gateway returned HTTP {code} for order {n}", [402, 503]),
        ("{code} Error for url: /orders/{n}", [400, 402, 404, 429, 500, 502, 503]),
        ("é {n}f00d-ab12 from 10.0.0.{odd}: SQLSTATE {code}", ["40P01", 23505]),
        ("order {n} at 12:0{odd}: ORA-{code}", ["00060", "01400"]),
    ],
)
async def test_dead_jobs_are_grouped_by_error_code_but_not_by_id(store, error, codes):
    """`error_groups` puts dead jobs in one group if their error messages differ only in ids, such
    as order numbers. Different HTTP status or database error codes give separate groups.
    """
    queue, ids = store.queue("q"), {code: [] for code in codes}
    for n in range(7000, 7006):
        for code in codes:
            ids[code].append(await queue.enqueue(n))
            await (await queue.claim_one("w")).fail(error.format(code=code, n=n, odd=n % 2))
    groups = await error_groups(store, "q")
    for code in codes:
        (group,) = (each for each in groups if str(code) in each.text)
        assert (group.count, [n for n, _ in await members(store, "q", group.key)]) == (6, ids[code])
