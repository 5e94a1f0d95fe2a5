"""Generates one man page per command from the executable's own help.

usage: manual.py EXECUTABLE DIRECTORY DATE
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any


def escape(text: str) -> str:
    """Escapes text so that roff prints it literally. Roff treats a line that starts with a dot or a quote as
    a request.
    """
    escaped = (
        text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("^", "\\(ha").replace("~", "\\(ti")
    )
    return "\n".join("\\&" + line if line.startswith(".") else line for line in escaped.splitlines())


def syntax(argument: dict[str, Any]) -> str:
    """Formats an argument as it is typed on the command line."""
    value = f"\\fI{escape(argument['valueName'])}\\fR"
    if argument["kind"] == "positional":
        return value
    names = [("--" if name["kind"] == "long" else "-") + name["name"] for name in argument["names"]]
    bold = ", ".join(f"\\fB{escape(name)}\\fR" for name in names)
    return f"{bold} {value}" if argument["kind"] == "option" else bold


def help_text(argument: dict[str, Any]) -> str:
    notes = ["Repeatable."] if argument["isRepeating"] and "Repeatable" not in argument.get("abstract", "") else []
    notes += [f"(default: {argument['defaultValue']})"] if "defaultValue" in argument else []
    return " ".join([argument.get("abstract", ""), *notes])


def entry(head: str, text: str) -> str:
    return f".TP\n{head}\n{escape(text)}"


def subcommands(command: dict[str, Any]) -> list[dict[str, Any]]:
    return [one for one in command.get("subcommands", []) if one["shouldDisplay"] and one["commandName"] != "help"]


def page(command: dict[str, Any], parents: list[str], date: str, version: str, intents: list[dict[str, Any]]) -> str:
    words = [*parents, command["commandName"]]
    name = "-".join(words)
    arguments = [argument for argument in command.get("arguments", []) if argument["shouldDisplay"]]
    children = subcommands(command)
    usage = [syntax(argument) if not argument["isOptional"] else f"[{syntax(argument)}]" for argument in arguments]
    lines = [
        f'.TH {escape(name.upper())} 1 {date} "conclave {version}"',
        ".SH NAME",
        f"{escape(name)} \\- {escape(command.get('abstract', '').rstrip('.'))}",
        ".SH SYNOPSIS",
        f".B {escape(' '.join(words))}",
        *usage,
        *(["\\fICOMMAND\\fR ..."] if children else []),
    ]
    description, _, example = command.get("discussion", "").partition("Example:\n")
    if description:
        lines += [".SH DESCRIPTION", escape(description.rstrip())]
    if arguments:
        lines += [".SH OPTIONS", *(entry(syntax(argument), help_text(argument)) for argument in arguments)]
    if children:
        lines += [
            ".SH COMMANDS",
            *(
                entry(f".BR {escape(name + '-' + child['commandName'])} (1)", child.get("abstract", ""))
                for child in children
            ),
        ]
    for intent in intents:
        if any(choice["command"].split() == words[1:] for choice in intent["choices"]):
            lines.append(f".SH TO {escape(intent['task'].upper())}")
            lines += [entry(f".B conclave {escape(one['command'])}", one["purpose"]) for one in intent["choices"]]
    if example:
        lines += [".SH EXAMPLE", escape(example.strip())]
    if parents:
        lines += [".SH SEE ALSO", f".BR {escape('-'.join(parents))} (1)"]
    return "\n".join(lines) + "\n"


def pages(
    command: dict[str, Any], parents: list[str], date: str, version: str, intents: list[dict[str, Any]]
) -> Iterator[tuple[str, str]]:
    words = [*parents, command["commandName"]]
    yield "-".join(words) + ".1", page(command, parents, date, version, intents)
    for child in subcommands(command):
        yield from pages(child, words, date, version, intents)


def main(executable: str, directory: str, date: str) -> None:
    def output_of(option: str) -> str:
        return subprocess.run([executable, option], check=True, capture_output=True, text=True).stdout

    described = json.loads(output_of("--experimental-dump-help"))
    intents = json.loads(output_of("dump-reference"))["intents"]
    for name, text in pages(described["command"], [], date, output_of("--version").strip(), intents):
        (Path(directory) / name).write_text(text)


if __name__ == "__main__":
    main(*sys.argv[1:])
