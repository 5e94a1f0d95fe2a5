"""Finds `aws` commands that would call the real AWS instead of Conclave. commands.py applies this to pages and sources."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

# The AWS CLI's commands that are meant for AWS itself, for an S3 store, or for the CLI's own files.
AWS_OWN = {"s3", "s3api", "configure", "login", "logout"}
# The files that may run `aws` without `conclave with`, if the command has `--endpoint-url`.
PLAIN_AWS = {
    "docs/use/clients.md": "sets up AWS's clients",
    "Deploy/compose/README.md": "serves macOS and Windows, which have no conclave",
    "Deploy/kubernetes/README.md": "serves macOS and Windows, which have no conclave",
    "Deploy/helm/conclave/templates/NOTES.txt": "serves macOS and Windows, which have no conclave",
}
# `aws` and the rest of its command. "aws or ssm" names the reserved prefixes of parameters.
AWS_COMMAND = re.compile(r"(?<![\w./-])(?<!import )aws (?!or ssm)(?P<rest>(?:[a-zA-Z$-].*?)?)(?=$|[|;&]|\baws )")
WITH_PREFIX = re.compile(r"conclave(?:-client)? with (?:--[\w-]*(?:[ =](?!aws |--)\S+)? |[A-Z_]+ |\[[^]]*\] )*$")
# A command that Swift assembles from a list of words.
AWS_WORD_LIST = re.compile(r'\["aws"[^]]*\] \+')


def bare_aws_commands(file: str, lines: Iterable[str]) -> Iterator[str]:
    for line in lines:
        for command in AWS_COMMAND.finditer(line):
            words = re.findall(r"[\w$-]+", command["rest"])
            if WITH_PREFIX.search(line, endpos=command.start()) or AWS_OWN.intersection(words[:1]):
                continue
            shown = " ".join(["aws", *words[:2]])
            if file not in PLAIN_AWS:
                yield f"'{shown}' would call AWS; name a conclave command, or write 'conclave with {shown}'"
            elif "--endpoint-url" not in words:
                yield f"'{shown}' needs --endpoint-url, or an older AWS CLI calls AWS"


def bare_aws_word_lists(source: str) -> Iterator[str]:
    if AWS_WORD_LIST.search(source):
        yield "a list of words that begins with 'aws' would call AWS; use AWSCommand"
