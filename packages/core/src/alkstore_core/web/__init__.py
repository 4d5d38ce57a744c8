"""The status page. Requires the `web` extra."""

from alkstore_core.web._app import status_app
from alkstore_core.web._server import serve

__all__ = ["serve", "status_app"]
