"""The hooks that the `ALKSTORE` setting names."""

from __future__ import annotations

from typing import Any

from alkstore_core.django._settings import imported
from alkstore_core.tasks._definition.hooks import Hooks


class SettingsHooks(Hooks):
    """The hooks from the `ALKSTORE` setting, imported when they are accessed.

    Importing them at start-up could be circular, because their modules may import the App.
    """

    def __init__(self) -> None:
        super().__init__()
        del self.around, self.on_enqueue, self.on_dead

    def __getattr__(self, name: str) -> Any:
        if name not in {"around", "on_enqueue", "on_dead"}:
            raise AttributeError(name)
        return imported(name.upper())
