"""Which stack frames count as the application's, when a strict workflow breaks a rule."""

import sysconfig
from types import SimpleNamespace

import pytest

from alkstore_core._workflows.strict.locations import is_called_by_application, place

INSTALLED = sysconfig.get_path("purelib")


def frame(module, folder=INSTALLED):
    """Return a stand-in for a frame at line 7 of a module."""
    code = SimpleNamespace(co_filename=f"{folder}/{module}.py")
    return SimpleNamespace(f_globals={"__name__": module}, f_code=code, f_lineno=7)


def flow():
    """Stand in for a workflow of the installed package `shop`."""


flow.__module__ = "shop.flows"
OWN, LOCAL, LIBRARY = frame("shop.mail"), frame("script", "/app"), frame("httpx.client")
HOOK, CORE = frame("asyncio.tasks"), frame("alkstore_core._store.store", "/checkout")


@pytest.mark.parametrize(
    ("frames", "expected"),
    [
        ([HOOK, OWN], True),
        ([HOOK, LOCAL, LIBRARY], True),
        ([HOOK, LIBRARY, OWN], False),
        ([CORE, OWN], False),
        ([HOOK], False),
    ],
)
def test_only_the_direct_caller_of_asyncio_counts(frames, expected):
    """The application is blamed for a call into asyncio only if no library is between them. The
    workflow's own package is the application, even where it is installed like a library.
    """
    assert is_called_by_application(frames, flow) is expected


def test_place_names_the_applications_lines_within_the_event_loop():
    """A violation's place lists the application's lines, outermost first. It leaves out libraries,
    and the code that started the event loop.
    """
    frames = [HOOK, OWN, LIBRARY, LOCAL, CORE, frame("asyncio.events"), frame("main", "/app")]
    assert place(frames, flow) == f"/app/script.py:7: {INSTALLED}/shop.mail.py:7: "
