"""The probes of the `django.tasks` backend."""

# ruff: noqa: D103 - a probe's name and its row on the page describe it.

import django

if django.VERSION >= (6,):
    from django.tasks import task
else:
    from django_tasks import task

from guarantees.project.runs import effect, effect_async


@task
def plain(name):
    effect(name)


@task
async def coroutine(name):
    await effect_async(name)


ALIASES = {
    "backend": "default",
    "one_attempt_backend": "one_attempt",
    "at_most_once_backend": "at_most_once",
}
BACKEND_TASKS = {
    f"{mechanism}.{style}": function.using(backend=alias)
    for mechanism, alias in ALIASES.items()
    for style, function in {"async": coroutine, "def": plain}.items()
}
