"""`alkstore enqueue --idempotency-key`."""

import json

from alkstore_core import App
from alkstore_mem.testing import drain


def test_the_command_shares_its_keys_with_the_task(do, alkstore):
    """A job from the command is found by a repeat in another queue, and by the application."""
    options = ("--idempotency-key", "k", "--idempotency-ttl", "1d", "--create")
    ref = alkstore("enqueue", "pay", '{"amount": 1}', *options).stdout.strip()
    again = alkstore("enqueue", "pay@urgent", '{"amount": 1}', *options, "--json")
    assert json.loads(again.stdout) == {"ref": ref, "duplicate": True}

    async def repeat(store):
        app = App(store)
        pay = app.task(name="pay", keep_result=60)(lambda amount: amount)
        found = await pay.using(idempotency_key="k").enqueue(1)
        await drain(app)
        return found.id, await found.result()

    assert do(repeat) == (ref, 1)


def test_a_repeat_with_other_arguments_is_an_error(alkstore):
    """The message names the first job, and the exit status is that of invalid arguments."""
    options = ("--idempotency-key", "k", "--create")
    ref = alkstore("enqueue", "pay", '{"amount": 1}', *options).stdout.strip()
    other = alkstore("enqueue", "pay", '{"amount": 2}', *options)
    assert (other.exit_code, other.stdout) == (2, "")
    assert f"job {ref} has this idempotency_key with other arguments" in other.stderr


def test_a_key_names_one_job(alkstore):
    """The command rejects an empty key, and the options with which a key would have no effect."""
    for *arguments, advice in (
        ("--lines", "--idempotency-key=k", "cannot be used with"),
        ("1", "--outbox", "--idempotency-key=k", "cannot be used with"),
        ("1", "--idempotency-ttl=1d", "needs --idempotency-key"),
        ("1", "--idempotency-key=", "is empty"),
    ):
        assert advice in alkstore("enqueue", "pay", *arguments).stderr
