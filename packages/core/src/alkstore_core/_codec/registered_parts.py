"""Recognize the classes that can be decoded only because of `register_type`."""

from __future__ import annotations

from typing import Final

from cattrs.errors import StructureHandlerNotFoundError

from alkstore_core._codec.decoding import is_registered
from alkstore_core._codec.fields import class_of
from alkstore_core._codec.probing import Probe
from alkstore_core._codec.registered import REGISTERED

_probe: Final = Probe(lambda target: is_registered(class_of(target)), StructureHandlerNotFoundError)


def needs_registration(kind: type) -> bool:
    """Return whether a class that `check_decodable` accepts would fail it without registrations."""
    return bool(REGISTERED) and _probe.finds(kind)
