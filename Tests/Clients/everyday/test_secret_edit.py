"""`conclave secret edit`."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import pytest

from support.keys import user
from support.marks import LONG
from support.node import executable
from support.secret_cli import current_value, labels
from support.waiting import wait_for

pytestmark = pytest.mark.about("everyday", "secretsmanager")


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
        ('echo , >> "$1"', "looks like JSON but is not"),
        ('echo text > "$1"', "its members would be lost"),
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
    script = f'grep -q mine "$1" || {{ "{executable()}" secret delete {name}; echo mine > "$1"; }}'
    with with_editor(cli, tmp_path, script).on_terminal("edit", name) as session:
        session.answer(b"Your text is kept. Edit it again?", b"")
        sm.restore_secret(SecretId=name)
        session.answer(b"Edit it again?", b"\n")
        assert session.end() == 0
    assert current_value(sm, name) == "mine"


@LONG
def test_a_doubtful_edit_is_kept_until_the_user_decides(cli, sm, name, tmp_path):
    sm.create_secret(Name=name, SecretString="old")
    editing = with_editor(cli, tmp_path, 'sed -i "s/$/ /" "$1"')
    for answer, status, stored in [(b"\n", 1, "old"), (b"y\n", 0, "old ")]:
        with editing.on_terminal("edit", name) as session:
            session.answer(b"Edit it again?", b"n\n")
            session.answer(b"Store it as it is?", answer)
            assert session.end() == status and current_value(sm, name) == stored
    sm.put_secret_value(SecretId=name, SecretString="new")
    editing("edit", name, "--force")
    assert current_value(sm, name) == "new "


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
