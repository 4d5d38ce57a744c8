"""DBOS on Postgres. Its queue has no concurrency limit, which is its default and its fastest."""

from collections.abc import Callable

from dbos import DBOS

from benchmarks.peers.adapters import STEPS, Workflows


def workflows(url: str, done: Callable[[], None], **polling: float) -> Workflows:
    """Declare the workflows and start their worker, which runs in threads of this process."""
    DBOS(config={"name": "bench", "system_database_url": url, "log_level": "WARNING"})

    @DBOS.step()
    def add(number: int) -> int:
        return number + 1

    @DBOS.workflow()
    def steps(number: int) -> None:
        for _ in range(STEPS):
            number = add(number)
        done()

    @DBOS.workflow()
    def child(number: int) -> int:
        return number

    @DBOS.workflow()
    def fan_out(count: int) -> None:
        handles = [queue.enqueue(child, number) for number in range(count)]
        assert [handle.get_result(**polling) for handle in handles] == list(range(count))
        done()

    DBOS.launch()
    queue = DBOS.register_queue("bench", **polling)
    return Workflows(lambda n: queue.enqueue(steps, n), lambda n: queue.enqueue(fan_out, n))


def conversation(url: str, handle: Callable[[int], None]) -> Callable[[int], object]:
    """Start a workflow, which waits for its messages in a thread of this process."""
    DBOS(config={"name": "bench", "system_database_url": url, "log_level": "WARNING"})
    step = DBOS.step()(handle)

    @DBOS.workflow()
    def chat() -> None:
        while True:
            step(DBOS.recv("in"))

    DBOS.launch()
    workflow_id = DBOS.start_workflow(chat).workflow_id
    return lambda number: DBOS.send(workflow_id, number, "in")
