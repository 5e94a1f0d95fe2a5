"""One pass through the console in Firefox. Tests/Console has the detailed tests, which use Chromium."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.audit import AUDITED
from support.node import new_value
from support.programs import conda, system_program
from support.waiting import wait_for

pytestmark = [pytest.mark.about("console"), pytest.mark.real]

AREAS = ["Secrets", "Parameters", "Rotation", "Access", "Audit", "Keys", "Cluster", "Home"]
# Finds the visible control with the given name, once no element is busy.
FIND_CONTROL_SCRIPT = """const [selector, name] = arguments;
    const nameOf = control => control.ariaLabel ?? (control.labels?.[0] ?? control).textContent;
    const controls = document.querySelector("[aria-busy]") ? [] : [...document.querySelectorAll(selector)];
    return controls.find(control => nameOf(control) === name && control.checkVisibility());"""


def loopback_only_preferences(proxy_port: int) -> dict[str, Any]:
    """Preferences that disable DNS and send all non-loopback traffic to a proxy that refuses connections."""
    return {
        "network.proxy.type": 1,
        "network.proxy.failover_direct": False,
        "network.proxy.allow_bypass": False,
        **{f"network.proxy.{scheme}": "127.0.0.1" for scheme in ("http", "ssl")},
        **{f"network.proxy.{scheme}_port": proxy_port for scheme in ("http", "ssl")},
        "network.dns.disabled": True,
        "network.trr.mode": 5,
        "network.captive-portal-service.enabled": False,
        "network.connectivity-service.enabled": False,
    }


class Firefox:
    def __init__(self, driver: Any) -> None:
        self.driver = driver

    def control(self, selector: str, name: str) -> Any:
        return wait_for(
            lambda: self.driver.execute_script(FIND_CONTROL_SCRIPT, selector, name),
            30,
            f"the control {name}",
            every=0.1,
        )

    def press(self, name: str) -> None:
        self.control("button, a", name).click()

    def enter(self, label: str, text: str) -> None:
        self.control("input, textarea", label).send_keys(text)

    def texts(self, selector: str) -> list[str]:
        return self.driver.execute_script(
            "return [...document.querySelectorAll(arguments[0])].map(each => each.textContent)", selector
        )

    def wait_for_texts(self, selector: str, *texts: str) -> None:
        wait_for(lambda: self.texts(selector) == list(texts), 30, f"the text of {selector}", every=0.1)


@pytest.fixture
def firefox(tmp_path: Path) -> Iterator[Firefox]:
    geckodriver = conda("geckodriver") / "bin/geckodriver"
    webdriver = pytest.importorskip("selenium.webdriver", reason="selenium needs Python 3.10")
    program = system_program("firefox-esr", "firefox-esr")
    options = webdriver.FirefoxOptions()
    options.binary_location = program
    options.accept_insecure_certs = True
    options.add_argument("-headless")
    options.ignore_local_proxy_environment_variables()
    # An explicit driver path stops selenium from searching for one. MOZ_DISABLE_NONLOCAL_CONNECTIONS makes Firefox exit
    # rather than connect to another machine.
    environment = {
        **os.environ,
        "HOME": str(tmp_path),
        "TMPDIR": str(tmp_path),
        "MOZ_DISABLE_NONLOCAL_CONNECTIONS": "1",
    }
    service = webdriver.FirefoxService(str(geckodriver), env=environment, log_output=str(tmp_path / "geckodriver.log"))
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))
        for name, value in loopback_only_preferences(proxy.getsockname()[1]).items():
            options.set_preference(name, value)
        with webdriver.Firefox(options, service) as driver:
            driver.set_window_size(1440, 1200)
            yield Firefox(driver)


def test_sign_in_browse_create_and_reveal_a_secret(firefox: Firefox, make_node: Any) -> None:
    node = make_node(options=AUDITED).start()
    value = new_value()
    for name in "prod/payments/stripe-key", "prod/mail/relay":
        node.client().create_secret(Name=name, SecretString=new_value())
    firefox.driver.get(f"{node.endpoint}/console")
    firefox.enter("Access key ID", node.access_key_id)
    firefox.enter("Secret access key", node.secret_access_key)
    firefox.press("Sign in")
    firefox.wait_for_texts("h1", "Home")
    firefox.driver.refresh()
    firefox.wait_for_texts("h1", "Home")

    for area in AREAS:
        firefox.press(area)
        firefox.wait_for_texts("body:not(:has([aria-busy])) header [aria-current]", area)
        assert firefox.texts("h1, main .notice.bad") == [area]

    firefox.press("Secrets")
    firefox.enter("Search", "STRIPE")
    firefox.wait_for_texts("tbody a", "prod/payments/stripe-key")

    firefox.press("Store a new secret")
    firefox.enter("Name", "prod/shop/db")
    firefox.enter("Key of row 1", "password")
    firefox.enter("Value of row 1", value)
    firefox.press("Store secret")
    firefox.press("Retrieve value")
    reveal_button = firefox.control("button", "Reveal password")
    assert value not in firefox.driver.page_source
    reveal_button.click()
    firefox.wait_for_texts(".members td code", value)
