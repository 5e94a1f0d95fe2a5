"""Drives the console in Chromium, with the mouse or with only the keyboard."""

from __future__ import annotations

import copy
import json
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import quote, urlencode

from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

from support.node import Node
from support.programs import system_program
from support.sign_in import Provider, send
from support.waiting import wait_for

TIMEOUT_MILLISECONDS = 30_000
# Attempts to reach a control with the Tab key; the page may change during an attempt.
TAB_ATTEMPTS = 4
# Chromium can reach only this machine, and makes no background requests.
FLAGS = [
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--no-proxy-server",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-domain-reliability",
    "--disable-sync",
    "--no-pings",
    "--disable-gpu",
]
# Returns the key presses that move the focus to an element, assuming that the tab order is the document order.
KEYS_TO_FOCUS = """target => {
    const isSkipped = element => element.disabled || element.matches("[type=radio]:not(:checked)");
    const isStop = element => element.tabIndex >= 0 && !isSkipped(element) && element.checkVisibility();
    const stops = [...document.querySelectorAll("*")].filter(element => element === document.activeElement || isStop(element));
    const distance = stops.indexOf(target) - stops.indexOf(document.activeElement);
    return Array(Math.abs(distance)).fill(distance > 0 ? "Tab" : "Shift+Tab");
}"""
NAVIGATE = """to => new Promise(done => {
    onhashchange = () => done();
    if (location.hash === to) done(dispatchEvent(new Event("refresh")));
    location.hash = to;
})"""
# Returns the session record in IndexedDB, the algorithms of its keys, and whether any key is extractable.
READ_SESSION = """async () => {
    const done = request => new Promise(resolve => request.onsuccess = () => resolve(request.result));
    const database = await done(indexedDB.open("conclave"));
    const [record] = await done(database.transaction("session").objectStore("session").getAll());
    database.close();
    if (!record) return null;
    const keys = [];
    const text = JSON.stringify(record, (_, value) => value instanceof CryptoKey ? void keys.push(value) : value);
    return { record: JSON.parse(text), keys: keys.map(key => key.algorithm.name), extractable: keys.some(key => key.extractable) };
}"""

expect.set_options(timeout=TIMEOUT_MILLISECONDS)


@contextmanager
def chromium() -> Iterator[Browser]:
    # Prefer the headless shell: the full browser takes six times as long to open a window.
    program = shutil.which("chromium-headless-shell") or system_program("chromium", "chromium-headless-shell")
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program, args=FLAGS)


class Console:
    """One browser window. Controls are located by their accessible names."""

    def __init__(self, browser: Browser, node: Node, by_keyboard: bool = False) -> None:
        self.node = node
        self.by_keyboard = by_keyboard
        self.context = browser.new_context(ignore_https_errors=True, permissions=["clipboard-read", "clipboard-write"])
        self.context.set_default_timeout(TIMEOUT_MILLISECONDS)
        # Uncaught errors, Content Security Policy violations and console output. The browser's own line about a failed
        # request is ignored.
        self.complaints: list[str] = []
        self._attach(self.context.new_page())

    def _attach(self, page: Page) -> None:
        self.page = page
        self.requests = []
        self.page.on("request", lambda request: self.requests.append(request))
        self.page.on("pageerror", lambda error: self.complaints.append(str(error)))
        self.page.on(
            "console",
            lambda line: None if line.text.startswith("Failed to load resource") else self.complaints.append(line.text),
        )

    def new_tab(self, at: Any = None, page: Page | None = None) -> Console:
        """Returns a `Console` for another tab of this window. Pass `page` to wrap a tab that the console
        itself opened.
        """
        tab = copy.copy(self)
        tab.node = at or self.node
        tab._attach(page or self.context.new_page())
        return tab

    def stored_session(self) -> dict | None:
        return self.page.evaluate(READ_SESSION)

    def keep_alive(self) -> None:
        """Keeps the session active: presses a key, and waits until that activity is stored where all tabs can
        see it.
        """
        before = self.stored_session()["record"]["usedAt"]
        self.page.keyboard.press("Shift")
        wait_for(lambda: self.stored_session()["record"]["usedAt"] > before, 30, "the key press to be stored")

    def last_call(self) -> Callable[[Node], str]:
        """Returns a function that replays the last GetSecretValue against a given node and returns "ok" or the error
        code.
        """
        request = next(each for each in reversed(self.requests) if "GetSecretValue" in str(each.headers))

        def replay(node: Node) -> str:
            answer = send(request.url, node.tls_context(), request.post_data, request.headers, through=node)
            return json.loads(answer.body).get("__type", "ok")

        return replay

    def load(self, *address: str, **query: str) -> Console:
        self.page.goto(f"{self.node.endpoint}/console{fragment(address, query)}")
        return self

    def submit_sign_in(self, key: dict | None = None) -> None:
        """Submits the sign-in form with `key` (by default the root key), without waiting for the result."""
        key = key or {"AccessKeyId": self.node.access_key_id, "SecretAccessKey": self.node.secret_access_key}
        self.enter("Access key ID", key["AccessKeyId"])
        self.enter("Secret access key", key["SecretAccessKey"])
        if "SessionToken" in key:
            self.expand("I have temporary credentials")
            self.enter("Session token", key["SessionToken"])
        self.press("Sign in")

    def sign_in(self, key: dict | None = None) -> Console:
        self.submit_sign_in(key)
        self.page.locator("main:not(.gate) h1").wait_for()
        return self

    def sign_in_as(self, provider: Provider, sub: str) -> Console:
        """Signs in through the identity provider, as a person who has grants and no other role."""
        self.press(f"Sign in with {provider.host}")
        self.page.locator("input[name=sub]:visible").first.fill(sub)
        self.page.get_by_role("button", name="Authorize", exact=True).click()
        self.page.locator("main:not(.gate) h1").wait_for()
        return self

    def go(self, *address: str, **query: str) -> None:
        """Navigates by changing the URL fragment, as the address bar does."""
        self.visit(fragment(address, query))

    def visit(self, url_fragment: str) -> None:
        self.page.evaluate(NAVIGATE, url_fragment)
        self.active_area.wait_for()

    def back(self) -> None:
        self.page.evaluate("() => new Promise(done => { onhashchange = () => done(); history.back() })")
        self.active_area.wait_for()

    @property
    def active_area(self) -> Locator:
        """The topmost open dialog, or else the page. Matches only once no element is busy."""
        return self.page.locator("body:not(:has([aria-busy])), body:not(:has([aria-busy])) dialog[open]").last

    def control(self, name: str, role: str = "button") -> Locator:
        return self.active_area.get_by_role(role, name=name, exact=True)

    def press(self, *names: str) -> None:
        for name in names:
            self._use(self.control(name), "Enter")

    def follow(self, name: str, role: str = "link") -> None:
        """Uses a control that leads to another page, and waits until the old one can no longer be mistaken for it."""
        self.page.evaluate("() => { window.arrival = new Promise(done => { onhashchange = () => done() }) }")
        self._use(self.control(name, role), "Enter")
        self.page.evaluate("() => window.arrival")

    def tick(self, name: str) -> None:
        self._use(self.control(name, "checkbox"), "Space")

    def expand(self, name: str) -> None:
        self._use(self.active_area.locator("summary", has_text=name), "Enter")

    def enter(self, label: str, text: str) -> None:
        field = self.active_area.get_by_label(label, exact=True)
        if not self.by_keyboard:
            return field.fill(text)
        self._use(field, "Control+a")
        return self.page.keyboard.insert_text(text) if text else self.page.keyboard.press("Delete")

    def choose(self, label: str, option: str) -> None:
        field = self.control(label, "combobox")
        if not self.by_keyboard:
            field.select_option(label=option)
            return
        # Read the options first: each key press may start a search, during which the page is busy.
        options = field.evaluate("list => [...list.options].map(each => each.text)")
        self._use(field, "Home")
        for _ in range(options.index(option)):
            self.page.keyboard.press("ArrowDown")

    def _use(self, control: Locator, key: str) -> None:
        if not self.by_keyboard:
            return control.click()
        for _ in range(TAB_ATTEMPTS):
            presses = control.evaluate(KEYS_TO_FOCUS)
            if not presses:
                return self.page.keyboard.press(key)
            for step in presses:
                self.page.keyboard.press(step)
        raise AssertionError(f"the Tab key does not reach {control}")

    # Asserts that `active_area` contains each of the texts.
    def assert_text(self, *texts: Any) -> None:
        for text in texts:
            expect(self.active_area).to_contain_text(text)

    # Asserts that `active_area` does not contain the text.
    def assert_no_text(self, text: str) -> None:
        expect(self.active_area).not_to_contain_text(text)

    def assert_not_offered(self, name: str, right: str, role: str = "button") -> None:
        """Asserts that the control is hidden for lack of `right`."""
        control = self.active_area.get_by_role(role, name=name, exact=True, include_hidden=True)
        expect(control).to_have_attribute("data-lacks", right)
        expect(control).to_be_hidden()

    def row(self, text: str) -> Locator:
        return self.active_area.get_by_role("row").filter(has_text=text)

    # Asserts that the links in the table are exactly `names`, in order.
    def assert_rows(self, names: list[str]) -> None:
        expect(self.active_area.locator("tbody a")).to_have_text(names)

    def clipboard(self) -> str:
        self.assert_text("Copied.")
        return self.page.evaluate("() => navigator.clipboard.readText()")


def fragment(address: tuple[str, ...], query: dict[str, str] | None = None) -> str:
    return (
        "#/" + "/".join(quote(part, safe="") for part in address) + (f"?{urlencode(query, safe='/')}" if query else "")
    )


HOSTILE = """</td></textarea><img id=planted src=x onerror="alert(1)"><script id=planted>alert('&amp;')</script>"""
NO_DATABASE = (
    "IDBFactory.prototype.open = IDBFactory.prototype.deleteDatabase = () => { throw "
    "new DOMException('', 'SecurityError') }"
)
