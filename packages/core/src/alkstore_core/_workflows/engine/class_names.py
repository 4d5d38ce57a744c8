"""Name the classes of a saved value, and find them again."""

from __future__ import annotations

import pkgutil

from alkstore_core.errors import CodecError


def class_name(kind: type) -> str:
    """Return the name under which a class is saved."""
    return f"{kind.__module__}:{kind.__qualname__}"


def class_named(name: str, parent: type | None = None) -> type:
    """Import a class. If it is local, or a subclass of `parent`, take the newest of that name.

    Raises:
        CodecError: There is no such class.

    """
    try:
        found = pkgutil.resolve_name(name)
    except (ImportError, AttributeError, ValueError):
        found = None
    if found is None and (parent or "<locals>" in name):
        classes: list[type] = [parent or object]
        for each in classes:
            classes += type.__subclasses__(each)
            found = each if class_name(each) == name else found
    if not isinstance(found, type):
        raise CodecError(f"class {name} is not defined; give the function a return annotation")
    return found
