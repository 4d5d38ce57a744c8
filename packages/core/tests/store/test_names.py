"""The rules for names of queues, streams and the like, and for labels such as worker ids."""

import enum
import pickle

import pytest

from alkstore_core.errors import InvalidName, ReservedName
from alkstore_core.support.names import backing_queue, check_label, check_name

KINDS = ["channel", "stream", "queue", "outbox", "lock", "schedule"]
LABELS = ["worker id", "owner", "consumer", "key"]


class Queue(enum.StrEnum):
    """An enum of queue names, as an application might define."""

    MAIL = "mail"


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "name",
    [
        "mail",
        "Mail",
        " padded ",
        "a b",
        "日本",
        "🐙",
        "_alkstore_x",
        "__alkstore",
        "__ALKSTORE_x",
        " __alkstore_x",
        "line\nbreak",
        "x" * 255,
        "é" * 127,
    ],
)
def test_a_legal_name_is_returned_as_it_is(kind, name):
    """`check_name` validates the names of queues, streams and similar objects. It returns a valid
    name unchanged, without trimming its spaces or changing its case.
    """
    assert check_name(kind, name) == name
    assert check_name(kind, name) == name


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "name",
    [
        *("", " ", "\t\n", "\u2003\u3000", "a\0b", "\0", "a\ud800", "x" * 256, "é" * 128),
        *(None, 7, b"mail", ["mail"], {"a": 1}),
    ],
)
def test_an_invalid_name_is_rejected(kind, name):
    """`check_name` raises `InvalidName` for a name that is blank, is longer than 255 bytes or is
    not a string. It also does so for a name that contains a NUL or a lone surrogate.
    """
    for _ in range(2):
        with pytest.raises(InvalidName):
            check_name(kind, name)


@pytest.mark.parametrize("kind", LABELS)
@pytest.mark.parametrize("value", ["", " ", "a\0b", "a\ud800", "x" * 256, None, 7, b"w"])
def test_an_invalid_label_is_rejected(kind, value):
    """`check_label` validates worker ids, lock owners, consumer names and event keys. It raises
    `InvalidName` for a value that is blank, too long, not a string or impossible to store.
    """
    with pytest.raises(InvalidName):
        check_label(kind, value)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "name", ["__alkstore_", "__alkstore_x", "__alkstore_listener_reconnected__"]
)
def test_the_librarys_namespace_is_reserved(kind, name):
    """`check_name` raises `ReservedName` if the name of a channel, stream, queue, outbox, lock or
    schedule starts with `__alkstore_`.
    """
    with pytest.raises(ReservedName):
        check_name(kind, name)


@pytest.mark.parametrize("kind", LABELS)
def test_a_label_may_be_under_the_reserved_prefix(kind):
    """`check_label` validates worker ids, lock owners, consumer names and event keys. It accepts
    values that start with `__alkstore_`, although that prefix is forbidden in names such as a
    queue's.
    """
    assert check_label(kind, "__alkstore_x") == "__alkstore_x"


def test_a_string_accepted_as_an_event_key_is_still_reserved_as_a_queue_name():
    """The prefix `__alkstore_` is allowed in event keys, but not in queue names. `check_label`
    first accepts "__alkstore_once" as an event key. `check_name` must not reuse that result, and
    raises `ReservedName` for the same string as a queue name.
    """
    check_label("key", "__alkstore_once")
    with pytest.raises(ReservedName):
        check_name("queue", "__alkstore_once")


def test_an_enum_member_becomes_a_plain_string():
    """`check_name` and `check_label` convert a `StrEnum` member to a plain `str` with its value."""
    assert type(check_name("queue", Queue.MAIL)) is str
    assert check_name("queue", Queue.MAIL) == "mail"
    assert type(check_label("owner", Queue.MAIL)) is str


def test_an_invalid_names_error_says_what_is_wrong():
    """When `check_name` rejects a name, its message says what the name was for and what is wrong
    with it. For example, the integer 7 as a lock's name gives "lock of type int is not a str".
    """
    with pytest.raises(InvalidName) as caught:
        check_name("stream", "a\0b")
    assert str(caught.value) == r"stream 'a\x00b' contains a NUL character"
    with pytest.raises(InvalidName) as caught:
        check_name("lock", 7)
    assert str(caught.value) == "lock of type int is not a str"


def test_the_message_of_a_reserved_name_says_what_to_do():
    """The message of `ReservedName` names the reserved prefix and says to choose another name."""
    with pytest.raises(ReservedName) as caught:
        check_name("queue", "__alkstore_q")
    assert str(caught.value) == (
        "queue '__alkstore_q' is reserved: names that start with '__alkstore_' belong to the "
        "library; choose another"
    )


def test_a_long_name_is_shortened_in_the_message():
    """`check_name` rejects a queue name of one million bytes. Its error message states that size,
    and is under 300 characters long.
    """
    with pytest.raises(InvalidName) as caught:
        check_name("queue", "x" * 1_000_000)
    assert len(str(caught.value)) < 300
    assert "1000000 bytes" in str(caught.value)


def test_an_error_about_a_surrogate_can_be_printed():
    """`check_name` rejects a queue name that contains a lone surrogate. Its error message escapes
    that character, so the message can be encoded as UTF-8.
    """
    with pytest.raises(InvalidName) as caught:
        check_name("queue", "a\ud800")
    assert str(caught.value).encode() == rb"queue 'a\ud800' contains a lone surrogate"


@pytest.mark.parametrize("error", [InvalidName("queue", "", "is empty"), ReservedName("lock", "x")])
def test_name_errors_survive_pickling(error):
    """`InvalidName` and `ReservedName` keep their type, attributes and message when pickled."""
    copy = pickle.loads(pickle.dumps(error))
    assert type(copy) is type(error)
    assert (copy.kind, copy.name, str(copy)) == (error.kind, error.name, str(error))


def test_an_outboxs_backing_queue_has_a_reserved_name():
    """An outbox keeps its messages in an internal queue, whose name `backing_queue` returns. For
    the outbox `mail`, that name is `__alkstore_outbox:mail`.
    """
    assert backing_queue("mail") == "__alkstore_outbox:mail"
