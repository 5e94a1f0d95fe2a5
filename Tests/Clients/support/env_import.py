"""Sample `.env` files, and helpers that import them with `conclave import env`."""

from __future__ import annotations

import json
import random
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from support.env_readers import OUTSIDE, Variables
from support.node import Node, new_name
from support.operator import conclave

# Maps a file's content to the value of A without a dialect, or to None if A is refused.
TABLE: dict[str, str | None] = {
    # All parsers agree on these.
    "A=b": "b", "export A=b": "b", "  A=b  ": "b", "A=b # c": "b", "A='b # c' # d": "b # c", 'A="b c"': "b c", "A=p=q==": "p=q==", "A==": "=",
    "A=ü€": "ü€", "A='b\nc=d'": "b\nc=d", "A=\"it's\"": "it's", "A='\"b\"'": '"b"', r'A="b\d\0"': r"b\d\0", "A={b": "{b", "A=b~c$": "b~c$",
    "# B=c\n\nA=b\nA='b'": "b", "A=0123456789abcdefXY\nEMPTY=\nNO_KEY=": "0123456789abcdefXY", r"A='b\'": "b\\",
    "A=0123456789abcdef\nKEY=": "0123456789abcdef", "B=c\\\\\nA=b": "b",
    # The manual specifies how these are read.
    "B=pw\nA='$B'": "$B", "A=$$2y$$05$$abc": "$$2y$$05$$abc", "A=$OUTSIDE": "$OUTSIDE", r'A="b\nc"': "b\nc", r'A="b\"c"': 'b"c', "A=b#c": "b#c",
    "A=#fff": "#fff", "A='${B}$(c)'": "${B}$(c)", r"A='b\\c\n'": r"b\\c\n", "A=b\r\n": "b", "A='b\r\nc'\r\n": "b\nc", "B=c\rA=b\r": "b",
    'A={"k": "v\\n"}': '{"k": "v\\n"}', 'A=["it\'s"] # "c"': '["it\'s"]',
    # No shell can read these.
    "A=b c": "b c", "A = b": "b", "A=it's": "it's", "A=b`c": "b`c", "A=https://h/?b=1&c=2": "https://h/?b=1&c=2", "A=b(c": "b(c",
    # The parsers disagree on these.
    "B=pw\nA=$B": None, "A=b@$DB_HOST/c": None,
    "A=`b`": None, 'A="`b`"': None, "export A=1 B=2": None, "A=1 B=2": None, "A=1; export A": None, "A=b;C=d": None, "export A=b c": None,
    r"A=pa\$word": None, r"A=a\ b\&c": None, r"A=b\nc": None, 'A=b"c"': None, r"A='it'\''s'": None, r"A='it\'s'": None, r"A=$'b\tc\303\274'": None,
    r'A="b\tc"': None, r'A="b\\c"': None, r'A="b\$c"': None, 'A="b\\\nc"': None, "A=b\\\nC=d": None, 'A="b"#c': None, "A='b' c": None,
    "A=~/b": None, "A=(b c)": None, "A=b\u00a0": None, "A=1\nA=2": None, "A= # c": None, "A: b": None, "declare -x A=\"b\"": None,
    "B=b\nA=${B}/c": None, 'B=b\nA="${B:-c}"': None, "A=${OUTSIDE}": None, "A=${OUTSIDE:-b}": None, "A=$(b)": None, 'A="b': None, "A=“b”": None,
    'A=["b #c"]': None, 'A=b"c #d"': None, "A=b'c #d'": None, r'A=["b\"] #c"]': None, "A=# put yours here": None, "A=#": None, "A=#\tb": None,
}  # fmt: skip

# Maps a value to `refused`, `doubted` or `stored`. FileReaderTests checks the import with the same file.
PLACEHOLDERS: dict[str, str] = {
    value: verdict
    for line in Path(__file__).with_name("placeholders.txt").read_text().splitlines()[1:]
    for verdict, _, value in [line.partition(" ")]
}


@dataclass
class ImportResult:
    status: int
    stored: Variables
    refused: dict[str, str]
    printed: str


def write_env_files(folder: Path, texts: list[str]) -> list[Path]:
    files = [folder / f"{number}.env" for number in range(len(texts))]
    for file, text in zip(files, texts):
        file.write_bytes(text.encode() + b"\n")
    return files


def import_env_files(
    node: Node, files: list[Path], dialect: str | None = None, *, force: bool = True
) -> list[ImportResult]:
    """With `force`, a refused line stops no other, and a doubtful value is stored."""
    client = node.client()
    environment = {**node.client_environment(), **OUTSIDE}

    def one(file: Path) -> ImportResult:
        prefix = new_name() + "/"
        done = conclave(
            "import",
            "env",
            file,
            "--prefix",
            prefix,
            "--format",
            "json",
            *(["--dialect", dialect] if dialect else []),
            *(["--force"] if force else []),
            **environment,
        )
        assert done.stdout or not force, done.stderr
        result = ImportResult(done.returncode, {}, {}, done.stdout.replace(prefix, "") + done.stderr)
        for secret in json.loads(done.stdout)["secrets"] if done.stdout else []:
            name = secret["name"].removeprefix(prefix)
            if secret["result"] == "created":
                result.stored[name] = client.get_secret_value(SecretId=secret["name"])["SecretString"]
                client.delete_secret(SecretId=secret["name"], ForceDeleteWithoutRecovery=True)
            else:
                result.refused[name] = secret["reason"]
        assert result.status == bool(result.refused or "nothing was stored" in done.stderr), done.stderr
        return result

    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(one, files))


def random_file(chance: random.Random) -> str:
    """Quotes are balanced and no line has a shell operator; otherwise most parsers would reject most files."""
    bare = [
        *"abc019=:/#~{}[]*,.-@%ü",
        "$",
        "$$",
        "$V0",
        "${V0}",
        "${V1:-d}",
        "$OUTSIDE",
        r"\n",
        r"\\",
        r"\$",
        r"\ ",
        r"\t",
        r"\#",
    ]
    quoted = [*bare, " ", " #", ";", "&", "\n", "\t"]

    def some(pieces: list[str]) -> str:
        return "".join(chance.choices(pieces, k=chance.randint(1, 4)))

    def line(number: int) -> str:
        value = chance.choice([some(bare), some(bare), f"'{some(quoted)}'", '"' + some([*quoted, "'", r"\""]) + '"'])
        return (
            chance.choice(["", "", "export "])
            + f"V{number}={value}"
            + chance.choice(["", "", "", " ", " # c", "\n", "\n# c"])
        )

    return "\n".join(["V0=first", *map(line, range(1, 12))])
