"""Prints what `./Tests/run --changed [COMMIT]` adds to the default run: names of capabilities, and test files."""

from __future__ import annotations

import ast
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from modules import read_modules

# The pytest suites that have quick tests.
SUITES = ("Clients", "Console", "Chaos")
# The capabilities and programs whose tests go by another name.
SUBJECTS = {
    "RegionLinks": "replicas",
    "Regions": "replicas",
    "Standby": "replicas",
    "ConsoleFiles": "console",
    "conclave": "kernel",
    "conclave-client": "kernel",
    "conclave-database": "rotation",
}
# The folders of Sources whose modules have tests under their own names.
NAMED_FOLDERS = ("Capabilities", "Programs")
# The folders of Sources whose modules are mostly tested through the capabilities that import them.
LIBRARY_FOLDERS = ("Clients", "Rights", "Storage")


def git(root: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", "-C", root, *arguments], text=True, stderr=subprocess.DEVNULL)


def default_base(root: Path) -> str:
    try:
        return git(root, "merge-base", "HEAD", "@{upstream}").strip()
    except subprocess.CalledProcessError:
        print("This branch has no upstream, so only uncommitted changes count: name a commit.", file=sys.stderr)
        return "HEAD"


def changed_files(root: Path, commit: str) -> list[Path]:
    """Includes uncommitted and untracked files, and both names of a file that has moved."""
    if not (root / ".git").exists():
        sys.exit("--changed needs a git checkout: use --full instead.")
    try:
        names = git(
            root, "diff", "--name-only", "--no-renames", "-z", "--end-of-options", commit or default_base(root), "--"
        )
    except subprocess.CalledProcessError:
        sys.exit(f"git knows no commit '{commit}': try '--changed main', or leave out --changed for a capability.")
    names += git(root, "ls-files", "--others", "--exclude-standard", "-z")
    return [Path(name) for name in names.split("\0") if name]


def subjects_of_sources(root: Path, paths: Iterable[Path]) -> Iterator[str]:
    modules = read_modules(root)
    for folder, name in {path.parts[1:3] for path in paths if path.parts[0] == "Sources" and len(path.parts) > 3}:
        if folder not in NAMED_FOLDERS:
            yield "kernel"
        for other, module in modules.items():
            is_affected = other == name or (folder in LIBRARY_FOLDERS and name in module.imports)
            if is_affected and module.folder in NAMED_FOLDERS:
                yield SUBJECTS.get(other, other.lower())


def imported_names(text: str) -> Iterator[str]:
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            package = f"support.{node.module or ''}".rstrip(".") if node.level else str(node.module)
            yield from (package, *(f"{package}.{alias.name}" for alias in node.names))


def affected_test_files(root: Path, paths: list[Path]) -> Iterator[str]:
    """Yields the test files that have changed, name a changed page, or import a changed helper, also indirectly."""
    texts = {
        file.relative_to(root): file.read_text() for suite in SUITES for file in (root / "Tests" / suite).rglob("*.py")
    }
    imports = {file: set(imported_names(text)) for file, text in texts.items()}
    pages = [str(path) for path in paths if path.suffix == ".md"]
    pages += ["docs/example" for path in paths if path.is_relative_to("docs/example")]
    found = {file for file, text in texts.items() if file in paths or any(page in text for page in pages)}
    affected: set[Path] = set()
    while found:
        affected |= found
        names = {".".join(file.with_suffix("").parts[2:]) for file in found}
        # A test file imports another one without its folder.
        names |= {file.stem for file in found if file.name.startswith("test_")}
        suites = {file.parent for file in found if file.name == "conftest.py"}
        found = {file for file in texts if imports[file] & names}
        found |= {file for file in texts if file.name.startswith("test_") and suites.intersection(file.parents)}
        found -= affected
    yield from (str(file.relative_to("Tests")) for file in affected if file.name.startswith("test_"))


def additions(root: Path, paths: list[Path]) -> set[str]:
    files = set(affected_test_files(root, paths))
    found = {*subjects_of_sources(root, paths), *files}
    # Tests that measure a node's costs need the optimized executable, which "kernel" selects.
    if any("support.costs" in imported_names((root / "Tests" / file).read_text()) for file in files):
        found.add("kernel")
    for path in paths:
        is_in_suite = path.parts[0] == "Tests" and len(path.parts) > 2 and path.parts[1] != "Checks"
        is_test_code = is_in_suite and path.suffix in (".py", ".swift")
        if path.suffix == ".md":
            # It compares all pages with the executable.
            found.add("Clients/manual/test_readme.py")
        elif path.parts[0] == "Deploy":
            found |= {"kernel", "kubernetes"}
        elif path.parts[0] != "Sources" and not is_test_code:
            found.add("kernel")
    return found


if __name__ == "__main__":
    repository = Path(__file__).resolve().parents[2]
    print(*sorted(additions(repository, changed_files(repository, "".join(sys.argv[1:])))))
