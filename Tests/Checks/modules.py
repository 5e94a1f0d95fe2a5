"""Checks the source modules against the picture (the module diagram) in docs/develop/architecture.md.

The picture is the first `text` block of that page. Each line has a folder of Sources/ followed by its modules; an
indented line continues the folder above. A module may import only modules on lower lines.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

PAGE = "docs/develop/architecture.md"
# These modules must not depend on NIO, so that they compile in parallel with it.
WITHOUT_NIO = ("Encodings", "Crypto", "Keyring", "AuditRecords", "State")
# The keyring functions that encrypt or decrypt a secret's value, and the only folders that may call them.
VALUE_CALL = re.compile(r"\bValueContext\b|[kK]ey(ring|s)\.(encrypt|decrypt|rewrap)\(")
VALUE_FOLDERS = (
    "Sources/Storage/Keyring",
    "Sources/Capabilities/ParameterStore/Values",
    "Sources/Capabilities/Secrets/Values",
)
# The only test targets that may import the executable, since a change to any module rebuilds them.
EXECUTABLE_TESTS = ("ConclaveTests", "FuzzTests")
# Constructs that would give the consensus core its own clock, I/O, thread or randomness.
IMPURE = re.compile(
    r"\bimport |\b(Continuous|Suspending)Clock\b|\bTask\b|\basync\b|\.(random|shuffle)\w*\(|SystemRandom"
)
# Any mention of the switches for planted mistakes, which the quick build contains.
FAULT_SWITCH = re.compile(r"\bplantedFault\b|\bPlanted\w*Fault\b|[fF]aultInjector\b")
# The modules outside the engine that contain planted mistakes.
REGION_MODULES = ("Replicas", "RegionLinks", "Standby")
# The uses that cannot set a switch: declaring it, reading it, and passing on an injector without a fault.
HARMLESS_FAULT_USE = re.compile(
    r"(enum|struct) \w+|(let|var) \w+: \w+\??$|isPlanted\(_ fault: \w+\)|plantedFault == |[fF]aultInjector\.isPlanted"
    r"|init\(_ fault: \w+\? = nil\)|faultInjector: RequestFaultInjector = RequestFaultInjector\(\)"
    r"|faultInjector(:| =) faultInjector"
)

# Also matches `@testable import A`, `package import A` and `import struct A.B`.
IMPORT = re.compile(
    r"^[ \t]*(?:@\S+ +)*(?:\w+ +)?import +(?:(?:class|enum|func|let|protocol|struct|typealias|var) +)?(\w+)",
    re.MULTILINE,
)


@dataclass
class Position:
    """A module's position in the picture. Line 0 is the top line."""

    folder: str
    line: int


@dataclass
class Module:
    folder: str
    #: Each imported module, with one file that imports it.
    imports: dict[str, Path]


def read_diagram(page: str) -> Iterator[tuple[str, Position]]:
    block = re.search(r"^```text\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    folder = ""
    for number, line in enumerate(block[1].splitlines() if block else []):
        names = line.split()
        if line[:1].strip():
            folder = names.pop(0)
        yield from ((name, Position(folder, number)) for name in names)


def read_modules(root: Path) -> dict[str, Module]:
    modules = {}
    for path in sorted(path for path in root.glob("Sources/*/*") if path.is_dir()):
        imports = {
            name: file.relative_to(root)
            for file in sorted(path.rglob("*.swift"))
            for name in IMPORT.findall(file.read_text())
        }
        modules[path.name] = Module(path.parent.name, imports)
    return modules


def diagram_mismatches(modules: dict[str, Module], picture: list[tuple[str, Position]]) -> Iterator[str]:
    for name, place in picture:
        if name not in modules or modules[name].folder != place.folder:
            yield f"{PAGE}: the picture has {name}, but there is no Sources/{place.folder}/{name}"
    drawn = [name for name, _ in picture]
    for name in modules:
        if drawn.count(name) != 1:
            yield f"{PAGE}: the picture {'repeats' if name in drawn else 'lacks'} {name}"


def upward_imports(modules: dict[str, Module], places: dict[str, Position]) -> Iterator[str]:
    for name, module in modules.items():
        for other, file in module.imports.items():
            if other in modules and (module.folder, modules[other].folder) == ("Kernel", "Capabilities"):
                yield f"{file}: the kernel imports the capability {other}"
            elif name in places and other in places and places[other].line <= places[name].line:
                yield f"{file}: {name} imports {other}, which {PAGE} does not draw below it"


def import_chain_to_nio(modules: dict[str, Module], start: str) -> list[str]:
    """Returns the shortest chain of imports from a module to a NIO module, or an empty list if there is none."""
    chains = [[start]]
    seen = {start}
    while chains:
        chain = chains.pop(0)
        if chain[-1].lstrip("_C").startswith("NIO"):
            return chain
        further = sorted(modules[chain[-1]].imports.keys() - seen) if chain[-1] in modules else []
        chains += [[*chain, name] for name in further]
        seen.update(further)
    return []


def stray_value_calls(root: Path) -> Iterator[str]:
    for file in sorted(root.glob("Sources/**/*.swift")):
        path = file.relative_to(root)
        if not any(path.is_relative_to(folder) for folder in VALUE_FOLDERS):
            for number, line in enumerate(file.read_text().splitlines(), 1):
                if not line.lstrip().startswith("//") and VALUE_CALL.search(line):
                    yield f"{path}:{number}: only {VALUE_FOLDERS[-1]} may encrypt or open a secret's value"


def purity_violations(root: Path) -> Iterator[str]:
    for file in sorted(root.glob("Sources/Engine/Raft/**/*.swift")):
        for number, line in enumerate(file.read_text().splitlines(), 1):
            if IMPURE.search(line.partition("//")[0]):
                yield (
                    f"{file.relative_to(root)}:{number}: the consensus core must have no "
                    "import, clock, task or randomness"
                )


def reachable_fault_switches(root: Path, modules: dict[str, Module]) -> Iterator[str]:
    """Only Sources/Proof may plant a mistake, and no shipped module may import from there."""
    for name, module in modules.items():
        if module.folder == "Proof":
            continue
        for other, file in module.imports.items():
            if other in modules and modules[other].folder == "Proof":
                yield f"{file}: {name} ships, so it must not import {other}"
        for file in sorted((root / "Sources" / module.folder / name).rglob("*.swift")):
            for number, line in enumerate(file.read_text().splitlines(), 1):
                code = HARMLESS_FAULT_USE.sub("", line) if module.folder == "Engine" or name in REGION_MODULES else line
                if FAULT_SWITCH.search(code) and not line.lstrip().startswith("//"):
                    yield f"{file.relative_to(root)}:{number}: only Sources/Proof and tests may plant a mistake"


def stray_store_queries(root: Path) -> Iterator[str]:
    """A capability may add to StateStore only the properties that return its query types."""
    for file in sorted([*root.glob("Sources/Capabilities/**/*.swift"), *root.glob("Sources/Programs/**/*.swift")]):
        for body in re.findall(r"(?s)\bextension StateStore\b.*?\{(.*?)\n\}", file.read_text()):
            if re.sub(r"//.*|(package )?var \w+: (\w+) \{\s*\2\(store: self\)\s*\}", "", body).strip():
                yield f"{file.relative_to(root)}: move the queries from StateStore to a type of the capability"


def stray_executable_imports(root: Path) -> Iterator[str]:
    for file in sorted(root.glob("Tests/*/*/**/*.swift")):
        path = file.relative_to(root)
        if path.parts[2] not in EXECUTABLE_TESTS and "conclave" in IMPORT.findall(file.read_text()):
            yield f"{path}: only {' and '.join(EXECUTABLE_TESTS)} may import conclave"


def problems(root: Path) -> Iterator[str]:
    modules = read_modules(root)
    picture = list(read_diagram((root / PAGE).read_text()))
    if picture:
        yield from diagram_mismatches(modules, picture)
    else:
        yield f"{PAGE}: there is no picture of the modules in a `text` block"
    yield from upward_imports(modules, dict(picture))
    for name in WITHOUT_NIO:
        if chain := import_chain_to_nio(modules, name):
            yield f"{name} must not depend on NIO: {' imports '.join(chain)}"
    yield from stray_value_calls(root)
    yield from stray_store_queries(root)
    yield from purity_violations(root)
    yield from reachable_fault_switches(root, modules)
    yield from stray_executable_imports(root)


if __name__ == "__main__":
    sys.exit("\n".join(problems(Path(__file__).resolve().parents[2])) or None)
