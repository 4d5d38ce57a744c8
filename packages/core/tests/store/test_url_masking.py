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
def test_a_url_is_shown_with_its_secrets_masked(url, shown):
    """`shown_url` masks the secrets in a database URL, such as its password, and keeps the rest. A
    URL that is already masked is returned unchanged. The `repr` of a `SecretUrl` is masked in the
    same way.
    """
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
def test_unescaped_passwords_are_fully_masked(template):
    """`shown_url` masks the password in a database URL for display. Even if the password contains
    unescaped URL delimiters, such as `@`, `/` or `#`, no part of it appears in the result.
    """
    for signs in itertools.product("@:/?#&=%;,[]' \n", repeat=2):
        url = template.format("MARK{}MARK{}MARK".format(*signs))
        assert "MARK" not in shown_url(url), url


def test_hiding_locals_clears_only_the_frames_of_the_new_error():
    """`hiding_locals` is a context manager that clears the local variables in an error's traceback,
    to keep passwords out of reports. While a first error is being handled, a second is raised in a
    `hiding_locals` block. Only the second error's variables are cleared.
    """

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
def test_without_secrets_masks_only_passwords(text, shown):
    """`without_secrets` is given a message that may contain URLs or settings. It replaces each
    password, as in `https://me:x@host` or `password=x`, with `***`. Other text, such as `bypass=1`,
    is unchanged.
    """
    assert without_secrets(text) == (shown or text)


def test_a_url_in_an_enum_uses_its_value():
    """A database URL is given to `SecretUrl` as a member of a string enum: `Urls.MAIN`, whose value
    is "mem:". The resulting `SecretUrl` equals "mem:", not "Urls.MAIN".
    """
    assert SecretUrl(enum.Enum("Urls", {"MAIN": "mem:"}, type=str).MAIN) == "mem:"


def test_hiding_locals_does_not_close_a_suspended_generator():
    """`hiding_locals` is a context manager that clears the local variables in an error's traceback.
    An error is raised in such a block, and its traceback includes the frame of a suspended
    generator. Clearing that frame would close the generator, so it is left alone, and the generator
    can still be resumed.
    """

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
