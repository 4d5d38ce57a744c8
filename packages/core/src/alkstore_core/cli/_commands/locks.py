"""`locks` and `release-lock`."""

from __future__ import annotations

import attrs
import click

from alkstore_core.cli._errors import Refused, say
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import I64, json_option, url_option, yes_option
from alkstore_core.cli._prompts import ask
from alkstore_core.cli._render.dashboard import locks_sheet
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.numbers import until
from alkstore_core.cli._render.output import emit, report, show
from alkstore_core.fleet import Fleet


@click.command(short_help="List the locks that are held.")
@json_option
@url_option
async def locks(url: str | None, *, as_json: bool) -> None:
    """List the locks that are held, including the scheduler's.

    A task's `lock` is not listed. `alkstore jobs TASK` names the job that holds it.
    """
    async with opened(url) as store:
        held, now = await store.locks(), await store.now()
    if as_json:
        emit({"locks": [attrs.asdict(lock) for lock in held]})
    elif held:
        show(locks_sheet("", held, now))
    else:
        say("no locks are held")


@click.command(name="release-lock", short_help="Release a lock whose holder is gone.")
@click.argument("name")
@click.option("--token", type=I64, help="Release it only if it is held with this token.")
@yes_option
@json_option
@url_option
async def release_lock(
    name: str, url: str | None, token: int | None, *, yes: bool, as_json: bool
) -> None:
    """Release the lock NAME, instead of waiting for its lease to expire.

    A holder that is still alive is not interrupted, so two processes may then act as its holder.
    """
    async with opened(url) as store:
        lock = next((each for each in await store.locks() if each.name == name), None)
        if lock is None:
            raise Refused(f"lock {name!r} is not held; `alkstore locks` lists those that are")
        if token not in {None, lock.token}:
            raise Refused(f"lock {name!r} is held with token {lock.token}, not {token}")
        question = (
            f"Release lock {name!r} of {lock.owner!r}, which expires "
            f"{until(lock.expires_at, await store.now())}? Be sure that this holder is gone."
        )
        ask(shown(question), yes=yes)
        if not await Fleet(store).release_lock(name, lock.token):
            raise Refused(f"{lock.owner!r} no longer holds lock {name!r}; nothing was released")
    fields = {"name": name, "owner": lock.owner, "token": lock.token}
    report(shown(f"lock {name!r} is released"), fields, as_json=as_json)
