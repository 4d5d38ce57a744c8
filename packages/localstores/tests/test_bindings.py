"""Bindings: reading a store's configuration from environment variables."""

import json
import traceback

import pytest

from alkstore_localstores import LocalHttpQueue, LocalKv, LocalStoreError
from alkstore_localstores.bindings import kv_binding, queue_binding, variable

QUEUE = {"service": "local-queue-http", "endpoint": "http://127.0.0.1:1/q", "token": "secret"}
KV = {"service": "local-kv", "dataDir": "/data"}


def environ(**bindings):
    """An environment with these bindings, as JSON unless they are text."""
    return {
        variable(name): value if isinstance(value, str) else json.dumps(value)
        for name, value in bindings.items()
    }


def test_the_variable_name_is_derived_from_the_binding_name():
    """A binding is a store's settings in an environment variable. For a binding named
    `my-first_Queue`, that variable is `ALIEN_MY_FIRST_QUEUE_BINDING`: the name is put in capitals,
    and hyphens become underscores.
    """
    assert "ALIEN_MY_FIRST_QUEUE_BINDING" == variable("my-first_Queue")


def test_queue_binding_returns_endpoint_and_token():
    """An environment variable holds a queue's settings as JSON, including a server URL (the
    endpoint) and a bearer token. `queue_binding` returns those two values, in an object whose repr
    does not reveal the token.
    """
    found = queue_binding("jobs", environ(jobs=QUEUE | {"region": "here"}))
    assert ("http://127.0.0.1:1/q", "secret") == tuple(found)
    assert "secret" not in repr(found)
    assert "secret" not in repr(found._replace(endpoint="http://me:secret@127.0.0.1/q?key=secret"))


def test_from_binding_reads_the_process_environment(monkeypatch):
    """A variable in `os.environ` holds a queue's settings, including a server URL.
    `LocalHttpQueue.from_binding` is given only the queue's name, and returns a client for that URL.
    """
    for name, value in environ(jobs=QUEUE).items():
        monkeypatch.setenv(name, value)
    assert "http://127.0.0.1:1/q" == LocalHttpQueue.from_binding("jobs").endpoint


async def test_kv_from_binding_uses_the_data_dir(tmp_path):
    """A binding (a store's settings in an environment variable) names a directory as its `dataDir`.
    A store made with `LocalKv.from_binding` creates its file in that directory.
    """
    async with LocalKv.from_binding("cache", environ(cache=KV | {"dataDir": str(tmp_path)})) as kv:
        await kv.put("k", b"v")
        assert str(tmp_path) == kv.data_dir
    assert (tmp_path / "localkv.sqlite").is_file()


def test_kv_binding_returns_the_data_dir():
    """An environment variable holds a key-value store's settings as JSON, with `dataDir` set to
    `/data`. `kv_binding` reads that variable and returns `/data`.
    """
    assert "/data" == kv_binding("cache", environ(cache=KV))


def test_a_missing_binding_raises_not_configured():
    """`queue_binding` and `kv_binding` read a store's settings from an environment variable. If
    that variable is not set, they raise a BINDING_NOT_CONFIGURED error that names it.
    """
    for read in (queue_binding, kv_binding):
        with pytest.raises(LocalStoreError, match="ALIEN_JOBS_BINDING") as caught:
            read("jobs", {})
        assert "BINDING_NOT_CONFIGURED" == caught.value.code


def without(field):
    """Return the queue binding without one field."""
    return {name: value for name, value in QUEUE.items() if name != field}


@pytest.mark.parametrize(
    "binding",
    [
        "",
        "{secret",
        "[]",
        '"secret"',
        "[" * 100_000,
        KV,
        without("service"),
        without("endpoint"),
        without("token"),
        QUEUE | {"token": ""},
        QUEUE | {"token": None},
        QUEUE | {"token": ["secret"]},
        QUEUE | {"token": "secret\r\nX: y"},
        QUEUE | {"token": "secret token"},
        QUEUE | {"token": "secr\u00e9t"},
        QUEUE | {"endpoint": "secret"},
        QUEUE | {"endpoint": "ftp://secret/"},
        QUEUE | {"endpoint": "http://"},
        QUEUE | {"endpoint": "http://h:secret/"},
        QUEUE | {"endpoint": "http://h:99999/secret"},
        QUEUE | {"endpoint": "http://me:secret@h/"},
        QUEUE | {"endpoint": "http://h/secret\n"},
        QUEUE | {"endpoint": 1},
        QUEUE | {"service": "sqs"},
    ],
    ids=lambda binding: repr(binding)[:50],
)
def test_a_malformed_queue_binding_is_invalid(binding):
    """The environment variable with a queue's settings (its binding) is malformed: for example, it
    is not JSON. `LocalHttpQueue.from_binding` raises BINDING_CONFIG_INVALID. The error does not
    quote the variable's value, which may contain a credential.
    """
    given = environ(jobs=binding, good=QUEUE)
    with pytest.raises(LocalStoreError, match="ALIEN_JOBS_BINDING") as caught:
        LocalHttpQueue.from_binding("jobs", given)
    assert "BINDING_CONFIG_INVALID" == caught.value.code
    error = caught.value
    told = "".join(traceback.format_exception_only(error)) + json.dumps(error.envelope())
    assert "secret" not in told
    assert error.__cause__ is None
    # One malformed binding breaks no other.
    assert "secret" == queue_binding("good", given).token


@pytest.mark.parametrize("binding", ["", "{", KV | {"dataDir": ""}, {"service": "local-kv"}, QUEUE])
def test_a_malformed_kv_binding_is_invalid(binding):
    """The environment variable with a key-value store's settings (its binding) is malformed: for
    example, it is not JSON or names no directory. `kv_binding` raises BINDING_CONFIG_INVALID.
    """
    with pytest.raises(LocalStoreError) as caught:
        kv_binding("cache", environ(cache=binding))
    assert "BINDING_CONFIG_INVALID" == caught.value.code


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ('{"token": "secret" "dataDir": "/a"}', "not valid JSON: Expecting ',' .* column 20"),
        ('["secret"]', "not a JSON object"),
    ],
)
def test_the_error_tells_invalid_json_from_another_value(text, problem):
    """The message has the parser's reason and position, but none of the variable's text."""
    with pytest.raises(LocalStoreError, match=problem) as refusal:
        kv_binding("cache", environ(cache=text))
    assert "secret" not in str(refusal.value)
    assert refusal.value.__context__ is None


def test_a_legacy_queue_binding_is_rejected(tmp_path):
    """An environment variable configures a queue with the service `local-queue`, which only older
    releases supported. `LocalHttpQueue.from_binding` raises BINDING_CONFIG_INVALID and creates no
    file.
    """
    legacy = {"service": "local-queue", "queuePath": str(tmp_path / "queue")}
    with pytest.raises(LocalStoreError, match="no longer supported") as caught:
        LocalHttpQueue.from_binding("jobs", environ(jobs=legacy))
    assert "BINDING_CONFIG_INVALID" == caught.value.code
    assert [] == list(tmp_path.iterdir())
