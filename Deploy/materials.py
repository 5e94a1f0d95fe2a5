"""Writes the bill of materials (CycloneDX) and the licences of the components in an executable.

usage: materials.py PROGRAM VERSION SWIFT_VERSION DIRECTORY
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[1]


class Library(NamedTuple):
    name: str
    #: The Debian package that has its static archive.
    package: str
    licence: str


YAML = Library("libyaml", "libyaml-dev", "MIT")
COMPRESSION = [Library("zlib", "zlib1g-dev", "Zlib"), Library("zstd", "libzstd-dev", "BSD-3-Clause")]
# True from Debian 13 on.
OPENSSL_COMPRESSES = any("-lzstd" in file.read_text() for file in Path("/usr/lib").glob("*/pkgconfig/libcrypto.pc"))
# The C libraries that each program links statically.
LIBRARIES = {
    "conclave": [
        YAML,
        Library("lmdb", "liblmdb-dev", "OLDAP-2.8"),
        Library("pcre2", "libpcre2-dev", "BSD-3-Clause WITH PCRE2-exception"),
        *COMPRESSION,
    ],
    "conclave-client": [
        YAML,
        Library("glibc", "libc6-dev", "LGPL-2.1-or-later"),
        Library("libstdc++", "libstdc++6", "GPL-3.0-or-later WITH GCC-exception-3.1"),
        Library("openssl", "libssl-dev", "Apache-2.0"),
        *(COMPRESSION if OPENSSL_COMPRESSES else []),
    ],
}
COMMON_LICENCES = {"conclave": [], "conclave-client": ["LGPL-2.1", "GPL-3"]}


def read_licences() -> dict[str, str]:
    """Returns each package's licence, as listed in packages.txt."""
    return dict(
        line.split(maxsplit=1)
        for line in (ROOT / "Deploy" / "packages.txt").read_text().splitlines()
        if not line.startswith("#")
    )


def read_versions() -> dict[str, str]:
    """The version of each package that the program was built with."""
    pins = json.loads((ROOT / "Package.resolved").read_text())["pins"]
    return {
        pin["location"].removeprefix("https://github.com/").removesuffix(".git"): pin["state"]["version"]
        for pin in pins
    }


def component(name: str, version: str, licence: str, url: str) -> dict[str, Any]:
    return {
        "type": "library",
        "name": name,
        "version": version,
        "licenses": [{"expression": licence}],
        "purl": f"pkg:swift/{url}@{version}",
    }


def library_component(library: Library) -> dict[str, Any]:
    """Describes a library by the upstream version of the Debian package that is installed."""
    query = ["dpkg-query", "--show", "--showformat=${source:Upstream-Version}", library.package]
    version = re.split(r"[+~]|\.dfsg", subprocess.check_output(query, text=True))[0]
    purl = f"pkg:generic/{quote(library.name)}@{version}"
    return {**component(library.name, version, library.licence, ""), "purl": purl}


def bill_of_materials(program: str, version: str, swift: str) -> dict[str, Any]:
    runtime = [
        *map(library_component, LIBRARIES[program]),
        component("swift", swift, "Apache-2.0 WITH Swift-exception", "github.com/swiftlang/swift"),
    ]
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {
            "component": {
                "type": "application",
                "name": program,
                "version": version,
                "licenses": [{"expression": "Apache-2.0"}],
            }
        },
        "components": [
            component(name, read_versions()[name], licence, f"github.com/{name}")
            for name, licence in read_licences().items()
        ]
        + runtime,
    }


def licences(program: str) -> str:
    """Returns Conclave's licence, followed by the licences and notices of the packages."""
    texts = [f"Conclave\n\n{(ROOT / 'LICENSE').read_text()}"]
    for name in read_licences():
        checkout = ROOT / ".build/optimized/checkouts" / name.split("/")[1]
        if not checkout.is_dir():
            sys.exit(f"{checkout} is missing, and with it a licence: remove .build/optimized, and build again.")
        texts += [
            f"{name}: {file.name}\n\n{file.read_text()}"
            for kind in ("LICENSE*", "NOTICE*")
            for file in checkout.glob(kind)
        ]
    texts += [
        f"{library.name}\n\n{Path('/usr/share/doc', library.package, 'copyright').read_text()}"
        for library in LIBRARIES[program]
    ]
    # Debian's copyright files only refer to these texts, which other systems do not have.
    texts += [Path("/usr/share/common-licenses", name).read_text() for name in COMMON_LICENCES[program]]
    return f"\n{'-' * 80}\n".join(texts)


def main(program: str, version: str, swift: str, directory: str) -> None:
    if differing := ", ".join(sorted(read_licences().keys() ^ read_versions().keys())):
        sys.exit(f"Deploy/packages.txt and the packages that the program was built with differ: {differing}")
    materials = bill_of_materials(program, version, swift)
    (Path(directory) / f"{program}.cdx.json").write_text(json.dumps(materials, indent=1) + "\n")
    (Path(directory) / "LICENSES").write_text(licences(program))


if __name__ == "__main__":
    main(*sys.argv[1:])
