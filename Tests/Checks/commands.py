"""Checks the `conclave` commands and flags in all pages, in the program's own help, and in the strings of its Swift and
JavaScript, against what the executable accepts. Also forbids a bare `aws` command, which would call the real AWS.

usage: commands.py EXECUTABLE     Tests/Clients/manual/test_readme.py runs this
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from bare_aws import bare_aws_commands, bare_aws_word_lists
from literals import VALUE, literals
from pages import script_flags
from printed import ROOT, code, commands, flags, pages

Command = dict[str, Any]

# Flags of other programs that a page mentions without their command.
FOREIGN = {
    "--force-overwrite-replica-secret",
    "--log-raw",
    "--no-rotate-immediately",
    "--events",
    "--whole-coverage",
    "--signature-digest-algorithm",
}
# The default subcommand of each command, which the help dump omits.
DEFAULTS = {"agent": "run", "pods": "show"}
# The words after which `conclave` is the program: `sudo -u conclave conclave`, `kubectl exec POD -- conclave`.
LAUNCHERS = {"conclave", "--"}
# ArgumentParser accepts these without listing them.
BUILT_IN = {"--generate-completion-script", "--experimental-dump-help"}

# A command in a message ends with its quotes, its clause or its line.
MESSAGE_COMMAND = re.compile(r"(?<=['`“])(conclave [^'`”]*)|(?<![^\s(])(conclave [a-z].*?)(?=[.,:;]\s|\.?$)")


def subcommands(command: Command) -> dict[str, Command]:
    return {
        name: one for one in command.get("subcommands", []) for name in (one["commandName"], *one.get("aliases", []))
    }


def descendants(command: Command, path: str) -> Iterator[tuple[str, Command]]:
    yield path, command
    for one in command.get("subcommands", []):
        yield from descendants(one, f"{path} {one['commandName']}")


def accepted_flags(command: Command) -> set[str]:
    own = {f"--{name['name']}" for argument in command.get("arguments", []) for name in argument.get("names", [])}
    default = subcommands(command).get(DEFAULTS.get(command["commandName"], ""))
    return own | BUILT_IN | (accepted_flags(default) if default else set())


def words_before_program(command: Command, words: list[str]) -> list[str]:
    """Returns the options of `conclave with` and their values. The remaining words belong to its program."""
    arguments = command.get("arguments", [])
    switches = {f"--{name['name']}" for one in arguments if one.get("kind") == "flag" for name in one["names"]}
    count = 0
    while count < len(words) and words[count].startswith("--"):
        count += 1 if words[count] in switches or "=" in words[count] else 2
    return words[:count]


def mistakes(command: Command, path: str, words: list[str]) -> Iterator[str]:
    """Yields the errors in `words`, which follow the command `path`. A word like `on|off` names two subcommands."""
    children = subcommands(command)
    if path == "conclave with":
        words = words_before_program(command, words)
    if children and words and re.fullmatch(r"[a-z][a-z|-]*", words[0]):
        for name in words[0].split("|"):
            if name in children:
                yield from mistakes(children[name], f"{path} {name}", words[1:])
            else:
                yield f"there is no command '{path} {name}'"
    elif not (children and words and not words[0].startswith("-")):  # Skips a placeholder for a subcommand.
        # Advice appends the connection's options to its last word.
        named = [flag.removesuffix(VALUE) if flag.strip("-") != VALUE else flag for flag in flags(words)]
        yield from (f"'{path}' has no {flag}" for flag in named if flag not in accepted_flags(command))


def line_mistakes(program: Command, line: str) -> Iterator[str]:
    """Yields the errors in one line of shell.

    `conclave` is also the name of a user, a service and a namespace, so in mid-command it counts as the program only if
    a subcommand follows or one of `LAUNCHERS` precedes it.
    """
    groups = subcommands(program)
    for words in commands(line):
        words = [word.strip("[],") for word in words]
        for place, word in enumerate(words[:-1]):
            if re.fullmatch(r"(.*[/=])?conclave", word) and (
                words[place + 1] in groups or (word == "conclave" and (place == 0 or words[place - 1] in LAUNCHERS))
            ):
                yield from mistakes(program, "conclave", words[place + 1 :])
                break
        else:
            # Prose may omit the program's name, as in `rotation check`.
            if len(words) > 1 and words[0] in groups and words[1] in subcommands(groups[words[0]]):
                yield from mistakes(program, "conclave", words)


def page_mistakes(program: Command, text: str, known: set[str]) -> Iterator[str]:
    """Yields the errors in a page. A flag without a command must be in `known`, or appear in some command on the same
    page. Code that is ~~struck through~~ is not checked, since the changelog names removed commands that way.
    """
    lines = list(code(re.sub(r"~~`[^`\n]+`~~", "", text)))
    shown = {flag for line in lines if not line.startswith("--") for flag in re.findall(r"--[\w-]+", line)}
    for line in lines:
        yield from line_mistakes(program, line)
        if line.startswith("--"):
            yield from (f"no command has {flag}" for flag in flags(line.split()) if flag not in known | shown)


def help_mistakes(program: Command, command: Command) -> Iterator[str]:
    """Yields the errors in a command's help. Examples stand on their own lines; commands within a sentence
    are quoted.
    """
    for part in (command, *command.get("arguments", [])):
        for line in re.sub(r"\\\n\s*", "", f"{part.get('abstract', '')}\n{part.get('discussion', '')}").splitlines():
            is_example = line.startswith((" ", "conclave "))
            for example in [line] if is_example else re.findall(r"['`](conclave [^'`]+)", line):
                yield from line_mistakes(program, example)


def message_mistakes(program: Command, line: str) -> Iterator[str]:
    """Yields the errors in one line of a string.

    Prose says "conclave cannot ...", so an unquoted command needs a known first word or a flag. A line with a flag may
    also be a command whose program's name is added elsewhere.
    """
    for quoted, unquoted in MESSAGE_COMMAND.findall(line) or ([(line, "")] if " --" in line else []):
        if quoted or " --" in unquoted or unquoted.split()[1] in subcommands(program):
            yield from line_mistakes(program, quoted or unquoted)


def source_mistakes(program: Command, file: str, source: str) -> Iterator[str]:
    strings = literals(source, Path(file).suffix)
    lines = [line.lstrip() for text in strings for line in re.sub(r"\\\n\s*", "", text).splitlines()]
    for line in lines:
        yield from message_mistakes(program, line)
    yield from bare_aws_commands(file, lines)
    yield from bare_aws_word_lists(source)


def file_mistakes(root: Path, program: Command, known: set[str]) -> Iterator[tuple[str, Iterable[str]]]:
    """Yields the path and the errors of each page, chart's notes and source file."""
    for page in (*pages(root), *root.glob("Deploy/helm/*/templates/NOTES.txt")):
        file, text = str(page.relative_to(root)), page.read_text()
        yield file, [*page_mistakes(program, text, known), *bare_aws_commands(file, code(text))]
    for source in sorted((*root.glob("Sources/**/*.swift"), *root.glob("Sources/**/*.js"))):
        file = str(source.relative_to(root))
        yield file, source_mistakes(program, file, source.read_text())


def problems(root: Path, program: Command) -> Iterator[str]:
    known = FOREIGN.union(*(accepted_flags(command) for _, command in descendants(program, "conclave")))
    for script in (*root.glob("Cluster/*"), *root.glob("Tests/*"), *root.glob("Benchmarks/*"), *root.glob("Deploy/*")):
        if script.is_file() and not script.suffix:
            known |= script_flags(root, str(script.relative_to(root)))
    for file, found in file_mistakes(root, program, known):
        yield from (f"{file}: {problem}" for problem in dict.fromkeys(found))
    for path, command in descendants(program, "conclave"):
        yield from (f"{path} --help: {problem}" for problem in help_mistakes(program, command))


if __name__ == "__main__":
    dump = subprocess.run([sys.argv[1], "--experimental-dump-help"], stdout=subprocess.PIPE, check=True).stdout
    sys.exit("\n".join(problems(ROOT, json.loads(dump)["command"])) or 0)
