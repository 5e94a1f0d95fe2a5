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
    conclave with --job-token --profile aws aws iam get-user --user-name "$(conclave with aws sts get-caller-identity)"
    aws login && aws s3 ls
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
    with_command = command("with", "profile")
    with_command["arguments"].append({"kind": "flag", "names": [{"name": "job-token"}]})
    program = command("conclave", subcommands=[audit, agent, with_command])
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder).resolve()
        for path, content in {**FILES, "docs/guide.md": f"{GOOD}\n{text}\n", **(files or {})}.items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(content)
        return [*pages.problems(root), *commands.problems(root, program)]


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
            "`conclave with --job-token --region r aws kms list-keys`": "'conclave with' has no --region",
        }.items():
            with self.subTest(text):
                self.assertEqual(check(text), [f"docs/guide.md: {problem}"])

    def test_only_code_that_is_struck_through_may_name_a_removed_flag(self) -> None:
        self.assertEqual(check("Write `--new` for ~~`--old`~~."), ["docs/guide.md: no command has --new"])

    def test_reference_to_a_missing_heading_is_reported(self) -> None:
        alerts = {"Deploy/alerts.yaml": "runbook: docs/guide.md#one-step"}
        self.assertEqual(check(files=alerts), ["Deploy/alerts.yaml: 'docs/guide.md#one-step' leads nowhere"])

    def test_unlisted_page_is_reported(self) -> None:
        self.assertEqual(check(files={"docs/new.md": ""}), ["docs/new.md: no index lists this page"])

    def test_wrong_example_in_the_help_is_reported(self) -> None:
        self.assertEqual(
            check(example="conclave audit on --dir D"), ["conclave audit on --help: 'conclave audit on' has no --dir"]
        )

    def test_bare_aws_command_in_a_page_is_reported(self) -> None:
        for text in (
            "`aws iam`",
            "    aws --endpoint-url URL iam list-users",
            "    aws \\\n        route53 list-hosted-zones",
            "    conclave with aws kms sign --key-id $(aws kms create-key)",
            "    aws login; A=1 aws ssm get-parameter",
        ):
            with self.subTest(text):
                (problem,) = check(text)
                self.assertIn("would call AWS", problem)

    def test_page_for_plain_aws_needs_an_endpoint_in_each_command(self) -> None:
        page = "Deploy/compose/README.md"
        self.assertEqual(check(files={page: "    aws kms list-keys --endpoint-url URL\n"}), [])
        self.assertEqual(
            check(files={page: "    aws kms list-keys && aws iam list-users --endpoint-url URL\n"}),
            [f"{page}: 'aws kms list-keys' needs --endpoint-url, or an older AWS CLI calls AWS"],
        )

    def test_each_fault_in_a_string_is_reported(self) -> None:
        for file, source, problem in (
            ("A.swift", """f("run 'conclave adit on'")""", "there is no command"),
            ("A.swift", '"Fix: conclave audit on " + "--dir \\(f("x")). Then wait"', "has no --dir"),
            ("A.swift", '"""\n  Then:\n  conclave audit \\\n  of\n  """', "there is no command"),
            ("A.swift", 'commandLine("audit on --now")', "has no --now"),
            ("A.swift", """#"use 'aws ssm'"#""", "would call AWS"),
            ("A.swift", '"with aws " + "iam list-\\(kind)s"', "would call AWS"),
            ("A.swift", '"aws \\(service) list"', "would call AWS"),
            ("A.swift", '"aws " + words.joined()', "would call AWS"),
            ("A.swift", '"a \\(isRole ? "b" : "aws iam create-user")"', "would call AWS"),
            ("A.swift", '(["aws", "kms"] + words).joined()', "would call AWS"),
            ("a.js", "const quote = /['`]/g;\nh(`aws ssm ${f({ a })} get`);", "would call AWS"),
            ("a.js", "h('code', 'conclave agent --port 1');", "has no --port"),
        ):
            with self.subTest(source):
                (found,) = check(files={f"Sources/{file}": source})
                self.assertIn(problem, found)

    def test_prose_comments_and_safe_commands_in_sources_pass(self) -> None:
        source = """
            // Like "aws iam create-user".
            let a = "conclave cannot read it; run 'aws login' or 'conclave audit on', and add --force"
            let b = "conclave with --profile \\(name) aws iam get-user --user-name x" + ["aws", "ssm"].joined()
            let c = "https://example.org/aws iam, and arn:aws:iam"
        """
        self.assertEqual(check(files={"Sources/A.swift": source}), [])


if __name__ == "__main__":
    unittest.main()
