"""The console in Chromium, as somebody with a mouse or with only a keyboard uses it."""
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
from support.sign_in import send
from support.waiting import wait_for

PATIENCE_MILLISECONDS = 30_000
# The page may change while somebody tabs through it.
TRIES = 4
# It can reach nothing but this machine, and starts nothing by itself.
FLAGS = [
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--no-proxy-server", "--disable-background-networking", "--disable-component-update",
    "--disable-domain-reliability", "--disable-sync", "--no-pings", "--disable-gpu",
]
# The keys that bring the focus to an element, if it moves in the order in which the page is written.
WAY = """target => {
    const isStop = element => element.tabIndex >= 0 && !element.disabled && element.checkVisibility();
    const stops = [...document.querySelectorAll("*")].filter(element => element === document.activeElement || isStop(element));
    const distance = stops.indexOf(target) - stops.indexOf(document.activeElement);
    return Array(Math.abs(distance)).fill(distance > 0 ? "Tab" : "Shift+Tab");
}"""
GO = """to => new Promise(done => {
    onhashchange = () => done();
    if (location.hash === to) done(dispatchEvent(new Event("refresh")));
    location.hash = to;
})"""
# The session's record; the algorithms of its keys; and whether a script can read one.
STORED = """async () => {
    const done = request => new Promise(resolve => request.onsuccess = () => resolve(request.result));
    const database = await done(indexedDB.open("conclave"));
    const [record] = await done(database.transaction("session").objectStore("session").getAll());
    database.close();
    if (!record) return null;
    const keys = [];
    const text = JSON.stringify(record, (_, value) => value instanceof CryptoKey ? void keys.push(value) : value);
    return { record: JSON.parse(text), keys: keys.map(key => key.algorithm.name), extractable: keys.some(key => key.extractable) };
}"""

expect.set_options(timeout=PATIENCE_MILLISECONDS)


@contextmanager
def chromium() -> Iterator[Browser]:
    # The full browser takes six times as long to open a window.
    program = shutil.which("chromium-headless-shell") or system_program("chromium", "chromium-headless-shell")
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program, args=FLAGS)


class Console:
    """One window. Controls are found by the names that a screen reader says."""

    def __init__(self, browser: Browser, node: Node, by_keyboard: bool = False) -> None:
        self.node, self.by_keyboard = node, by_keyboard
        self.context = browser.new_context(ignore_https_errors=True, permissions=["clipboard-read", "clipboard-write"])
        self.context.set_default_timeout(PATIENCE_MILLISECONDS)
        # Uncaught errors, breaches of the content policy, and whatever the page logs. The browser's line about a refused call is none.
        self.complaints: list[str] = []
        self._attach(self.context.new_page())

    def _attach(self, page: Page) -> None:
        self.page, self.requests = page, []
        self.page.on("request", lambda request: self.requests.append(request))
        self.page.on("pageerror", lambda error: self.complaints.append(str(error)))
        self.page.on("console", lambda line: None if line.text.startswith("Failed to load resource") else self.complaints.append(line.text))

    def new_tab(self, at: Any = None, page: Page | None = None) -> Console:
        """Of the same window. `page`: one that the console has opened."""
        tab = copy.copy(self)
        tab.node = at or self.node
        tab._attach(page or self.context.new_page())
        return tab

    def stored(self) -> dict | None:
        return self.page.evaluate(STORED)

    def stays(self) -> None:
        """Presses a key, and waits until all tabs can know it."""
        before = self.stored()["record"]["usedAt"]
        self.page.keyboard.press("Shift")
        wait_for(lambda: self.stored()["record"]["usedAt"] > before, 30, "the key press to be stored")

    def last_call(self) -> Callable[[Node], str]:
        """Sends the last GetSecretValue again, to any node, and gives "ok" or the error's code."""
        request = next(each for each in reversed(self.requests) if "GetSecretValue" in str(each.headers))

        def replay(node: Node) -> str:
            answer = send(request.url, node.tls_context(), request.post_data, request.headers, through=node)
            return json.loads(answer.body).get("__type", "ok")

        return replay

    def load(self, *address: str, **query: str) -> Console:
        self.page.goto(f"{self.node.endpoint}/console{fragment(address, query)}")
        return self

    def offer(self, key: dict | None = None) -> None:
        """The root's key, unless another is given."""
        key = key or {"AccessKeyId": self.node.access_key_id, "SecretAccessKey": self.node.secret_access_key}
        self.enter("Access key ID", key["AccessKeyId"])
        self.enter("Secret access key", key["SecretAccessKey"])
        if "SessionToken" in key:
            self.unfold("I have temporary credentials")
            self.enter("Session token", key["SessionToken"])
        self.press("Sign in")

    def sign_in(self, key: dict | None = None) -> Console:
        self.offer(key)
        self.page.locator("main:not(.gate) h1").wait_for()
        return self

    def go(self, *address: str, **query: str) -> None:
        """By the address bar."""
        self.page.evaluate(GO, fragment(address, query))
        self.front.wait_for()

    def back(self) -> None:
        self.page.evaluate("() => new Promise(done => { onhashchange = () => done(); history.back() })")
        self.front.wait_for()

    @property
    def front(self) -> Locator:
        """The topmost dialog, or else the page, once nothing is at work."""
        return self.page.locator("body:not(:has([aria-busy])), body:not(:has([aria-busy])) dialog[open]").last

    def control(self, name: str, role: str = "button") -> Locator:
        return self.front.get_by_role(role, name=name, exact=True)

    def press(self, *names: str) -> None:
        for name in names:
            self._use(self.control(name), "Enter")

    def follow(self, name: str) -> None:
        self.page.evaluate("() => { window.arrival = new Promise(done => { onhashchange = () => done() }) }")
        self._use(self.control(name, "link"), "Enter")
        self.page.evaluate("() => window.arrival")

    def tick(self, name: str) -> None:
        self._use(self.control(name, "checkbox"), "Space")

    def unfold(self, name: str) -> None:
        self._use(self.front.locator("summary", has_text=name), "Enter")

    def enter(self, label: str, text: str) -> None:
        field = self.front.get_by_label(label, exact=True)
        if not self.by_keyboard:
            return field.fill(text)
        self._use(field, "Control+a")
        return self.page.keyboard.insert_text(text) if text else self.page.keyboard.press("Delete")

    def choose(self, label: str, option: str) -> None:
        field = self.control(label, "combobox")
        if not self.by_keyboard:
            field.select_option(label=option)
            return
        # Each key may start a search, during which the page is busy.
        options = field.evaluate("list => [...list.options].map(each => each.text)")
        self._use(field, "Home")
        for _ in range(options.index(option)):
            self.page.keyboard.press("ArrowDown")

    def _use(self, control: Locator, key: str) -> None:
        if not self.by_keyboard:
            return control.click()
        for _ in range(TRIES):
            way = control.evaluate(WAY)
            if not way:
                return self.page.keyboard.press(key)
            for step in way:
                self.page.keyboard.press(step)
        raise AssertionError(f"the Tab key does not reach {control}")

    def sees(self, *texts: Any) -> None:
        for text in texts:
            expect(self.front).to_contain_text(text)

    def misses(self, text: str) -> None:
        expect(self.front).not_to_contain_text(text)

    def lacks(self, name: str, right: str, role: str = "button") -> None:
        """The control is disabled, and names the missing right."""
        expect(self.control(name, role)).to_have_attribute("aria-disabled", "true")
        expect(self.control(name, role)).to_have_accessible_description(f"You need the right {right}.")

    def row(self, text: str) -> Locator:
        return self.front.get_by_role("row").filter(has_text=text)

    def lists(self, names: list[str]) -> None:
        expect(self.front.locator("tbody a")).to_have_text(names)

    def clipboard(self) -> str:
        self.sees("Copied.")
        return self.page.evaluate("() => navigator.clipboard.readText()")


def fragment(address: tuple[str, ...], query: dict[str, str] | None = None) -> str:
    return "#/" + "/".join(quote(part, safe="") for part in address) + (f"?{urlencode(query, safe='/')}" if query else "")
