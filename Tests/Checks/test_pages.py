"""Tests that pages.py and commands.py accept a small valid tree and report each injected fault. ./Tests/lint
runs this.
"""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path

import commands
import pages

GOOD = """\
# Guide

See [the steps](#two-steps), `Sources/Base/*.swift`, `Base/Clock.swift` and `--nodes`.

## Two steps

    ./Cluster/up --nodes 3 && sudo -u conclave conclave audit on|off --data-dir D | tail --lines 1
    journalctl -u conclave --follow
    conclave agent --listen none  # not --this
"""
FILES = {
    "docs/README.md": "[guide](guide.md)",
    "Sources/Base/Clock.swift": "// docs/guide.md#two-steps",
    "Cluster/up": 'case "$1" in\n    --nodes | --region) curl --silent ;;\nesac',
}


def command(name: str, *flags: str, **more: object) -> commands.Command:
    return {"commandName": name, "arguments": [{"names": [{"name": flag}]} for flag in flags], **more}


def check(
    text: str = "", files: dict[str, str] | None = None, example: str = "conclave audit on --data-dir D"
) -> list[str]:
    audit = command(
        "audit",
        subcommands=[command("on", "data-dir", discussion=f"Example:\n  {example}"), command("off", "data-dir")],
    )
    agent = command("agent", subcommands=[command("run", "listen")])
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder).resolve()
        for path, content in {**FILES, "docs/guide.md": f"{GOOD}\n{text}\n", **(files or {})}.items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(content)
        return [*pages.problems(root), *commands.problems(root, command("conclave", subcommands=[audit, agent]))]


class PagesTest(unittest.TestCase):
    def test_valid_tree_passes(self) -> None:
        self.assertEqual(check(), [])

    def test_each_fault_in_a_page_is_reported(self) -> None:
        for text, problem in {
            "[a](other.md)": "the link to 'other.md' leads nowhere",
            "```sh\n# three\n```\n[a](#three)": "the link to '#three' leads nowhere",
            '<img src="a.png">': "the link to 'a.png' leads nowhere",
            "`Sources/Kernel`": "there is no Sources/Kernel",
            "`Timer.swift`": "there is no Timer.swift",
            "    ./Cluster/down": "there is no Cluster/down",
            "`./Cluster/up --silent`": "./Cluster/up has no --silent",
            "`conclave adit on`": "there is no command 'conclave adit'",
            "`conclave audit on|of`": "there is no command 'conclave audit of'",
            "    conclave audit on \\\n        --listen none": "'conclave audit on' has no --listen",
            '```\na="$(sudo conclave agent --port=1)"\n```': "'conclave agent' has no --port",
            "    command: [conclave, agent, --port, 1]": "'conclave agent' has no --port",
            "`sudo -u conclave conclave account list`": "there is no command 'conclave account'",
            "`audit off --now`": "'conclave audit off' has no --now",
            "`--node 3`": "no command has --node",
        }.items():
            with self.subTest(text):
                self.assertEqual(check(text), [f"docs/guide.md: {problem}"])

    def test_reference_to_a_missing_heading_is_reported(self) -> None:
        alerts = {"Deploy/alerts.yaml": "runbook: docs/guide.md#one-step"}
        self.assertEqual(check(files=alerts), ["Deploy/alerts.yaml: 'docs/guide.md#one-step' leads nowhere"])

    def test_unlisted_page_is_reported(self) -> None:
        self.assertEqual(check(files={"docs/new.md": ""}), ["docs/new.md: no index lists this page"])

    def test_wrong_example_in_the_help_is_reported(self) -> None:
        self.assertEqual(
            check(example="conclave audit on --dir D"), ["conclave audit on --help: 'conclave audit on' has no --dir"]
        )


if __name__ == "__main__":
    unittest.main()
