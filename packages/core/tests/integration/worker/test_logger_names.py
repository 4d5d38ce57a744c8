"""Applications configure loggers by name, so a name must not depend on a private module."""

import importlib
import logging
import pkgutil

import pytest


@pytest.mark.slow
@pytest.mark.parametrize("package", ["core", "localstores", "postgres", "sqlite"])
def test_no_logger_is_named_after_a_private_module(package):
    """Every module is imported, except those that need a Django project or run a command."""
    name = f"alkstore_{package}"
    for module in pkgutil.walk_packages(importlib.import_module(name).__path__, f"{name}."):
        if {"django", "__main__"}.isdisjoint(module.name.split(".")):
            importlib.import_module(module.name)
    own = [each for each in logging.root.manager.loggerDict if each.startswith(name)]
    assert own
    assert [each for each in own if "._" in each] == []
