"""Tests that modules.py accepts a small valid tree and reports each injected fault. ./Tests/lint runs this."""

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


def check(more: dict[str, str], picture: str = PICTURE, tests: dict[str, str] | None = None) -> str:
    with tempfile.TemporaryDirectory() as folder:
        files = {f"Sources/{path}": text for path, text in {**SOURCES, **more}.items()}
        files |= {f"Tests/{path}": text for path, text in (tests or {}).items()}
        for path, text in {**files, PAGE: f"# Architecture\n\n```text\n{picture}```\n"}.items():
            Path(folder, path).parent.mkdir(parents=True, exist_ok=True)
            Path(folder, path).write_text(text)
        return "\n".join(problems(Path(folder)))


class ModulesTest(unittest.TestCase):
    def test_valid_tree_passes(self) -> None:
        self.assertEqual(check({}), "")

    def test_picture_lists_each_module_once_in_its_folder(self) -> None:
        self.assertIn("lacks KMS", check({"Capabilities/KMS/A.swift": ""}))
        self.assertIn("repeats Crypto", check({}, PICTURE + " Crypto\n"))
        self.assertIn("no Sources/Base/Gone", check({}, PICTURE + " Gone\n"))
        self.assertIn("no Sources/Engine/State", check({}, PICTURE.replace("Kernel", "Engine")))
        self.assertIn("no picture", check({}, ""))

    def test_a_module_imports_only_from_lower_lines(self) -> None:
        for line in (
            "import Rotation",
            "@preconcurrency package import Rotation",
            "internal import struct Rotation.Schedule",
        ):
            self.assertIn("Secrets imports Rotation", check({"Capabilities/Secrets/B.swift": line}))
        self.assertIn("Audit imports Rotation", check({"Capabilities/Audit/B.swift": "import Rotation"}))

    def test_the_kernel_imports_no_capability_wherever_it_is_drawn(self) -> None:
        picture = "Kernel API\n" + PICTURE
        self.assertIn("the kernel imports the capability Audit", check({"Kernel/API/A.swift": "import Audit"}, picture))

    def test_state_does_not_depend_on_nio(self) -> None:
        self.assertIn("State imports NIOPosix", check({"Kernel/State/B.swift": "import NIOPosix"}))
        self.assertIn("State imports TLS imports NIOCore", check({"Kernel/State/B.swift": "import TLS"}))

    def test_the_consensus_core_is_pure(self) -> None:
        for line in (
            "internal import Glibc",
            "let now = ContinuousClock.now",
            "Task { tick() }",
            "let timeout = Int.random(in: 1...9)",
        ):
            self.assertIn("A.swift:1: the consensus core", check({"Engine/Raft/A.swift": line}))

    def test_no_shipped_code_can_plant_a_mistake(self) -> None:
        for line in (
            "core.plantedFault = .init(rawValue: text)",
            "package var plantedFault: PlantedFault? = .forgetVote",
            "let fault = PlantedLogFault(rawValue: text)",
            "PendingReads(faultInjector: .init(.wokenOnce))",
        ):
            for module in ("Engine/Raft", "Kernel/State"):
                self.assertIn("B.swift:1: only Sources/Proof", check({f"{module}/B.swift": line}))
            self.assertNotIn("plant", check({"Proof/Simulation/B.swift": line}))
        sources = {"Proof/Simulation/A.swift": "", "Kernel/State/B.swift": "import Simulation"}
        self.assertIn("State ships, so it must not import Simulation", check(sources))

    def test_values_are_decrypted_only_in_allowed_folders(self) -> None:
        self.assertIn(
            "Secrets/API/A.swift:1: only",
            check({"Capabilities/Secrets/API/A.swift": "let value = keyring.decrypt(stored)"}),
        )

    def test_a_capability_adds_only_accessors_to_the_store(self) -> None:
        start = "extension StateStore {\n    package var secrets: Queries { Queries(store: self) }\n"
        self.assertNotIn("move the queries", check({"Capabilities/Secrets/B.swift": start + "}"}))
        self.assertIn("move the queries", check({"Capabilities/Secrets/B.swift": start + "    func list() {}\n}"}))

    def test_only_tests_of_the_whole_program_import_the_executable(self) -> None:
        line = "@testable import conclave"
        for path in ("Support/StateSupport/A.swift", "Kernel/StateTests/Store/A.swift"):
            self.assertIn(f"Tests/{path}: only ConclaveTests and FuzzTests", check({}, tests={path: line}))
        allowed = {
            "Programs/ConclaveTests/A.swift": line,
            "Proof/FuzzTests/A.swift": line,
            "Proof/ConclaveCheckTests/A.swift": "@testable import conclave_check",
        }
        self.assertEqual(check({}, tests=allowed), "")


if __name__ == "__main__":
    unittest.main()
