"""Emulate screens, and check what is on them with axe."""

from __future__ import annotations

from importlib.metadata import distribution

LAPTOP = (1366, 768)
PHONE = (390, 844)

_AXE = distribution("selenium-axe-python").locate_file("selenium_axe_python/axe-core/axe.min.js")
_RUN_AXE = """
const { violations } = await axe.run({ resultTypes: ["violations"], preload: false });
return violations.flatMap((rule) => rule.nodes.map((node) => `${rule.id}: ${node.html}`));
"""


def emulate(browser, size, scheme="light"):
    """Give the page a screen size and a colour scheme."""
    metrics = {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
    feature = {"name": "prefers-color-scheme", "value": scheme}
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [feature]})


def violations(browser):
    """Return each accessibility rule that the page breaks, with the element that breaks it."""
    if not browser.execute_script("return 'axe' in window"):
        browser.execute_cdp_cmd("Runtime.evaluate", {"expression": _AXE.read_text("utf-8")})
    return browser.execute_script(_RUN_AXE)


def is_on_first_screen(browser, selector):
    """Return whether all of the first matching element is visible without scrolling."""
    box = browser.find_element("css selector", selector).rect
    return 0 < box["y"] + box["height"] <= browser.execute_script("return innerHeight")
