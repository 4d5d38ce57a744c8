"""Serve the status page with Django's login, permissions and CSRF protection."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, Final

from django.conf import settings
from django.contrib.auth.decorators import login_not_required
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.db import connections, transaction
from django.http import HttpResponse, HttpResponseRedirect
from django.middleware.csrf import get_token
from django.urls import NoReverseMatch, get_script_prefix, resolve, reverse
from django.utils.cache import patch_cache_control
from django.utils.crypto import salted_hmac
from django.views.decorators.csrf import csrf_exempt

from alkstore_core.django._app import project_app
from alkstore_core.errors import DatabaseError

try:
    from alkstore_core.web._access import Visit
    from alkstore_core.web._embedded import Answer, EmbeddedPage, detour, unavailable
    from alkstore_core.web._login import referring_page
    from alkstore_core.web._places import Place, directory
    from alkstore_core.web._routes import LOGIN_TARGETS
except ModuleNotFoundError as error:
    raise ImproperlyConfigured(
        f"the status page needs {error.name}: install alkstore-core[django,web] "
        "from the same source as alkstore-core"
    ) from error

if TYPE_CHECKING:
    from collections.abc import Callable

    from django.http import HttpRequest

VIEW: Final = "alkstore.view_job"
ACT: Final = "alkstore.change_job"
TITLE: Final = "alkstore"

_log = logging.getLogger("alkstore_core.django.status_page")
_pages: dict[str | None, tuple[object, EmbeddedPage]] = {}
"""A cache of each shard's `EmbeddedPage`, with the arguments that the page was created with."""


def _exempt(view: Callable[..., Any]) -> Callable[..., Any]:
    """Exempt the view from `ATOMIC_REQUESTS`, the CSRF middleware and the login middleware."""
    # On SQLite, an `ATOMIC_REQUESTS` transaction would hold the write lock, and so block the
    # store's own connection.
    for alias in connections:
        view = transaction.non_atomic_requests(using=alias)(view)
    # The view checks CSRF and the login through `admin_view` instead. Unlike the middlewares,
    # `admin_view` runs after `status_page` has copied the form's CSRF token to Django's header, and
    # it redirects to the admin's login form rather than the site's.
    exempt: Callable[..., Any] = login_not_required(csrf_exempt(view))
    return exempt


@_exempt
def status_page(request: HttpRequest, page: str = "", shard: str | None = None) -> HttpResponse:
    """Answer a request for any page, form or asset of the status page."""
    if request.method == "POST" and (token := request.POST.get("form_token")):
        request.META[settings.CSRF_HEADER_NAME] = token
    try:
        index = reverse("admin:index")
    except NoReverseMatch:
        raise ImproperlyConfigured(
            "alkstore_core.django.urls uses the admin's login; add admin.site.urls to your URLs"
        ) from None
    # Use the project's own `AdminSite`, which may require more than `is_staff`, such as a second
    # factor.
    view: Any = resolve("/" + index.removeprefix(get_script_prefix())).func
    site = view.admin_site
    if request.method == "POST" and not site.has_permission(request):
        # The admin's login would return to the action's URL, which cannot answer a GET. Go to the
        # page that had the form instead, which asks for the login itself.
        target = referring_page(request.headers.get("referer", ""), LOGIN_TARGETS)
        return HttpResponseRedirect(f"./{Place(shard).root}{target}" if target else "./")
    response: HttpResponse = site.admin_view(_answer, cacheable=True)(request, page, shard, index)
    patch_cache_control(response, private=True)
    return response


def _answer(request: HttpRequest, page: str, shard: str | None, admin_url: str) -> HttpResponse:
    user: Any = request.user
    method, may_act = request.method or "", user.has_perm(ACT)
    reads = method in {"GET", "HEAD"}
    if not user.has_perm(VIEW):
        raise PermissionDenied(f"The status page needs the permission {VIEW}.")
    if not (reads or may_act):
        raise PermissionDenied(f"This action needs the permission {ACT}.")
    visit = Visit(session="", form_token=get_token(request), may_act=may_act, admin_url=admin_url)
    query, form = request.GET.urlencode(), request.POST.urlencode()
    if not reads:
        _log.info("user %r requested %r", user.get_username(), f"{directory(shard)}{page}?{query}")
    place = Place(shard, (None, *project_app().shards))
    answer = detour(TITLE, place, page, query) or _ask(place, visit, method, page, query, form)
    if location := answer.headers.get("location"):
        return HttpResponseRedirect(location, status=answer.status, headers=answer.headers)
    return HttpResponse(answer.body, status=answer.status, headers=answer.headers)


def _ask(place: Place, visit: Visit, method: str, page: str, query: str, form: str) -> Answer:
    """Pass a request to the status page of the shard that its URL names.

    The URL takes precedence over any shard that a middleware has selected with `use_shard`.
    """
    app = project_app()
    try:
        with app.use_shard(place.shard):
            store = app.store
            store.open()
    except DatabaseError as error:
        return unavailable(TITLE, place, error)
    secret = salted_hmac(__name__, "outcomes", algorithm="sha256").hexdigest()
    arguments, known = (store.wrapped, secret, place, TITLE), _pages.get(place.shard)
    if known is None or known[0] != arguments:
        known = _pages[place.shard] = (arguments, EmbeddedPage(*arguments))
    return store.call(known[1].answer, visit, method, page, query, form)
