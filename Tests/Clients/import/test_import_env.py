"""`conclave import env` stores a variable's correct value or refuses the variable. Real `.env` parsers define what is
correct.
"""

from __future__ import annotations

import base64
import random
import re
import textwrap
from pathlib import Path

import pytest

from support.env_import import TABLE, ImportResult, import_env_files, random_file, write_env_files
from support.env_readers import READERS, Variables
from support.marks import LONG
from support.node import Node

pytestmark = pytest.mark.about("import")

DIALECTS = ["shell", "python-dotenv", "node", pytest.param("compose", marks=pytest.mark.real)]


# Values of A that each dialect must store rather than refuse.
REQUIRED: dict[str, Variables] = {
    "shell": {
        r"A=pa\$word": "pa$word", r"A=a\ b\&c": "a b&c", "export A=1 B=2": "1", "B=pw\nA=$B": "pw", r"A='it'\''s'": "it's", r'A="b\nc"': r"b\nc",
        r"A=$'b\tc\303\274'": "b\tcü", 'declare -x A="b"': "b", "A=1; export A": "1", "A=1\nA=2": "2", "A=b\\\nC=d": "bC=d", "A=#fff": "#fff",
        "set -a\nB=$(c 'd)')\nA=b\nA+=c\nset +a": "bc", "B=1\nexport B=2 A=$B": "1", "B=c d\nA=b": "b",
    },
    "python-dotenv": {
        "A=`b`": "`b`", r"A=pa\$word": r"pa\$word", r'A="b\tc"': "b\tc", r"A='it\'s'": "it's", "B=b\nA=${B}/c": "b/c", "B=pw\nA=$B": "$B",
        "B=b\nA='${B}'": "b", "A=b;C=d": "b;C=d", "A=1\nA=2": "2", "A=$(b)": "$(b)",
    },
    "node": {
        "A=`b`": "b", 'A=`{\n"k": "v"\n}`': '{\n"k": "v"\n}', "A=b#c": "b", r'A="b\tc"': r"b\tc", "A=${OUTSIDE}": "${OUTSIDE}", "A=1\nA=2": "2",
        "export A=1 B=2": "1 B=2",
    },
    "compose": {
        "A=$$2y$$05$$abc": "$2y$05$abc", "B=pw\nA=$B": "pw", 'B=b\nA="${B:-c}"': "b", r'A="b\$c"': "b$c", "A: b": "b", "A=b\t#c": "b\t#c",
        r"A='it\'s'": "it's",
    },
}  # fmt: skip


def differences(texts: list[str], results: list[ImportResult], theirs: list[Variables]) -> list[tuple]:
    """Returns stored values that differ from the reference parser's, and files from which a variable was dropped
    without a refusal.
    """
    wrong: list[tuple] = []
    for text, result, true in zip(texts, results, theirs):
        wrong += [
            (text, name, value, true.get(name)) for name, value in result.stored.items() if value != true.get(name)
        ]
        if not result.refused and result.stored.keys() != true.keys():
            wrong.append((text, result.stored, true))
    return wrong


def agreed_values(files: list[Path]) -> list[Variables]:
    readings = zip(*(READERS[dialect](files) for dialect in ("shell", "python-dotenv", "node")))
    return [
        {name: value for name, value in one.items() if value and two.get(name) == three.get(name) == value}
        for one, two, three in readings
    ]


@LONG
def test_without_a_dialect_lines_are_read_as_documented_or_refused(node: Node, tmp_path: Path) -> None:
    results = import_env_files(node, write_env_files(tmp_path, list(TABLE)), force=False)
    assert {text: result.stored.get("A") for text, result in zip(TABLE, results)} == {
        **TABLE,
        # Its variable B is refused, which stops the file.
        "B=c\\\\\nA=b": None,
    }
    assert all(result.status for result in results if "A" not in result.stored)


def test_table_matches_the_values_that_all_parsers_agree_on(tmp_path: Path) -> None:
    common = {
        text: variables["A"]
        for text, variables in zip(TABLE, agreed_values(write_env_files(tmp_path, list(TABLE))))
        if "A" in variables
    }
    # Two exceptions: the manual says that the first is refused, and the second is a mistake however parsers read it.
    assert len(common) > 15 and [text for text, value in common.items() if TABLE[text] != value] == [
        "A=1\nA=2",
        "A=“b”",
    ]


@pytest.mark.parametrize("dialect", DIALECTS)
@LONG
def test_with_a_dialect_lines_match_that_parser_or_are_refused(node: Node, tmp_path: Path, dialect: str) -> None:
    texts = list({**TABLE, **REQUIRED[dialect]})
    # The import reads CRLF as LF, which some of these parsers do not.
    theirs = READERS[dialect](write_env_files(tmp_path, [text.replace("\r\n", "\n") for text in texts]))
    results = import_env_files(node, write_env_files(tmp_path, texts), dialect)
    assert differences(texts, results, theirs) == []
    assert {
        text: result.stored.get("A") for text, result in zip(texts, results) if text in REQUIRED[dialect]
    } == REQUIRED[dialect]


@LONG
@pytest.mark.parametrize("dialect", [None, *DIALECTS])
def test_random_files_match_the_reference_parsers(node: Node, tmp_path: Path, dialect: str | None) -> None:
    rng = random.Random(1)
    texts = [random_file(rng) for _ in range(10)]
    files = write_env_files(tmp_path, texts)
    theirs = READERS[dialect](files) if dialect else agreed_values(files)
    results = import_env_files(node, files, dialect)
    assert sum(len(result.stored) for result in results) > 5 * len(texts)
    if dialect:
        assert differences(texts, results, theirs) == []
    else:
        assert [
            (text, name)
            for text, result, true in zip(texts, results, theirs)
            for name in true
            if result.stored.get(name) != true[name]
        ] == []


@pytest.mark.parametrize("dialect", [None, "shell", "python-dotenv", "node", "compose", "sops"])
def test_multiline_value_is_not_truncated_or_parsed_as_names(node: Node, tmp_path: Path, dialect: str | None) -> None:
    rng = random.Random(2)
    wrapped = [
        textwrap.fill(base64.b64encode(rng.randbytes(count)).decode(), width)
        for count, width in [(49, 64), (50, 64), (71, 76), (160, 76)]
    ]
    values = [
        *wrapped, "QUJDREVGR0hJSktM\nTU5PUFFSU1RVVg==", "QUJDREVGR0hJSktM\nTU5PUFFSU1RVVlc=", "\nTU5PUFFSU1RVVg==", "QUJDREVGR0hJSktM\n_w==",
        '{\n"s3c": "v"\n}',
        "{\n  s3c=v\n\n  s3c2=w\n}", "[\n1,\n2\n]", ("-----BEGIN KEY-----\nProc-Type: "
"4\n\ns3cret=\ns3c2=v\n-----END KEY-----"),
        "one\ntwo, three\ns3c=v\nfour, five",
    ]  # fmt: skip
    if dialect is None:
        values += [
            '`{\n"s3c": "v"\n}`',
            "one\\\ns3c=v",
            "'it's\ns3c=v'",
            "$(cat <<EOF\ns3c=v\nEOF\n)",
            "\nB<<EOF\ns3c=v\nEOF",
        ]
    if dialect != "shell":
        # A shell reads three quotation marks as an empty string followed by a quoted one.
        values.append('"""\ns3c=v\n"""')
    text = "\n\n".join(f"Y{number}=y\nA{number}={value}" for number, value in enumerate(values))
    [result] = import_env_files(node, write_env_files(tmp_path, [text + "\n\nZ=z"]), dialect)
    assert result.stored == {"Z": "z", **{f"Y{number}": "y" for number in range(len(values))}}
    assert [name for name in result.refused if not name.startswith("line ")] == [
        f"A{number}" for number in range(len(values))
    ]
    assert not [
        line for value in values for line in value.split("\n") if len(line) > 4 and line.rstrip("=") in result.printed
    ]


@pytest.mark.parametrize("dialect", ["shell", "sops"])
def test_multiline_value_with_crlf_is_not_parsed_as_names(node: Node, tmp_path: Path, dialect: str) -> None:
    for result in import_env_files(
        node, write_env_files(tmp_path, ["A=QUJDREVGR0hJSktM\r\nc2VjZw==\r", "A={\r\nc2VjZw=v\r\n}\r"]), dialect
    ):
        assert "A" in result.refused and "c2VjZw" not in result.printed


@pytest.mark.parametrize("dialect", [None, "shell"])
def test_single_line_command_does_not_start_a_here_document(node: Node, tmp_path: Path, dialect: str | None) -> None:
    commands = ["$(base64 -d <<< eHl6)", "$((1<<4))", "$(echo '<<b')"]
    for result in import_env_files(
        node, write_env_files(tmp_path, [f"B=old\nA={command}\nB=new\nC=1" for command in commands]), dialect
    ):
        assert result.stored == ({"B": "new", "C": "1"} if dialect else {"C": "1"}) and "A" in result.refused


@pytest.mark.parametrize("dialect", [None, "shell", "python-dotenv", "node", "compose", "sops"])
def test_variable_reassigned_in_skipped_lines_is_refused(node: Node, tmp_path: Path, dialect: str | None) -> None:
    lines = [
        "B=new",
        "  export B=new",
        *{"shell": ["C=1 B+=new"], "node": ["B = new"], "compose": ["B: new"]}.get(dialect or "", []),
    ]
    for result in import_env_files(
        node, write_env_files(tmp_path, [f"B=old\nA=pw{{\n{line}\ns3c=v\n}}\nZ=z" for line in lines]), dialect
    ):
        assert (
            result.stored == {"Z": "z"} and list(result.refused) == ["B", "A"] and "up to line 5" in result.refused["A"]
        )


def test_shell_code_that_may_set_variables_blocks_all_variables(node: Node, tmp_path: Path) -> None:
    codes = [
        "if true; then\nA=2\nelse\nA=3\nfi",
        "unset A",
        ". ./other.env",
        "true && A=2",
        "cat <<EOF\ns3c=v\nEOF",
        "B=$(c\ns3c=v)",
        "B='c",
    ]
    for result in import_env_files(node, write_env_files(tmp_path, [f"A=1\n{code}\nZ=z" for code in codes]), "shell"):
        assert (
            not result.stored
            and "line 2 may change it" in result.refused["A"]
            and "is not read" in result.refused["line 2"]
        )
        assert "s3c" not in result.printed


def test_a_reference_that_would_stay_text_is_in_doubt(node: Node, tmp_path: Path) -> None:
    doubted = {
        'B=b\nA="x $B"': ["A"], "B=${X}\nA=$B": ["A"], "B=b\nA=$B\nC=$A": ["A", "C"], "A=$B\nB=b\nA=$B": ["A"],
        "B=b\nA='$B'": [], "A=$B\nB=b": [], "A=$A": [], "B=b\nA=$Bc$OUTSIDE": [], "B=b\nA=c # $B": [], "B=b\nA=$B${B}": [],
    }  # fmt: skip
    results = import_env_files(node, write_env_files(tmp_path, list(doubted)), force=False)
    assert [re.findall(r"(\w+) \(line \d\)", result.printed) for result in results] == list(doubted.values())


@LONG
@pytest.mark.parametrize("dialect", [None, "python-dotenv", "node", "compose"])
def test_unclosed_quote_is_refused_and_the_skipped_lines_are_reported(
    node: Node, tmp_path: Path, dialect: str | None
) -> None:
    text = 'A=1\nB="oops\nC=3\nD="4"\nE=5'
    texts = [text, text.replace('"', "'"), text.replace("\n", "\r\n"), text.replace("1\nB=", "'1'\nno name=")]
    if dialect is None:
        texts += [f'A=1\nB="oops\nC={value}\nD=4"\nE=5' for value in ("${A}", r"\t")]
    *results, one_line = import_env_files(node, write_env_files(tmp_path, [*texts, 'A="b\nc"\nB="b"c']), dialect)
    for result in results:
        [reason] = result.refused.values()
        assert result.stored == {"A": "1", "E": "5"} and "--dialect" not in reason and "oops" not in result.printed
        assert reason.endswith("Lines 2 to 4 were not read: a closing quotation mark may be missing in line 2")
    assert one_line.stored == {"A": "b\nc"} and one_line.refused["B"].endswith("give --dialect shell")


def test_shell_value_between_stray_quotes_is_refused_with_its_line_range(node: Node, tmp_path: Path) -> None:
    [result] = import_env_files(node, write_env_files(tmp_path, ["A=1\nB=it's\nC=3\nD=that's all\nE=5"]), "shell")
    assert result.stored == {"A": "1", "E": "5"} and "Lines 2 to 4 were not read" in result.refused["B"]


def test_uncertain_variable_is_refused_with_the_line_that_caused_it(node: Node, tmp_path: Path) -> None:
    texts = ["A=1\n\nSPACED = hello\nB=2\ntwo words\n\nAPOS=it's\nZ=z", "A=1\nAPOS=it's\nZ='(z)'", 'A="b\nc"\nunset A']
    mixed, shifted, code = import_env_files(node, write_env_files(tmp_path, texts), "shell")
    assert "line 7 may change it: that line may lack a closing quotation mark" in mixed.refused["A"]
    assert "because lines 3 and 5 cannot be read" in mixed.refused["line 4"]
    assert "line 2 may change it: that line may lack a closing quotation mark" in shifted.refused["A"]
    assert "line 3 may change it: that line is shell code" in code.refused["A"]
    [closed] = import_env_files(node, write_env_files(tmp_path, ["A=1\n\ntwo words\nB=b'"]))
    assert "because line 3 cannot be read" in closed.refused["line 4"]


def test_nested_references_cannot_exhaust_memory(node: Node, tmp_path: Path) -> None:
    [result] = import_env_files(
        node, write_env_files(tmp_path, ["A=0123456789\n" + "A=${A}${A}\n" * 100 + "Z=z"]), "compose"
    )
    assert result.stored == {"Z": "z"} and list(result.refused) == ["A"]


def test_sops_dialect_treats_quotes_and_hash_signs_literally(node: Node, tmp_path: Path) -> None:
    [result] = import_env_files(
        node, write_env_files(tmp_path, ['#comment\nA=pa ss #1\nB="q"\nC=two\\nlines\nD= ${B} \\t \nprod/e=f']), "sops"
    )
    assert result.stored == {"A": "pa ss #1", "B": '"q"', "C": "two\nlines", "D": " ${B} \\t ", "prod/e": "f"}


@LONG
@pytest.mark.parametrize("dialect", [None, "shell", "python-dotenv", "node", "compose", "sops"])
def test_byte_order_marks_utf16_and_crlf_are_handled(node: Node, tmp_path: Path, dialect: str | None) -> None:
    text = "A=ü\n# c\nB=b\n"
    forms = [text.encode(form) for form in ("utf-8-sig", "utf-16")] + [f"\ufeff{text}".encode("utf-16-be")]
    forms += ["A=ü\n".encode("utf-8-sig") + "B=b".encode("utf-8-sig"), text.replace("\n", "\r\n").encode()]
    files = write_env_files(tmp_path, [""] * len(forms))
    for file, form in zip(files, forms):
        file.write_bytes(form)
    results = import_env_files(node, files, dialect)
    assert all(result.stored == {"A": "ü", "B": "b"} for result in results)
