"""Many children are counted, found and announced without work for each of them."""

import pytest
from flow_rig import on_memory, start
from task_rig import OnEveryEngine

from alkstore_core import App, ChildCounts, current_job
from alkstore_core._state.flows import resuming
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core._worker.jobs import completer
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain


class TestBulk(OnEveryEngine):
    """A `gather` with more children than are looked up by ref."""

    async def test_the_last_unfinished_child_is_found(self, app, store, child, clock, url):
        """A SQL engine reads only a few children to find it, or to learn that there is none."""
        late = {5: {"delay": 100}, 7: {"delay": 100}, 9: {"delay": 100, "expires": 5}}
        calls = [child.using(**late.get(number, {})).bind(number) for number in range(120)]
        ref = await start(app, lambda job: job.gather("all", calls), advance=False)
        await clock.advance(10)
        base = layout.base_of((await Fleet(store).workflow(ref.id)).children[0].ref)
        records, hints, read = Records(store), {}, []

        async def locate(records, refs):
            read.extend(refs)
            return await real_locate(records, refs)

        with pytest.MonkeyPatch.context() as patch:
            real_locate = resuming.locate
            patch.setattr(resuming, "locate", locate)
            assert await resuming.unfinished(records, {base: 120}, await store.now(), hints)
            assert hints == {base: 7}
            for job in await store.queue("child").jobs():
                await store.queue("child").cancel(job.id)
            assert not await resuming.unfinished(records, {base: 120}, await store.now(), hints)
        assert len(read) < 10 or url == "mem:"

    async def test_the_unset_fields_of_a_result_are_not_counted(self, app, store, child):
        """They are in a second record, in the same range of keys."""
        calls = [child.using(delay=100 * bool(number)).bind(number) for number in range(120)]
        ref = await start(app, lambda job: job.gather("all", calls), advance=False)
        (result,) = await Records(store).read_all("child/")
        await Records(store).reader().put_records([record(result.key + layout.UNSET_SUFFIX, {})])
        await store.queue("child").cancel((await store.queue("child").jobs())[0].id)
        assert (await ref.status()).children == ChildCounts(120, 1, 0, 1, 118)

    @on_memory
    async def test_one_commit_asks_once_for_each_parent(self, store, monkeypatch):
        """The children that end together write one request to check their parent."""
        commit, sizes = completer.commit, []

        async def counting_commit(records, batch):
            writes = [write.key for each in batch.values() for write in each.records]
            subjects = [layout.subject_in(key) for key in writes if key.startswith("flow/watch/")]
            parents = {layout.parent_of(run.job) for run in batch} - {None}
            if children := sum(key.startswith("child/") for key in writes):
                sizes.append(children)
                assert sorted(subjects) == sorted(layout.JOB + ref for ref in parents)
            return await commit(records, batch)

        async def child() -> None:
            pass

        app = App(store, concurrency=20)
        calls = [app.task(child).bind()] * 6

        @app.workflow(keep_result=60)
        async def parent() -> None:
            await current_job().gather("all", calls)

        refs = await parent.enqueue(), await parent.enqueue()
        await drain(parent)
        monkeypatch.setattr(completer, "commit", counting_commit)
        await app.run(burst=True, signals=False)
        assert max(sizes) > 2
        assert [(await ref.status()).state for ref in refs] == ["succeeded"] * 2


def test_a_ref_prefix_ends_with_a_letter_that_joins_no_other():
    """A collation may sort "aa" after "z" or compare digits as numbers, and so split a range."""
    assert {layout.new_base()[25:] for _ in range(50)} == {"b"}
