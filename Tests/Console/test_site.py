"""The manual's site works from disk without a network, shows the pages as GitHub does, and has no broken link."""

import difflib
import re
import shutil
import subprocess
import sys
from html.parser import HTMLParser
from pathlib import Path
from types import SimpleNamespace

import cmarkgfm
import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.marks import LONG
from support.node import REPOSITORY

pytestmark = [pytest.mark.about("console"), LONG]


def build(root: Path, site: Path) -> subprocess.CompletedProcess:
    command = [sys.executable, "-B", "-m", "mkdocs", "build", "-f", root / "Deploy/site/mkdocs.yml", "-d", site]
    return subprocess.run(command, capture_output=True, text=True, timeout=200)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    done = build(REPOSITORY, folder)
    assert done.returncode == 0, done.stderr
    return folder


@pytest.fixture
def page(browser, site):
    """An offline tab. Teardown fails after an error, or a request for anything but a file of the site."""
    context = browser.new_context(offline=True, viewport={"width": 1440, "height": 900})
    page = context.new_page()
    complaints = []
    page.on("request", lambda request: request.url.startswith(site.as_uri()) or complaints.append(request.url))
    page.on("requestfailed", lambda request: complaints.append(request.url))
    page.on("pageerror", lambda error: complaints.append(str(error)))
    yield page
    context.close()
    assert complaints == []


def check_page(page, title):
    check_accessibility(SimpleNamespace(page=page, active_area=page.locator("main")), f"site-{title}")


def test_search_leads_to_the_section(page, site):
    page.goto((site / "docs/use/secrets.html").as_uri())
    field = page.get_by_role("searchbox", name="Search the manual")
    field.fill("why is a call refused")
    field.press("Enter")
    results = page.locator("#results a")
    expect(results.first).to_have_text("Access › Why is this refused?")
    check_page(page, "search")

    for query, target in {
        "rotate application password": "docs/use/rotation-guide.html",
        "github actions": "docs/use/ci.html#github-actions",
        "add a CI job": "docs/use/ci.html",
        "sign a release in CI": "docs/use/signing.html#let-a-pipeline-sign",
        ".env to production": "docs/use/rotation-guide.html",
        "failover": "docs/run/failover.html#fail-over",
        "who-can": "docs/reference/commands/access.html#conclave-access-who-can",
        "--restart-jitter": "docs/use/run.html#restart-on-a-change",
        "LD_PRELOAD NODE_OPTIONS": "docs/reference/protected-variables.html",
    }.items():
        field.fill(query)
        best = [link.get_attribute("href") for link in results.all()[:5]]
        assert any(address.startswith(target) for address in best), (query, best)

    field.fill("<xyzzy>")
    expect(page.get_by_role("status")).to_contain_text("Nothing matches “<xyzzy>”")
    field.fill("why is a call refused")
    results.first.click()
    expect(page.get_by_role("heading", name="Why is this refused?")).to_be_in_viewport()


# Words that users of Vault, Doppler, Infisical and AWS search for, by the section that must be the first hit.
RIVALS_WORDS = {
    "use/access.html#give-an-application-a-key": [
        "service token",
        "Create a service token",
        "AppRole",
        "machine identity",
    ],
    "use/access.html#accounts": ["namespace", "vault namespaces"],
    "use/environments.html#the-layout": ["config", "doppler config", "project"],
    "use/secrets.html#rename": ["rename", "rename a secret"],
    "use/secrets.html#go-back-to-an-earlier-version": ["rollback", "staging label"],
    "use/personal-logins.html": ["dynamic secret", "dynamic secrets"],
    "use/databases.html": ["static role"],
    "use/requests.html": ["lease", "control group"],
    "use/kms.html": ["transit"],
    "use/pods.html": ["agent injector", "IRSA"],
    "use/run.html#map-variables": ["secret reference"],
    "use/changes.html": ["secret sync"],
    "run/seals.html": ["unseal", "auto-unseal"],
    "run/audit.html": ["audit device", "CloudTrail"],
    "run/standby.html": ["DR replication"],
}


def test_search_for_another_products_term_leads_to_ours(page, site):
    page.goto((site / "docs/concepts.html").as_uri())
    rows = page.locator("#terms-of-other-products ~ table tbody tr").evaluate_all(
        "rows => rows.map(row => [row.cells[0].textContent, row.querySelector('a').href])"
    )
    expected = [(term, address) for terms, address in rows for term in terms.split(", ")]
    assert len(expected) > 50
    expected += [(word, f"{site.as_uri()}/docs/{target}") for target, words in RIVALS_WORDS.items() for word in words]

    page.goto((site / "search.html").as_uri())
    field = page.get_by_role("searchbox", name="Search the manual")
    first = page.locator("#results li").first
    misses = {}
    for query, address in expected:
        field.fill(query)
        if not (found := first.locator("a").evaluate("link => link.href")).startswith(address):
            misses[query] = found
    assert misses == {}

    field.fill("transit")
    expect(first).to_contain_text("Closest to transit: ")
    field.fill("namespace of a pod")
    expect(first).not_to_contain_text("Closest to")


def test_menu_follows_the_index_and_pages_are_accessible(page, site):
    page.goto((site / "index.html").as_uri())
    check_page(page, "home")
    menu = page.get_by_role("navigation", name="Manual")
    headings = re.findall(r"^## (.+)", (REPOSITORY / "docs/README.md").read_text(), flags=re.M)
    assert menu.locator("> ul > li > details > summary").all_inner_texts() == headings
    menu.get_by_text("Rotate secrets", exact=True).click()
    menu.get_by_role("link", name="Rotation", exact=True).click()
    expect(menu.locator("[aria-current=page]")).to_have_text("Rotation")
    assert page.locator("main img").evaluate("picture => picture.decode().then(() => picture.naturalWidth)") > 0
    check_page(page, "rotation")
    for name in ("use/apply", "reference/commands/secret"):
        page.goto((site / f"docs/{name}.html").as_uri())
        check_page(page, Path(name).name)


def test_no_page_loads_anything_from_another_host(site):
    for file in [*site.rglob("*.html"), *site.rglob("*.css"), *site.rglob("*.svg")]:
        remote = re.findall(r"""(?:src=|<link [^>]*href=|url\(|@import )["']?(?:https?:)?//""", file.read_text())
        assert not remote, file


class Outline(HTMLParser):
    """The text of an HTML fragment, with a line for each block, and marks for inline formatting."""

    BLOCKS = {"h1", "h2", "h3", "h4", "h5", "p", "ul", "ol", "li", "pre", "table", "tr", "blockquote", "img"}
    INLINE = {"code", "strong", "em"}

    def __init__(self, html: str) -> None:
        super().__init__()
        self.parts = []
        self.feed(html)
        text = "".join(self.parts)
        self.lines = [" ".join(block.split()) for block in text.split("\0") if block.strip()]

    def handle_starttag(self, tag, attributes):
        if tag in self.BLOCKS:
            self.parts.append(f"\0{tag} ")
        elif tag in self.INLINE:
            self.parts.append(f"<{tag}>")
        elif tag in ("td", "th"):
            self.parts.append(" | ")

    def handle_data(self, data):
        self.parts.append(data)


def test_every_page_of_the_manual_reads_as_on_github(site):
    differences = []
    for source in [REPOSITORY / "README.md", *sorted(REPOSITORY.glob("docs/**/*.md"))]:
        path = source.relative_to(REPOSITORY)
        built = site / path.with_name("index.html" if path.name == "README.md" else f"{path.stem}.html")
        on_site = built.read_text().partition("<main>")[2].partition("</main>")[0]
        on_github = cmarkgfm.github_flavored_markdown_to_html(source.read_text(), cmarkgfm.Options.CMARK_OPT_UNSAFE)
        differences += difflib.unified_diff(Outline(on_github).lines, Outline(on_site).lines, str(path), "site", n=0)
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize(
    "file, text, problem",
    [
        ("docs/guide.md", "[a](#run---once-twice) [b](../Deploy/notes.md#notes)", None),
        ("docs/guide.md", "[a](missing.md)", "missing.md"),
        ("docs/guide.md", "[a](README.md#missing)", "#missing"),
        ("docs/guide.md", "![a](missing.svg)", "missing.svg"),
        ("docs/guide.md", '<img src="missing.png" alt="a">', "missing.png"),
        ("docs/guide.md", "[a](../Deploy/missing.yaml)", "missing.yaml"),
        ("docs/unlisted.md", "# Unlisted", "unlisted.md"),
    ],
)
def test_broken_link_or_unlisted_page_fails_the_build(tmp_path, file, text, problem):
    root = tmp_path / "repository"
    shutil.copytree(REPOSITORY / "Deploy/site", root / "Deploy/site")
    (root / "docs").mkdir()
    files = {
        "README.md": "# Home\n",
        "Deploy/notes.md": "# Notes\n",
        "docs/README.md": "# Manual\n\n## Use\n\n- [Guide](guide.md)\n",
        "docs/guide.md": "# Guide\n\n## Run `--once`, twice\n",
    }
    for name, content in (files | {file: f"{files.get(file, '')}\n{text}\n"}).items():
        (root / name).write_text(content)
    done = build(root, tmp_path / "site")
    assert (done.returncode != 0) == bool(problem) and (problem or "") in done.stderr, done.stderr
