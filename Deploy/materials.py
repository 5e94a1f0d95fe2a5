"""Writes the bill of materials (CycloneDX) and the licences of the components in the executable.

usage: materials.py VERSION SWIFT_VERSION DIRECTORY
"""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]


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


def bill_of_materials(version: str, swift: str) -> dict[str, Any]:
    (zlib,) = re.findall(r'#define ZLIB_VERSION "(.+)"', Path("/usr/include/zlib.h").read_text())
    zstd = ".".join(
        re.findall(r"#define ZSTD_VERSION_(?:MAJOR|MINOR|RELEASE) +(\d+)", Path("/usr/include/zstd.h").read_text())
    )
    pcre2 = ".".join(re.findall(r"#define PCRE2_(?:MAJOR|MINOR) +(\d+)", Path("/usr/include/pcre2.h").read_text()))
    (yaml,) = re.findall(r"Version: (.+)", next(Path("/usr/lib").glob("*/pkgconfig/yaml-0.1.pc")).read_text())
    runtime = [
        {**component("libyaml", yaml, "MIT", ""), "purl": f"pkg:generic/libyaml@{yaml}"},
        {**component("pcre2", pcre2, "BSD-3-Clause WITH PCRE2-exception", ""), "purl": f"pkg:generic/pcre2@{pcre2}"},
        {**component("zlib", zlib, "Zlib", ""), "purl": f"pkg:generic/zlib@{zlib}"},
        {**component("zstd", zstd, "BSD-3-Clause", ""), "purl": f"pkg:generic/zstd@{zstd}"},
        component("swift", swift, "Apache-2.0 WITH Swift-exception", "github.com/swiftlang/swift"),
    ]
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {
            "component": {
                "type": "application",
                "name": "conclave",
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


def licences() -> str:
    """Returns Conclave's licence, followed by the licences and notices of the packages."""
    texts = [f"Conclave\n\n{(ROOT / 'LICENSE').read_text()}"]
    for name in read_licences():
        checkout = ROOT / ".build" / "checkouts" / name.split("/")[1]
        texts += [
            f"{name}: {file.name}\n\n{file.read_text()}"
            for kind in ("LICENSE*", "NOTICE*")
            for file in checkout.glob(kind)
        ]
    texts.append(f"libyaml\n\n{Path('/usr/share/doc/libyaml-dev/copyright').read_text()}")
    texts.append(f"PCRE2\n\n{Path('/usr/share/doc/libpcre2-dev/copyright').read_text()}")
    texts.append(f"zstd\n\n{Path('/usr/share/doc/libzstd-dev/copyright').read_text()}")
    return f"\n{'-' * 80}\n".join(texts)


def main(version: str, swift: str, directory: str) -> None:
    if differing := ", ".join(sorted(read_licences().keys() ^ read_versions().keys())):
        sys.exit(f"Deploy/packages.txt and the packages that the program was built with differ: {differing}")
    (Path(directory) / "conclave.cdx.json").write_text(json.dumps(bill_of_materials(version, swift), indent=1) + "\n")
    (Path(directory) / "LICENSES").write_text(licences())


if __name__ == "__main__":
    main(*sys.argv[1:])
