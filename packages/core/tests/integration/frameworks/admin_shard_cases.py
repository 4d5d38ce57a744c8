"""The status page and the management command in `admin_project` with the shard `eu`."""

import io
import json
from unittest import mock

from admin_cases import form_of, logged_in
from admin_project import app, staff
from django.core.management import call_command
from django.test import Client, TransactionTestCase
from django.urls import reverse

from alkstore_core import DatabaseError

EU = "/admin/jobs/shards/eu/"


def command(*arguments, **options):
    """Run `manage.py alkstore` and return its JSON output."""
    call_command("alkstore", *arguments, "--json", stdout=(output := io.StringIO()), **options)
    return json.loads(output.getvalue())


class Shards(TransactionTestCase):
    """Each database has a job, and only the shard's is acted on."""

    databases = "__all__"

    @classmethod
    def setUpClass(cls):
        """Declare the task here, because the runner imports this script a second time."""
        super().setUpClass()
        app.task(name="send")(lambda: None)

    def setUp(self):
        """Enqueue the jobs."""
        self.main, self.eu = (app.send_sync("send", shard=name) for name in (None, "eu"))

    def test_command(self):
        """`manage.py alkstore` selects a shard with `--shard` or by a job's ref, without being
        given an App.
        """
        for ref, arguments in (
            (self.eu, ("jobs", "send", "--shard", "eu")),
            (self.eu, ("--shard", "eu", "jobs", "send")),
            (self.main, ("jobs", "send", "--shard", "default")),
            (self.main, ("jobs", "send")),
        ):
            assert [ref.id] == [job["ref"] for job in command(*arguments)["jobs"]]
        command("cancel", "send", self.eu.id)
        assert [False, True] == [ref.status_sync().finished for ref in (self.main, self.eu)]

    def test_page(self):
        """A shard's pages require the login, permissions and CSRF token, and a job's ref leads to
        its shard.
        """
        assert reverse("alkstore:overview", kwargs={"shard": "eu"}) == EU
        viewer = logged_in(staff("viewer", "view_job"))
        operator = logged_in(staff("operator", "view_job", "change_job"))
        assert 302 == Client().get(EU).status_code
        page = operator.get(f"/admin/jobs/job?ref={self.eu.id}", follow=True)
        self.assertContains(page, f">{self.eu.id}</dd>")
        cancel = f"{EU}cancel?queue=send&id={command('jobs', 'send', shard='eu')['jobs'][0]['id']}"
        viewer.cookies["csrftoken"] = operator.cookies["csrftoken"].value
        form = form_of(page) | {"name": "go", "value": "true"}
        for url in (f"{EU}signal?ref={self.eu.id}", cancel):
            assert 403 == operator.post(url).status_code
            assert 403 == viewer.post(url, form).status_code
            assert 303 == operator.post(url, form).status_code
        assert [False, True] == [ref.status_sync().finished for ref in (self.main, self.eu)]
        assert 404 == viewer.get("/admin/jobs/shards/asia/").status_code
        with mock.patch.object(
            app._source.named("eu"), "sync_store", side_effect=DatabaseError("down")
        ):
            self.assertContains(viewer.get(EU), 'aria-label="Shards"', status_code=503)
            assert 200 == viewer.get("/admin/jobs/").status_code


if __name__ == "__main__":
    call_command("test", "admin_shard_cases")
