"""URLs are shown without their secrets."""

import enum
import itertools
import pickle

import pytest

from alkstore_core.support.urls import SecretUrl, hiding_locals, shown_url, without_secrets


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("mem:", None),
        ("sqlite:///C:/Users/a@b/x.db", None),
        ("postgres://db?host=postgres://me:x@db", "postgres://db?host=***"),
        ("sqlite:////srv/a@b/c=d.db?timeout=5", None),
        ("postgresql://[::1]:5432,b/shop?user=me@tenant&sslmode=require", None),
        ("postgresql://me@tenant:x@db/shop", "postgresql://me@tenant:***@db/shop"),
        ("postgresql:///a?password=x&y&host=db", "postgresql:///a?password=***&host=db"),
        ("postgres://db:1?listen_url=postgres://me:x@db", "postgres://db:1?listen_url=***"),
        ("other://db?api_key=x", "other://db?api_key=***"),
        ("postgresql://me:1/x@db/shop", "postgresql://***"),
        ("postgresql://me:x/shop", "postgresql://***"),
        ("host=db password='x y'", "***"),
    ],
)
def test_the_address_is_shown(url, shown):
    """It is also shown in a message or a `repr`, and masking it again changes nothing."""
    shown = shown or url
    assert shown_url(url) == shown_url(shown) == shown
    assert without_secrets(f"cannot use ({shown}): no") == f"cannot use ({shown}): no"
    copy = pickle.loads(pickle.dumps(SecretUrl(url)))
    assert (copy, repr(copy)) == (url, repr(shown))


@pytest.mark.parametrize(
    "template",
    [
        "postgresql://me:{}@db:5432/shop?user=a@b",
        "postgresql://db:5432/shop?password={}",
        "postgresql:///shop?listen_url=postgresql://me:{}@db/shop",
        "postgresql://db/shop?sslmode=require?password={}",
        "postgresql://db/shop&password={}",
        "postgresql:/me:{}@db/shop",
        "host=db password={}",
    ],
)
def test_unescaped_passwords(template):
    """No part of a password is shown, whichever delimiters it has."""
    for signs in itertools.product("@:/?#&=%;,[]' \n", repeat=2):
        url = template.format("MARK{}MARK{}MARK".format(*signs))
        assert "MARK" not in shown_url(url), url


def test_only_the_failed_calls_lose_their_variables():
    """An error that the application is handling keeps them."""

    def fail(value):
        raise ValueError

    try:
        fail("kept")
    except ValueError:
        with pytest.raises(ValueError, match=r"^$") as caught, hiding_locals():
            fail("hidden")
    assert caught.traceback[-1].locals == {}
    assert caught.value.__context__.__traceback__.tb_next.tb_frame.f_locals == {"value": "kept"}


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("bypass=1 amount=30 declined", None),
        ("https://host:8443/x?id=ch_1&limit=3 failed for me@host", None),
        ("https://me:x@host failed", "https://me:***@host failed"),
        ("https://host?id=1&password=x", "https://host?id=1&password=***"),
        ("PGPASSWORD=***x", "PGPASSWORD=***"),
    ],
)
def test_messages(text, shown):
    """A message loses only its passwords."""
    assert without_secrets(text) == (shown or text)


def test_a_url_in_an_enum():
    """Its value is used, not its name."""
    assert SecretUrl(enum.Enum("Urls", {"MAIN": "mem:"}, type=str).MAIN) == "mem:"


def test_a_suspended_caller_keeps_running():
    """A pool's background task may have caught the error and passed it on."""

    def background():
        try:
            int("x")
        except ValueError as error:
            yield error
        yield "alive"

    task = background()
    with pytest.raises(ValueError, match="x"), hiding_locals():
        raise next(task)
    assert list(task) == ["alive"]
