"""The `MODULE:APP` of `manage.py alkstore worker`, which each worker process imports."""

from __future__ import annotations

import importlib

import django
from django.apps import apps
from django.conf import settings
from django.db import connections

from alkstore_core.django._app import DjangoApp, project_app


def _load() -> DjangoApp:
    if not apps.ready:
        django.setup()
    # Views may declare tasks too.
    if isinstance(urls := getattr(settings, "ROOT_URLCONF", None), str):
        importlib.import_module(urls)
    project_app().discover()
    connections.close_all()
    return project_app()


app: DjangoApp = _load()
