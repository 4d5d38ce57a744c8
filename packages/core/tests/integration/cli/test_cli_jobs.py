"""`alkstore jobs` lists jobs and shows a single job."""

import json

import pytest
from cli_rig import fill

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.mark.slow
def test_jobs_are_paged_and_filtered_by_state(do, told, alkstore):
    """A queue has four jobs. `alkstore jobs --limit 3` lists three, and prints the `--after` value
    that lists the fourth. With `--state processing`, the command lists only the job that a worker
    has claimed.
    """
    do(fill)

    first = told("jobs", "mail", "--limit", 3)
    second = told("jobs", "mail", "--limit", 3, "--after", first["next_after"])

    assert [3, 4, 5] == [job["id"] for job in first["jobs"]]
    assert ([6], None) == ([job["id"] for job in second["jobs"]], second["next_after"])
    assert [3] == [job["id"] for job in told("jobs", "mail", "--state", "processing")["jobs"]]
    assert f"--after {first['next_after']}" in alkstore("jobs", "mail", "--limit", 3).stderr
    (message,) = told("jobs", "hooks", "--outbox")["jobs"]
    assert ("hooks", "outbox") == (message["queue"], message["kind"])


@pytest.mark.slow
def test_an_empty_result_prints_a_hint(do, alkstore):
    """When a command such as `alkstore jobs` has nothing to list, it prints a hint on stderr. For a
    misspelled queue name, it suggests the correct name. If a filter has excluded every job, it says
    how many jobs the queue holds in total.
    """
    do(fill)

    assert "did you mean 'mail'?" in alkstore("jobs", "mial").stderr
    assert "names in use: 'later', 'mail'" in alkstore("jobs", "xyz").stderr
    assert "did you mean 'hooks'?" in alkstore("jobs", "hook", "--outbox").stderr
    assert "did you mean 'orders'?" in alkstore("stream", "read", "order").stderr
    assert "did you mean 'mail'?" in alkstore("sweep", "mial").stderr
    nothing = alkstore("jobs", "later", "--state", "processing")
    assert (
        "'later' has no running jobs; 1 pending or running and 0 dead in total\n" == nothing.stderr
    )
    nothing = alkstore("dead", "list", "mail", "--after", 5)
    assert (
        "'mail' has no dead jobs above id 5; 4 pending or running and 2 dead in total\n"
        == nothing.stderr
    )
    assert "an outbox, not a queue: add --outbox\n" in alkstore("jobs", "hooks").stderr
    assert "a queue, not an outbox: omit" in alkstore("jobs", "mail", "--outbox").stderr


def test_a_huge_payload_is_truncated_except_in_json(do, alkstore):
    """A job has a nested payload that would take 16 MB when indented. `alkstore jobs --id` prints
    only the start of the payload, and says so. With `--json`, it prints the whole payload.
    """
    payload = list(range(20_000))
    for _ in range(400):
        payload = [payload]
    do(lambda store: store.queue("mail").enqueue(payload))

    done = alkstore("jobs", "mail", "--id", 1)

    assert "payload truncated; use --json to see all of it\n" == done.stderr
    assert 50_000 < len(done.stdout) < 300_000
    assert payload == json.loads(alkstore("jobs", "mail", "--id", 1, "--json").stdout)["payload"]
