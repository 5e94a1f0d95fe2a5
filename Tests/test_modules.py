"""modules.py passes a small tree that is in order, and names each fault that is put into it. ./Tests/lint runs this."""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path

from modules import PAGE, problems

PICTURE = """\
Capabilities  Rotation Audit
              Secrets
Kernel        State
Base          TLS
              Crypto
"""
SOURCES = {
    "Capabilities/Rotation/A.swift": "internal import Secrets",
    "Capabilities/Audit/A.swift": "// import Rotation\n/// No ValueContext here.",
    "Capabilities/Secrets/Values/A.swift": "package import State\nlet value = keyring.decrypt(stored)",
    "Kernel/State/A.swift": "import Crypto\nimport Logging",
    "Base/TLS/A.swift": "import NIOCore",
    "Base/Crypto/A.swift": "",
}


def found(more: dict[str, str], picture: str = PICTURE) -> str:
    with tempfile.TemporaryDirectory() as folder:
        files = {f"Sources/{path}": text for path, text in {**SOURCES, **more}.items()}
        for path, text in {**files, PAGE: f"# Architecture\n\n```text\n{picture}```\n"}.items():
            Path(folder, path).parent.mkdir(parents=True, exist_ok=True)
            Path(folder, path).write_text(text)
        return "\n".join(problems(Path(folder)))


class ModulesTest(unittest.TestCase):
    def test_a_tree_in_order_passes(self) -> None:
        self.assertEqual(found({}), "")

    def test_the_picture_has_each_module_once_and_in_its_folder(self) -> None:
        self.assertIn("lacks KMS", found({"Capabilities/KMS/A.swift": ""}))
        self.assertIn("repeats Crypto", found({}, PICTURE + " Crypto\n"))
        self.assertIn("no Sources/Base/Gone", found({}, PICTURE + " Gone\n"))
        self.assertIn("no Sources/Engine/State", found({}, PICTURE.replace("Kernel", "Engine")))
        self.assertIn("no picture", found({}, ""))

    def test_a_module_imports_only_from_lower_lines(self) -> None:
        for line in ("import Rotation", "@preconcurrency package import Rotation", "internal import struct Rotation.Schedule"):
            self.assertIn("Secrets imports Rotation", found({"Capabilities/Secrets/B.swift": line}))
        self.assertIn("Audit imports Rotation", found({"Capabilities/Audit/B.swift": "import Rotation"}))

    def test_the_kernel_imports_no_capability_wherever_it_is_drawn(self) -> None:
        picture = "Kernel API\n" + PICTURE
        self.assertIn("the kernel imports the capability Audit", found({"Kernel/API/A.swift": "import Audit"}, picture))

    def test_the_state_does_not_reach_nio(self) -> None:
        self.assertIn("State imports NIOPosix", found({"Kernel/State/B.swift": "import NIOPosix"}))
        self.assertIn("State imports TLS imports NIOCore", found({"Kernel/State/B.swift": "import TLS"}))

    def test_the_consensus_core_is_pure(self) -> None:
        for line in ("internal import Glibc", "let now = ContinuousClock.now", "Task { tick() }", "let timeout = Int.random(in: 1...9)"):
            self.assertIn("A.swift:1: the consensus core", found({"Engine/Raft/A.swift": line}))

    def test_values_are_opened_in_one_folder(self) -> None:
        self.assertIn("Secrets/API/A.swift:1: only", found({"Capabilities/Secrets/API/A.swift": "let value = keyring.decrypt(stored)"}))


if __name__ == "__main__":
    unittest.main()
