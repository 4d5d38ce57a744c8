"""What `alkstore worker` does when a consumer gives up on an event."""

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("blocking_calls"), pytest.mark.preloaded]

APP = """
from alkstore_core.worker import App

app = App()

@app.consumer("orders", "ledger")
@app.consumer("orders", "search")
async def book(number: int):
    print("booked", number, flush=True)

@app.handler("mail")
async def send(text: str):
    print(text, flush=True)
"""


@pytest.fixture(autouse=True)
def _poisoned(do, tmp_path):
    """Write the App, and publish an event that it cannot decode before one that it can."""
    (tmp_path / "shop.py").write_text(APP)
    do(lambda store: store.stream("orders").publish_many(["one", 2]))


@pytest.mark.parametrize("options", [("--processes", 0), ()], ids=["alone", "supervised"])
def test_only_the_consumer_stops(do, start, alkstore, options):
    """The worker logs the cause, runs other jobs, and goes on with the stream after a skip."""
    process = start("worker", "shop:app", "--consumer", "ledger", "--queue", "mail", *options)
    for text in ("stopped at offset 1", "CodecError"):
        while text not in (line := process.stderr.readline()):
            assert line
    do(lambda store: store.queue("mail").enqueue("hello"))
    assert "hello\n" == process.stdout.readline()

    while alkstore("stream", "skip", "orders", "ledger", "1", "--yes").exit_code:
        assert process.poll() is None  # The failure is stored just after it is logged.
    assert "booked 2\n" == process.stdout.readline()
    process.terminate()
    assert 0 == process.wait(30)


@pytest.mark.parametrize(
    "options",
    [("--burst",), ("--consumer", "ledger"), ("--consumer", "ledger", "--consumer", "search")],
    ids=["burst", "one consumer", "all stopped"],
)
def test_a_worker_without_other_work_exits(start, options):
    """A burst, or a worker whose consumers have all stopped, fails with status 1."""
    process = start("worker", "shop:app", *options)
    _, errors = process.communicate(timeout=50)
    assert 1 == process.returncode
    assert "stopped at offset 1, which its handler cannot process" in errors
