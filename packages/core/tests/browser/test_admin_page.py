"""The status page under Django's admin login, in a real browser."""

import contextlib
import json
import os
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from browsing import press, text, wait
from selenium.webdriver.common.by import By

PROJECT = (sys.executable, Path(__file__).parents[1] / "integration/frameworks/admin_project.py")


@pytest.fixture
def environment(tmp_path):
    """The environment of a migrated project on SQLite."""
    database = {"ENGINE": "django.db.backends.sqlite3", "NAME": str(tmp_path / "shop.db")}
    database["OPTIONS"] = {"transaction_mode": "IMMEDIATE", "timeout": 20}
    variables = os.environ | {"SHOP_DATABASE": json.dumps(database)}
    subprocess.run([*PROJECT, "set_up"], env=variables, check=True)
    return variables


@contextlib.contextmanager
def serving(interface, listener, environment):
    """Serve the project in a new process."""
    command = [*PROJECT, "serve", interface, str(listener.fileno())]
    with subprocess.Popen(command, env=environment, pass_fds=[listener.fileno()]) as process:
        try:
            yield
        finally:
            process.kill()


def log_in(browser, url, name):
    """Open a page as a user, by way of the admin's login."""
    browser.delete_all_cookies()
    browser.get(url)
    fill_in_login(browser, url, name)


def fill_in_login(browser, url, name):
    """Send the admin's login form, and expect to arrive at `url`."""
    for field in ("username", "password"):
        browser.find_element(By.NAME, field).send_keys(name)
    press(browser, "[type=submit]")
    assert url == browser.current_url


@pytest.mark.parametrize("interface", ["wsgi", "asgi3"])
def test_the_page_follows_admin_logins_and_permissions(browser, environment, interface):
    """The status page is served behind Django's admin login. A user with view-only permission sees
    no forms for actions, while an operator can redrive a job. When the operator's session ends, the
    open page says "Logged out", and a button leads to the login and then back to its page.
    """
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/admin/jobs/errors"
        with serving(interface, listener, environment):
            log_in(browser, url, "viewer")
            assert "boom" in text(browser, "#groups")
            assert [] == browser.find_elements(By.CSS_SELECTOR, "form[method=post]")
            assert "flex" == browser.find_element(By.TAG_NAME, "header").value_of_css_property(
                "display"
            )
            log_in(browser, url, "operator")
        with serving(interface, listener, environment):
            press(browser, "#groups .button")
            confirmation = browser.current_url
            browser.delete_cookie("sessionid")
            press(browser, "#confirm button")
            fill_in_login(browser, confirmation, "operator")
            press(browser, "#confirm button")
            assert "1 job was redriven with a new id." == text(browser, "#done")
            press(browser, ".tools a")
            assert "Site administration" == text(browser, "#content h1")
            browser.get(url)
            browser.delete_cookie("sessionid")
            browser.execute_script("document.dispatchEvent(new Event('visibilitychange'))")
            wait(browser, lambda b: text(b, "#live-state") == "Logged out; reload the page")
