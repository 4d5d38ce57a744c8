"""The WSGI application."""

import gc
from importlib import import_module

from django.conf import settings
from django.core.wsgi import get_wsgi_application

application = get_wsgi_application()
# Declare every library's tasks before the fork. Only Procrastinate would do so by itself.
import_module(settings.ROOT_URLCONF)
# Otherwise chance decides whether a full collection is due in a worker's first request.
gc.collect()
