"""Checks that everything the docs refer to exists: link targets, files and script flags.

It also checks links from code to pages, and that the index lists every page. Checks that need the executable are in
commands.py.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

from printed import ROOT, code, commands, flags, pages, prose

FOLDERS = ("Sources", "Deploy", "Cluster", "Benchmarks", "Tests")
# Scripts that forward their arguments, mapped to the folder with the code that parses them.
PARSERS = {"Cluster/chaos": "Cluster/harness", "Benchmarks/run": "Benchmarks/measure"}
# Excluded from the checks, because they refer to made-up pages.
EXCLUDED_TESTS = ("Tests/Checks/test_pages.py", "Tests/Console/test_site.py")


def tree(root: Path) -> list[str]:
    """Returns the paths of all files and folders, excluding build output and tool caches."""
    found = [path.name for path in root.iterdir()]
    for top in (*FOLDERS, "docs"):
        for folder, folders, names in os.walk(root / top):
            folders[:] = [name for name in folders if not name.startswith((".", "__"))]
            found += [str(Path(folder, name).relative_to(root)) for name in (*folders, *names)]
    return found


def anchors(page: Path) -> set[str]:
    """Returns the anchors that GitHub generates for a page's headings."""
    headings = re.findall(r"^#+ (.+)$", prose(page.read_text()), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def exists(file: Path, anchor: str) -> bool:
    return file.exists() and (not anchor or anchor in anchors(file))


def links(page: Path) -> Iterator[tuple[Path, str, str]]:
    """Yields the file, anchor and raw target of each link or image that points into the repository."""
    for target in re.findall(
        r"""(?:\]\(|<img src=")(?!https?:)([^)"]+)""", re.sub(r"`[^`\n]+`", "", prose(page.read_text()))
    ):
        path, _, anchor = target.partition("#")
        yield (page.parent / path).resolve() if path else page, anchor, target


def broken_links(page: Path) -> Iterator[str]:
    return (f"the link to '{target}' leads nowhere" for file, anchor, target in links(page) if not exists(file, anchor))


def broken_references(root: Path, file: Path) -> Iterator[str]:
    """Yields broken page references in a file. Comments, messages and alerts refer to a page by its path from
    the root.
    """
    for path, anchor in re.findall(r"\b(docs/[\w/-]+\.md)(?:#([\w-]+))?", file.read_text(errors="replace")):
        if not exists(root / path, anchor):
            yield f"'{path}{'#' if anchor else ''}{anchor}' leads nowhere"


def missing_files(page: Path, paths: list[str]) -> Iterator[str]:
    """Yields an error for each file that a page mentions but that does not exist.

    Paths start at the root, except that Swift files and tests may start at any folder. `*` and NAME are wildcards.
    """
    from_root = rf"(?<![\w/.$-])(?:\./)?((?:{'|'.join(FOLDERS)}|docs)/[\w/.+*-]*[\w*])"
    by_name = r"(?<![\w/.+*-])([\w/+*-]+\.swift|test_[\w*]+\.py)\b"
    for line in code(page.read_text()):
        for name in {*re.findall(from_root, line), *re.findall(by_name, line)}:
            pattern = name.replace("NAME", "*")
            if not any(fnmatchcase(path, pattern) or fnmatchcase(path, f"*/{pattern}") for path in paths):
                yield f"there is no {name}"


def script_flags(root: Path, script: str) -> set[str]:
    """Returns the flags that a script compares its arguments with, plus those of the Python program that it forwards
    them to.
    """
    text = (root / script).read_text()
    accepted = [*re.findall(r"^\s*(-[\w\s|=*-]+)\)", text, re.MULTILINE), *re.findall(r"[=!]= \"?(--[\w-]+)", text)]
    for file in (root / PARSERS[script]).rglob("*.py") if script in PARSERS else ():
        accepted += ["--help", *re.findall(r"(?:add_argument|Group)\(\s*\"(--[\w-]+)", file.read_text())]
    return set(re.findall(r"--[\w-]+", " ".join(accepted)))


def unknown_script_flags(root: Path, page: Path) -> Iterator[str]:
    for words in (words for line in code(page.read_text()) for words in commands(line)):
        for place, word in enumerate(words):
            if word.startswith("./") and (root / word).is_file():
                known = script_flags(root, word[2:])
                yield from (f"{word} has no {flag}" for flag in flags(words[place:]) if flag not in known)


def unlisted_pages(root: Path) -> Iterator[str]:
    """Yields an error for each page that no index lists. A folder may have its own index."""
    listed = {file for index in root.glob("docs/**/README.md") for file, _, _ in links(index)} | {
        root / "docs/README.md"
    }
    return (
        f"{page.relative_to(root)}: no index lists this page"
        for page in sorted(root.glob("docs/**/*.md"))
        if page not in listed
    )


def problems(root: Path) -> Iterator[str]:
    paths = tree(root)
    for page in pages(root):
        found = [*broken_links(page), *missing_files(page, paths), *unknown_script_flags(root, page)]
        yield from (f"{page.relative_to(root)}: {problem}" for problem in dict.fromkeys(found))
    for path in paths:
        if path.startswith(FOLDERS) and path not in EXCLUDED_TESTS and (root / path).is_file():
            yield from (f"{path}: {problem}" for problem in broken_references(root, root / path))
    yield from unlisted_pages(root)


if __name__ == "__main__":
    sys.exit("\n".join(problems(ROOT)) or 0)
