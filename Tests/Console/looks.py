"""Accessibility and layout checks: axe-core finds no violation in either theme, and nothing overflows the window.

With CONCLAVE_SCREENSHOTS=FOLDER, `check_accessibility` also saves a screenshot for each width and theme.
"""

from __future__ import annotations

import os
from pathlib import Path

from axe_playwright_python.sync_playwright import Axe
from browser import Console

SCREENSHOTS = os.environ.get("CONCLAVE_SCREENSHOTS")
RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
VIOLATIONS = """async runOnly => (await axe.run({ runOnly, preload: false, resultTypes: ["violations"] }))
    .violations.map(found => `${found.id}: ${found.nodes[0].html}`)"""
TOO_WIDE = """() => [...document.querySelectorAll("html, dialog, .card")]
    .filter(box => box.scrollWidth > box.clientWidth).map(box => box.textContent.slice(0, 40))"""


def check_accessibility(console: Console, title: str) -> None:
    page = console.page
    console.active_area.wait_for()
    if page.evaluate("() => !window.axe"):
        page.evaluate(Axe().axe_script)
    for width, theme, rules in (
        (390, "dark", ["color-contrast", "target-size"]),
        (768, "dark", None),
        (1440, "light", RULES),
    ):
        page.set_viewport_size({"width": width, "height": 900})
        for scheme in ("light", "dark") if SCREENSHOTS and rules else ():
            page.emulate_media(color_scheme=scheme)
            page.screenshot(path=Path(SCREENSHOTS) / f"{title}-{width}-{scheme}.png", full_page=True, caret="initial")
        page.emulate_media(color_scheme=theme)
        assert page.evaluate(TOO_WIDE) == [], (title, width)
        assert not rules or page.evaluate(VIOLATIONS, rules) == [], (title, theme)
