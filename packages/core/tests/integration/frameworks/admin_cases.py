"""The status page in `admin_project`, under Django's test runner."""

import html
import io
import re
import sys
import types
from unittest import mock

from admin_project import admin, app, staff, urlpatterns
from django.contrib.auth.models import Permission, User
from django.core import checks
from django.core.management import call_command
from django.test import Client, TestCase, TransactionTestCase, override_settings

from alkstore_core.sync import SyncFleet

QUEUE, PAUSE = "/admin/jobs/queue?queue=m%C3%A4il", "/admin/jobs/pause?queue=m%C3%A4il"


def logged_in(user):
    """Return a client that Django checks for CSRF."""
    client = Client(enforce_csrf_checks=True)
    client.force_login(user)
    return client


def form_of(page):
    """Return the fields that a page's forms send."""
    return {"form_token": re.search(r'name="form_token" value="(\w+)"', page.text)[1]}


class Project(TestCase):
    """How alkstore's Django app affects the rest of a project."""

    def test_management_commands_work_with_the_app(self):
        """`makemigrations --check`, `dumpdata` and `remove_stale_contenttypes` succeed, and
        alkstore's two permissions remain.
        """
        for apps in ((), ("alkstore",)):
            call_command("makemigrations", *apps, check=True, verbosity=0)
        call_command("dumpdata", all=True, stdout=io.StringIO())
        call_command("remove_stale_contenttypes", interactive=False, include_stale_apps=True)
        client = logged_in(User.objects.create_superuser("root"))
        self.assertContains(client.get("/admin/auth/group/add/"), "Can view the status page")
        assert 2 == Permission.objects.filter(content_type__app_label="alkstore").count()

    def test_order_of_urls(self):
        """If the admin's URLs come first and hide the status page, a system check
        warns about it.
        """
        assert [] == checks.run_checks(tags=["urls"])
        urls = types.ModuleType("urls")
        urls.urlpatterns = urlpatterns[::-1]
        with override_settings(ROOT_URLCONF=urls):
            assert ["alkstore.W010"] == [found.id for found in checks.run_checks(tags=["urls"])]


class Page(TransactionTestCase):
    """The permissions that viewing the page and using its actions require."""

    def setUp(self):
        """Give the queue a job, so that its page has buttons."""
        app.store.queue("mäil").enqueue(0)

    def test_login(self):
        """A visitor whom the admin site does not admit is redirected from the status page to the
        login.
        """
        outsider = User.objects.create_user("outsider", is_superuser=True)
        for client in (Client(), logged_in(outsider)):
            self.assertRedirects(client.get("/admin/jobs/"), "/admin/login/?next=/admin/jobs/")
        client = logged_in(staff("viewer", "view_job"))
        with mock.patch.object(admin.site, "has_permission", return_value=False):
            assert 302 == client.get("/admin/jobs/").status_code

    def test_action_after_the_session_has_expired(self):
        """The action is not done, and the login leads back to the page that had its button."""
        client = Client(enforce_csrf_checks=True)
        for referer, wanted in ((QUEUE, QUEUE), ("/admin/jobs/confirm-delete", "/admin/jobs/")):
            headers = {"referer": f"http://testserver{referer}"}
            login = client.post(PAUSE, headers=headers, follow=True)
            assert wanted == login.context["next"]
        assert "mäil" not in SyncFleet(app.store).paused()

    def test_viewing(self):
        """Every page requires the `view_job` permission, and is marked as private for caches."""
        job_id = app.store.queue("q").enqueue("secret")
        viewer, other = logged_in(staff("viewer", "view_job")), logged_in(staff("b", "change_job"))
        for page in ("", "tasks", "workers", "style.css", f"job-payload?queue=q&id={job_id}"):
            allowed, denied = (each.get(f"/admin/jobs/{page}") for each in (viewer, other))
            assert (200, 403) == (allowed.status_code, denied.status_code), page
            assert "private" in allowed["Cache-Control"]
        assert b'"secret"' == allowed.content
        assert 404 == viewer.get("/admin/jobs/nothing").status_code
        self.assertRedirects(viewer.get("/admin/jobs"), "/admin/jobs/", 301)

    def test_acting(self):
        """An action requires the `change_job` permission, a POST, and this browser's CSRF token
        from this site.
        """
        viewer = logged_in(staff("viewer", "view_job"))
        operator = logged_in(staff("operator", "view_job", "change_job"))
        self.assertNotContains(viewer.get(QUEUE), "Pause")
        form, foreign = form_of(operator.get(QUEUE)), viewer.cookies["csrftoken"].value
        rejected = [
            viewer.post(PAUSE, {"form_token": foreign}),
            operator.post(PAUSE),
            operator.post(PAUSE, {"form_token": foreign}),
            operator.post(PAUSE, form, headers={"origin": "https://other.test"}),
            operator.get(PAUSE),
        ]
        assert [403, 403, 403, 403, 405] == [answer.status_code for answer in rejected]
        assert {} == SyncFleet(app.store).paused()
        self.assertContains(operator.post(PAUSE, form, follow=True), "Resume queue")
        assert ["mäil"] == list(SyncFleet(app.store).paused())

    def test_acting_on_matches(self):
        """A viewer can search, but only an operator can cancel the matches."""
        queue, url = app.store.queue("bulk"), "/admin/jobs/jobs?arg=a=1&arg=b=2&action=cancel"
        queue.enqueue_many([{"a": 1, "b": 2}, {"a": 0, "b": 2}])
        viewer = logged_in(staff("viewer", "view_job"))
        operator = logged_in(staff("operator", "view_job", "change_job"))
        self.assertNotContains(viewer.get(url), "act-on-jobs")
        page = operator.get(url)
        target = "/admin/jobs/" + html.unescape(re.search(r'act-on-jobs[^"]+', page.text)[0])
        refused = viewer.post(target, {"form_token": viewer.cookies["csrftoken"].value})
        assert [403, 403] == [refused.status_code, operator.post(target).status_code]
        done = operator.post(target, form_of(page), follow=True)
        self.assertContains(done, "1 job was cancelled")
        assert 1 == queue.stats().ready

    def test_without_the_middleware(self):
        """Forms are protected in a project without `CsrfViewMiddleware` too."""
        with self.modify_settings(
            MIDDLEWARE={"remove": "django.middleware.csrf.CsrfViewMiddleware"}
        ):
            operator = logged_in(staff("operator", "view_job", "change_job"))
            form = form_of(operator.get(QUEUE))
            assert [403, 303] == [operator.post(PAUSE, sent).status_code for sent in ({}, form)]

    async def test_asgi(self):
        """An action works under ASGI with `ATOMIC_REQUESTS`."""
        root = await User.objects.acreate(username="root", is_staff=True, is_superuser=True)
        await self.async_client.aforce_login(root)
        assert 303 == (await self.async_client.post(PAUSE)).status_code
        self.assertContains(await self.async_client.get(QUEUE), "Resume queue")


if __name__ == "__main__":
    call_command("test", "admin_cases", *sys.argv[1:])
