"""`conclave secret get`, `set`, `edit`, `list`, `history`, `rollback`, `delete` and `restore`."""

from __future__ import annotations

import base64
import fcntl
import json
import os
import pty
import re
import select
import subprocess
import termios
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.network import free_ports
from support.keys import user
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import MARKER, executable, new_name, new_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("everyday", "secretsmanager")

TIME_PATTERN = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ"


class SecretCLI:
    def __init__(self, environment):
        self.environment = environment

    def with_variables(self, **variables):
        return SecretCLI(self.environment | variables)

    def as_identity(self, somebody):
        return self.with_variables(
            AWS_ACCESS_KEY_ID=somebody.credentials["AccessKeyId"],
            AWS_SECRET_ACCESS_KEY=somebody.credentials["SecretAccessKey"],
        )

    def attempt(self, *words, typed=b""):
        done = subprocess.run(
            [executable(), "secret", *map(str, words)],
            env=self.environment,
            input=typed,
            capture_output=True,
            timeout=60,
        )
        assert MARKER.encode() not in done.stderr, "a value is in an error"
        return done

    def __call__(self, *words, typed=b""):
        done = self.attempt(*words, typed=typed)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def json(self, *words, typed=b""):
        return json.loads(self(*words, "--format", "json", typed=typed))

    def refusal(self, *words, typed=b"", status=1):
        done = self.attempt(*words, typed=typed)
        assert (done.returncode, done.stdout) == (status, b""), done.stderr
        return done.stderr.decode()

    @contextmanager
    def on_terminal(self, *words, stdin=None):
        session = TerminalSession(self.environment, words, stdin)
        try:
            yield session
        finally:
            session.close()


class TerminalSession:
    """A `conclave secret` command that runs on a pseudo-terminal."""

    def __init__(self, environment, words, stdin=None):
        self.keyboard, self.device = pty.openpty()
        streams = {"stdin": stdin or self.device, "stdout": self.device, "stderr": self.device}
        # With another standard input, the command finds the keyboard through its controlling terminal.
        take_terminal = (lambda: fcntl.ioctl(2, termios.TIOCSCTTY, 0)) if stdin else None
        self.process = subprocess.Popen(
            [executable(), "secret", *words],
            env=environment,
            start_new_session=True,
            preexec_fn=take_terminal,
            **streams,
        )
        self.seen = b""

    def screen(self):
        while select.select([self.keyboard], [], [], 0)[0]:
            self.seen += os.read(self.keyboard, 4096)
        return self.seen

    def answer(self, question, keys):
        wait_for(lambda: question in self.screen(), 30, "the question")
        os.write(self.keyboard, keys)

    def end(self):
        status = self.process.wait(30)
        assert termios.tcgetattr(self.device)[3] & termios.ECHO, "the terminal was left without its echo"
        return status

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.keyboard)
        os.close(self.device)


@pytest.fixture
def cli(node):
    return SecretCLI(node.client_environment())


def current_value(sm, name):
    return sm.get_secret_value(SecretId=name)["SecretString"]


def labels(sm, name):
    return [
        version.get("VersionStages", [])
        for version in sm.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
    ]


# -- get and set


def test_set_creates_and_updates_and_get_returns_the_same_bytes(cli, sm, name, tmp_path):
    text = new_value("\n\x1b[2J\0é\r\n").encode()
    made = cli.json("set", name, typed=text)
    assert made["created"] and current_value(sm, name).encode() == text == cli("get", name)

    binary = bytes(range(256)) * 256
    (tmp_path / "value").write_bytes(binary)
    assert not cli.json("set", made["arn"], "--file", tmp_path / "value")["created"]
    assert sm.get_secret_value(SecretId=name)["SecretBinary"] == binary == cli("get", name)
    assert base64.b64decode(cli.json("get", name)["value_base64"]) == binary
    assert cli("get", name, "--label", "AWSPREVIOUS") == text
    expected = {"name": name, "arn": made["arn"], "version_id": made["version_id"], "value": text.decode()}
    assert cli.json("get", name, "--version-id", made["version_id"]) == expected

    cli("set", name, "--binary", typed=b"text")
    assert sm.get_secret_value(SecretId=name)["SecretBinary"] == b"text"


def test_json_member_can_be_read_but_not_set(cli, sm, name, value):
    sm.create_secret(Name=name, SecretString=json.dumps({"password": value + '"\\', "port": 5432}))
    assert cli("get", f"{name}#password").decode() == value + '"\\'
    assert cli("get", f"{name}#port") == b"5432"
    assert "no member 'user'" in cli.refusal("get", f"{name}#user")
    error = cli.refusal("set", f"{name}#port", typed=b"1", status=64)
    assert (
        "secret edit" in error
        and "\nUsage: conclave secret set " in error
        and "See 'conclave secret set --help'" in error
    )
    assert "See 'conclave secret --help'" in cli.refusal("gte", name, status=64)
    sm.put_secret_value(SecretId=name, SecretString=value)
    assert "not JSON" in cli.refusal("get", f"{name}#password")


def test_a_generated_value_is_not_printed(cli, sm, name):
    printed = cli("set", name, "--generate").decode()
    assert re.fullmatch("[A-Za-z0-9]{32}", current_value(sm, name)) and current_value(sm, name) not in printed
    cli("set", name, "--generate", "--length", 100)
    assert len(current_value(sm, name)) == 100


def test_a_line_break_from_echo_is_stored_with_a_warning(cli, sm, name, value, tmp_path):
    assert b"line break" in cli.attempt("set", name, typed=value.encode() + b"\n").stderr
    assert current_value(sm, name) == value + "\n"
    (tmp_path / "value").write_bytes(value.encode() + b"\r\n")
    warning = cli.attempt("set", name, "--file", tmp_path / "value").stderr.decode()
    assert (
        warning == f"The file '{tmp_path}/value' ends with a line break, which is stored too.\n"
        and current_value(sm, name) == value + "\r\n"
    )


def test_rejected_set_creates_nothing(cli, sm, name, value, tmp_path):
    for argument in (value, f"--value={value}"):
        assert "never an argument" in cli.refusal("set", name, argument, status=64)
    assert "empty" in cli.refusal("set", name)
    assert "65536 bytes" in cli.refusal("set", name, "--file", "/dev/zero")
    assert "No such file" in cli.refusal("set", name, "--file", tmp_path / "missing")
    assert "either" in cli.refusal("set", name, "--generate", "--file", "x", status=64)
    assert "invalid name" in cli.refusal("set", name + "!", typed=b"x")
    assert "ResourceNotFoundException" in cli.refusal("get", name)


def test_set_needs_only_the_create_or_put_permission(node, cli, sm, name):
    creator, writer = (
        cli.as_identity(user(node, f"secretsmanager:{action}")) for action in ("CreateSecret", "PutSecretValue")
    )
    assert "secretsmanager:CreateSecret" in writer.refusal("set", name, typed=b"0")
    creator("set", name, typed=b"1")
    assert "secretsmanager:PutSecretValue" in creator.refusal("set", name, typed=b"2")
    writer("set", name, typed=b"3")
    assert current_value(sm, name) == "3"


def test_prompt_hides_the_value_and_accepts_a_long_line(cli, sm, name):
    value = new_value("x" * 5000)
    with cli.on_terminal("set", name) as session:
        session.answer(b"(hidden)", b"slip\x15" + value.encode() + "é\x7f\r".encode())
        assert session.end() == 0 and MARKER.encode() not in session.screen()
    assert current_value(sm, name) == value


@pytest.mark.parametrize(
    "keys, reason", [(b"half\x03", b"cancelled"), (b"one\rtwo\r", b"one line"), (b"a\x1b[Db\r", b"arrow")]
)
def test_prompt_rejects_cancellation_multiple_lines_and_arrow_keys(cli, sm, secret, value, keys, reason):
    with cli.on_terminal("set", secret["Name"]) as session:
        session.answer(b"(hidden)", keys)
        assert session.end() == 1 and reason in session.screen()
    assert current_value(sm, secret["Name"]) == value


@LONG
@pytest.mark.parametrize("is_piped", [False, True])
def test_name_equals_value_is_confirmed_on_a_terminal(cli, sm, name, tmp_path, is_piped):
    argument = f"{name}=sk_live_1"
    (tmp_path / "value").write_text("x")
    for answer, status in [(b"\n", 64), (b"y\n", 0)]:
        assert cli.json("list", name)["secrets"] == []
        with (
            open(tmp_path / "value") as file,
            cli.on_terminal("set", argument, stdin=file if is_piped else None) as session,
        ):
            session.answer(b"Use this name? [y/N]", answer)
            if status == 0 and not is_piped:
                session.answer(b"(hidden)", b"x\r")
            assert session.end() == status
            session.answer(b"never an argument" if status else b"Created", b"")
            assert b"sk_live" not in session.screen()
    assert current_value(sm, argument) == "x"


def test_name_equals_value_gives_a_warning_in_a_script_and_is_never_echoed(node, cli, sm, name):
    argument = f"{name}=sk_live_1"
    done = cli.attempt("set", argument, typed=b"x")
    assert done.returncode == 0 and b"looks like NAME=VALUE" in done.stderr and current_value(sm, argument) == "x"
    denial = cli.as_identity(user(node)).refusal("set", argument, "--generate")
    invalid = cli.refusal("set", f"{argument}#!", "--generate", status=64)
    assert "AccessDeniedException" in denial and "never an argument" in invalid
    assert "sk_live" not in (done.stdout + done.stderr).decode() + denial + invalid


@LONG
@pytest.mark.parametrize(
    "typed, warning",
    [
        (b"\xef\xbb\xbfpw", "byte order mark"),
        (b"pw\r", "carriage return"),
        (b"pw\n\n", "ends with a line break"),
        (b"\npw", "begins with a line break"),
        (b"pw ", "a space"),
        ("p\u200bw".encode(), "invisible"),
        ('{"a":"p\u00a0w"}'.encode(), "invisible"),
        ('{"a":"1"}'.encode("utf-16"), "UTF-16"),
        ("pw".encode("utf-16-le"), "UTF-16"),
        ("pä".encode("latin-1"), "not UTF-8"),
        (b'{"a":"1",}', "comma before the closing bracket"),
        (b"{a:1}", "looks like JSON"),
        (b'{"a":"1"}\r\n', None),
        (b"{SSHA}abc", None),
        (b"[section]\r\na = \xc3\xa4\r\n", None),
    ],
)
def test_set_stores_the_exact_bytes_and_warns_of_hidden_damage(cli, name, typed, warning):
    warnings = cli.attempt("set", name, typed=typed).stderr.decode().splitlines()
    assert [warning in line for line in warnings] == ([True] if warning else [])
    assert cli("get", name) == typed


def test_version_option_is_a_usage_error_that_names_the_right_one(cli):
    for words, advice in [
        ("get db --version=2", "--version-id"),
        ("get --version 2 db", "--version-id"),
        ("get --version", "--version-id"),
        ("--version get db", "--version-id"),
        ("rollback db --version 1", "--to"),
        ("set db --version", "'conclave --version'"),
        ("list --tree --version", "'conclave --version'"),
    ]:
        assert advice in cli.refusal(*words.split(), status=64)
    for words in ([], ["serve"], ["secret"]):
        assert re.fullmatch(rb"\d+\.\d+\.\d+\S*\n", subprocess.check_output([executable(), *words, "--version"]))


def test_get_escapes_control_characters_on_a_terminal(cli, sm, name):
    sm.create_secret(Name=name, SecretString="a\x1b[2J")
    with cli.on_terminal("get", name) as session:
        assert session.end() == 0
        wait_for(lambda: session.screen() == b"a\\u001b[2J\r\n", 10, "the escaped value")


def test_a_mistyped_name_gets_a_suggestion(cli, secret):
    assert f"Did you mean '{secret['Name']}'?" in cli.refusal("get", secret["Name"][:-1])


def test_fails_over_to_the_next_endpoint(node, cli, secret, value):
    down = f"https://127.0.0.1:{free_ports(1)[0]}"
    both = f"{down},{node.endpoint}"
    assert cli("get", secret["Name"], "--endpoint-url", both).decode() == value
    assert cli.with_variables(AWS_ENDPOINT_URL=down, CONCLAVE_ENDPOINTS=both)("get", secret["Name"]).decode() == value
    # CONCLAVE_ENDPOINTS is ignored if it does not include AWS_ENDPOINT_URL, or if --endpoint-url is given.
    assert f"no answer from {down}" in cli.with_variables(
        AWS_ENDPOINT_URL=down, CONCLAVE_ENDPOINTS=node.endpoint
    ).refusal("get", secret["Name"])
    assert f"no answer from {down}" in cli.with_variables(CONCLAVE_ENDPOINTS=both).refusal(
        "get", secret["Name"], "--endpoint-url", down
    )


# -- edit


def with_editor(cli, tmp_path, script):
    """Returns a CLI whose editor runs `script`, after writing the path of the edited file to `tmp_path/file`."""
    (tmp_path / "editor").write_text(f'echo "$1" > {tmp_path}/file\n{script}\n')
    # XDG_RUNTIME_DIR points to a directory on disk, which the command must skip in favor of one in memory.
    return cli.with_variables(EDITOR=f"sh {tmp_path}/editor", XDG_RUNTIME_DIR=str(tmp_path))


def is_edit_directory_removed(tmp_path):
    return not Path((tmp_path / "file").read_text().strip()).parent.exists()


def test_edit_uses_a_private_file_in_memory(cli, sm, name, tmp_path):
    sm.create_secret(Name=name, SecretString='{"user": "old"}')
    script = (
        f'echo $(stat -f -c %T "$1") $(stat -c %a "$1" "${{1%/*}}") > '
        f'{tmp_path}/facts; sed -i s/old/new/ "$1"; echo >> "$1"'
    )
    outcome = with_editor(cli, tmp_path, script).json("edit", name)
    assert (tmp_path / "facts").read_text() == "tmpfs 600 700\n" and is_edit_directory_removed(tmp_path)
    stored = sm.get_secret_value(SecretId=name)
    assert (stored["SecretString"], stored["VersionId"]) == ('{"user": "new"}', outcome["version_id"])
    assert not with_editor(cli, tmp_path, 'echo >> "$1"').json("edit", name)["changed"]
    assert labels(sm, name) == [["AWSPREVIOUS"], ["AWSCURRENT"]]


@pytest.mark.parametrize(
    "script, reason",
    [
        ('echo {} > "$1"; exit 3', "status 3"),
        (': > "$1"', "empty"),
        ('echo , >> "$1"', "no longer JSON"),
        (r'printf "\377" > "$1"', "not UTF-8"),
    ],
)
def test_failed_or_invalid_edit_is_not_stored(cli, sm, name, value, tmp_path, script, reason):
    sm.create_secret(Name=name, SecretString=json.dumps({"password": value}))
    assert reason in with_editor(cli, tmp_path, script).refusal("edit", name)
    assert labels(sm, name) == [["AWSCURRENT"]] and is_edit_directory_removed(tmp_path)


def test_edit_does_not_overwrite_a_concurrent_change(cli, sm, secret, tmp_path):
    script = f'printf theirs | "{executable()}" secret set {secret["Name"]} >/dev/null; echo mine > "$1"'
    assert "changed while you edited" in with_editor(cli, tmp_path, script).refusal("edit", secret["Name"])
    assert current_value(sm, secret["Name"]) == "theirs" and len(labels(sm, secret["Name"])) == 2


def test_edit_after_a_conflict_shows_both_values_until_they_are_merged(cli, sm, name, tmp_path):
    sm.create_secret(Name=name, SecretString="old")
    script = f"""echo >> {tmp_path}/runs
        case $(wc -l < {tmp_path}/runs) in
        1) printf theirs | "{executable()}" secret set {name}; echo mine > "$1";;
        2) cp "$1" {tmp_path}/shown;;
        3) echo merged > "$1";;
        esac"""
    with with_editor(cli, tmp_path, script).on_terminal("edit", name) as session:
        session.answer(b"with both values?", b"\n")
        session.answer(b"mark the conflict are still there. Edit it again?", b"\n")
        assert session.end() == 0
    assert (tmp_path / "shown").read_text() == "<<<<<<< your edit\nmine\n=======\ntheirs\n>>>>>>> the current value\n"
    assert current_value(sm, name) == "merged" and cli("get", name, "--label", "AWSPREVIOUS") == b"theirs"


@LONG
def test_edit_keeps_the_text_after_a_failed_write(cli, sm, name, tmp_path):
    sm.create_secret(Name=name, SecretString="old")
    script = f'grep -q mine "$1" || {{ "{executable()}" secret delete {name}; echo "mine " > "$1"; }}'
    with with_editor(cli, tmp_path, script).on_terminal("edit", name) as session:
        session.answer(b"Your text is kept. Edit it again?", b"")
        sm.restore_secret(SecretId=name)
        session.answer(b"Edit it again?", b"\n")
        session.answer(b"ends with a space", b"")
        assert session.end() == 0
    assert current_value(sm, name) == "mine "


def test_only_one_of_several_concurrent_edits_wins(cli, sm, secret, tmp_path):
    os.mkfifo(tmp_path / "gate")
    # Each editor opens the FIFO, signals that it is ready, and exits when the test closes the FIFO.
    commands = with_editor(
        cli, tmp_path, f'exec < {tmp_path}/gate; echo $MINE > "$1"; touch {tmp_path}/ready.$MINE; cat'
    )
    with open(os.open(tmp_path / "gate", os.O_RDWR)):
        words = [executable(), "secret", "edit", secret["Name"]]
        streams = {"stdin": subprocess.DEVNULL, "stderr": subprocess.PIPE}
        edits = [subprocess.Popen(words, env=commands.environment | {"MINE": str(n)}, **streams) for n in range(4)]
        wait_for(lambda: len(list(tmp_path.glob("ready.*"))) == len(edits), 30, "the editors")
    errors = [edit.communicate(timeout=60)[1] for edit in edits]
    [winner] = [n for n, edit in enumerate(edits) if edit.returncode == 0]
    assert (
        current_value(sm, secret["Name"]) == str(winner)
        and sum(b"changed while you edited" in error for error in errors) == 3
    )
    assert sorted(sum(labels(sm, secret["Name"]), [])) == ["AWSCURRENT", "AWSPREVIOUS"]


def test_edit_without_the_right_to_move_labels_leaves_no_draft(node, cli, sm, secret, tmp_path):
    writer = cli.as_identity(user(node, "secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue"))
    assert "UpdateSecretVersionStage" in with_editor(writer, tmp_path, 'echo mine > "$1"').refusal(
        "edit", secret["Name"]
    )
    assert labels(sm, secret["Name"]) == [["AWSCURRENT"]]


def test_broken_json_can_be_edited_again(cli, sm, name, tmp_path):
    sm.create_secret(Name=name, SecretString='{"a": 1}')
    with with_editor(cli, tmp_path, 'sed -i "s/x/2/; s/1/x/" "$1"').on_terminal("edit", name) as session:
        session.answer(b"Edit it again?", b"\n")
        assert session.end() == 0
    assert current_value(sm, name) == '{"a": 2}'


def test_vim_swap_and_undo_files_are_disabled_even_through_a_symlink(cli, secret, tmp_path):
    (tmp_path / "vim.basic").write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/options\n')
    (tmp_path / "vim.basic").chmod(0o700)
    (tmp_path / "vi").symlink_to("vim.basic")
    cli.with_variables(EDITOR="vi -f", PATH=f"{tmp_path}:{os.environ['PATH']}")("edit", secret["Name"])
    assert (tmp_path / "options").read_text().startswith("-f -n -i NONE -c set noundofile")


def test_terminating_edit_ends_the_editor_and_removes_the_file(cli, secret, tmp_path):
    script = f'trap "exit 7" TERM; touch {tmp_path}/ready; while [ -e "$1" ]; do sleep 0.05; done'
    with with_editor(cli, tmp_path, script).on_terminal("edit", secret["Name"]) as session:
        wait_for((tmp_path / "ready").exists, 30, "the editor")
        session.process.terminate()
        session.answer(b"ended with status 7", b"")
        assert session.end() == 1 and is_edit_directory_removed(tmp_path)


# -- list, history, rollback, delete, restore


def test_list_matches_substrings_and_prints_a_tree(node, cli, sm):
    top = new_name("list")
    for name in ("api", "pay", "pay/Stripe-key", "pay/eu/db", "zoo/stripe"):
        sm.create_secret(Name=f"{top}/{name}", Description="a\nb")
    found = cli.json("list", "sTRIPE", "--prefix", top)["secrets"]
    assert [entry["name"] for entry in found] == [f"{top}/pay/Stripe-key", f"{top}/zoo/stripe"] and re.fullmatch(
        TIME_PATTERN, found[0]["last_changed"]
    )
    assert re.fullmatch(
        rf"NAME +CHANGED +DESCRIPTION\n{top}/api +{TIME_PATTERN} +a\\u000ab\n", cli("list", f"{top}/api").decode()
    )
    assert cli("list", top, "--tree").decode().splitlines() == [
        f"{top}/",
        "├── api",
        "├── pay",
        "├── pay/",
        "│   ├── Stripe-key",
        "│   └── eu/",
        "│       └── db",
        "└── zoo/",
        "    └── stripe",
    ]
    assert cli.as_identity(user(node)).json("list", top) == {"secrets": []}


def test_history_shows_authors_and_rollback_restores_a_version(node, cli, sm, secret, value):
    name = secret["Name"]
    writer = user(node, "secretsmanager:PutSecretValue")
    assert "no version 'AWSPREVIOUS'" in cli.refusal("rollback", name)
    ids = [secret["VersionId"]] + [
        writer.sm.put_secret_value(SecretId=name, SecretString=f"v{n}")["VersionId"] for n in (1, 2)
    ]
    versions = cli.json("history", name)["versions"]
    assert [version["version_id"] for version in versions] == ids[::-1]
    assert (versions[0]["created_by"], versions[-1]["created_by"]) == (writer.arn, f"arn:aws:iam::{node.account}:root")
    assert re.fullmatch(
        rf"{ids[-1]} +{TIME_PATTERN} +AWSCURRENT +{writer.arn}", cli("history", name).decode().splitlines()[1]
    )

    for expected in ("v1", "v2"):
        cli("rollback", name)
        assert current_value(sm, name) == expected
    assert cli.json("rollback", name, "--to", ids[0])["changed"] and current_value(sm, name) == value
    assert "ResourceNotFoundException" in cli.refusal("rollback", name, "--to", "0" * 32)


def test_deleted_secret_can_be_restored_unless_forced(cli, sm, secret, value):
    name = secret["Name"]
    assert re.fullmatch(TIME_PATTERN, cli.json("delete", name, "--recovery-days", 7)["deletion_date"])
    for error in (cli.refusal("get", name), cli.refusal("set", name, typed=b"x")):
        assert "marked for deletion" in error and f"'conclave secret restore {name}' brings it back" in error
    assert cli.json("list", name)["secrets"] == [] and name in cli("list", name, "--deleted").decode()
    for _ in ("deleted", "live"):
        assert cli("restore", name).decode() == f"{name} is available, and not scheduled for deletion.\n"
    assert cli.attempt("delete", name, "--force").returncode == 1
    assert current_value(sm, name) == value
    assert "ResourceNotFoundException" in cli.refusal("delete", name + "x", "--force", "--accept-data-loss")
    with cli.on_terminal("delete", name, "--force") as session:
        session.answer(b"type", name.encode() + b"\n")
        assert session.end() == 0
    assert "ResourceNotFoundException" in cli.refusal("restore", name)


def test_documented_commands_work(own_node, tmp_path):
    (tmp_path / "db.json").write_text('{"password": "s3cret"}')
    settings = {name: text for name, text in own_node.client_environment().items() if name.startswith("AWS_")}
    [block] = blocks("docs/use/secrets.md", "Secrets on the command line")
    assert "s3cret" in Terminal(tmp_path, EDITOR="sed -i s/s3cret/other/", **settings).run(block)
