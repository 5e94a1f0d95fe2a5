"""MkDocs hooks that build the site from the pages as GitHub shows them.

The site has the repository's layout, so that every relative link stays as it is, and README.md is the home page.
"""

from __future__ import annotations

import html
import json
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Union

from github_markdown import GitHubMarkdown
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel

INDEX = "docs/README.md"
CONCEPTS = "docs/concepts.md"
TERMS_HEADING = "## Terms of other products\n"
LINK = re.compile(r"\[([^\]]*)\]\((?!\w+:)([^)#\s]+)[^)]*\)")

# The entries of MkDocs's `nav` setting: each maps a title to a page, or to further entries.
Navigation = list[dict[str, Union[str, "Navigation"]]]


def links(page: str, text: str) -> Iterator[tuple[str, str]]:
    """Yields the title and the target of each relative link in a page's text. Paths start at the repository's root."""
    for title, target in LINK.findall(text):
        yield title.replace("`", ""), posixpath.normpath(posixpath.join(posixpath.dirname(page), target))


def site_files(root: Path) -> list[str]:
    """Returns README.md, all of docs/, and the other files of the repository that their links lead to."""
    found = ["README.md", *sorted(file.relative_to(root).as_posix() for file in root.glob("docs/**/*"))]
    found = [path for path in found if (root / path).is_file() and "__pycache__" not in path]
    for page in found:  # The list grows during the loop.
        for _, target in links(page, (root / page).read_text()) if page.endswith(".md") else ():
            if target not in found and not target.startswith(("../", "/")) and (root / target).is_file():
                found.append(target)
    return found


def navigation_entries(root: Path, index: str, text: str, listed: set[str]) -> Navigation:
    """Returns the pages that a part of an index links to, except those in `listed`, to which it adds them.

    The README.md of a folder in docs/ becomes a group, with the pages of that folder that it links to.
    """
    entries: Navigation = []
    for title, page in links(index, text):
        is_in_scope = index == INDEX or page.startswith(posixpath.dirname(index) + "/")
        if page in listed or not is_in_scope or not page.endswith(".md") or not (root / page).is_file():
            continue
        listed.add(page)
        if page.startswith("docs/") and page.endswith("/README.md"):
            children = navigation_entries(root, page, (root / page).read_text(), listed)
            entries.append({title: [{"Overview": page}, *children]})
        else:
            entries.append({title: page})
    return entries


def navigation(root: Path) -> Navigation:
    """Returns a group for each section of docs/README.md."""
    listed = {"README.md", INDEX}
    _, *parts = re.split(r"^## (.+)\n", (root / INDEX).read_text(), flags=re.MULTILINE)
    groups: Navigation = [{"Home": "README.md"}, {"All pages": INDEX}]
    for heading, text in zip(parts[::2], parts[1::2]):
        entries = navigation_entries(root, INDEX, text, listed)
        # A section that only links to a folder's index needs no second level.
        members = [member for entry in entries for member in entry.values()]
        if members:
            groups.append({heading: members[0] if len(members) == 1 and isinstance(members[0], list) else entries})
    return groups


def github_anchor(heading: str, separator: str) -> str:
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", separator)


def other_products_terms(root: Path) -> dict[str, str]:
    """Maps each term in the first column of the table of other products' terms to the address of its row's first link."""
    text = (root / CONCEPTS).read_text() if (root / CONCEPTS).is_file() else ""
    table = text.partition(TERMS_HEADING)[2].partition("\n## ")[0]
    addresses = {}
    for terms, path, anchor in re.findall(r"^\| (.+?) \|.*?\]\(([^)#]+)(#[^)]+)?\)", table, flags=re.MULTILINE):
        page = posixpath.normpath(posixpath.join(posixpath.dirname(CONCEPTS), path))
        address = re.sub(r"README\.md$", "index.md", page).removesuffix(".md") + ".html" + anchor
        addresses.update(dict.fromkeys(terms.split(", "), address))
    return addresses


def on_config(config: MkDocsConfig) -> None:
    config.nav = navigation(Path(config.docs_dir).parent)
    config.mdx_configs["toc"] = {"slugify": github_anchor, "anchorlink": True}
    config.markdown_extensions.append(GitHubMarkdown())


def on_files(files: Files, config: MkDocsConfig) -> Files:
    root = Path(config.docs_dir).parent
    theme = [file for file in files if file.src_dir != config.docs_dir]
    own = [
        # A page of docs/ that the navigation lacks fails the build.
        File(
            path,
            str(root),
            config.site_dir,
            use_directory_urls=False,
            inclusion=InclusionLevel.INCLUDED if path.startswith("docs/") else InclusionLevel.NOT_IN_NAV,
        )
        for path in site_files(root)
    ]
    return Files([*theme, *own])


def on_post_build(config: MkDocsConfig) -> None:
    """Turns the search index into a script, since a page at a file:// address may not fetch JSON."""
    index = Path(config.site_dir, "search/search_index.json")
    entries = json.loads(index.read_text())["docs"]
    terms = other_products_terms(Path(config.docs_dir).parent)
    sections = []
    page_titles: dict[str, str] = {}
    # An entry without an anchor repeats the text of all sections of its page.
    for entry in (entry for entry in entries if "#" in entry["location"]):
        title = html.unescape(entry["title"])
        file = entry["location"].partition("#")[0]
        # A link without an anchor leads to the page's first section.
        addresses = {entry["location"]} if file in page_titles else {entry["location"], file}
        aliases = [term for term, address in terms.items() if address in addresses]
        page = page_titles.setdefault(file, title)
        # MkDocs puts a space after every link and code span.
        text = re.sub(r" +(?=[.,;:](\s|$))", "", entry["text"])
        sections.append({"location": entry["location"], "page": page, "title": title, "text": text, "aliases": aliases})
    index.with_name("sections.js").write_text(f"globalThis.sections = {json.dumps(sections)};\n")
    index.unlink()
