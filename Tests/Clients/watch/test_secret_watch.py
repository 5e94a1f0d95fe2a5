"""`conclave secret watch`: its output, --exec, the cursor file, and its behaviour during a cluster outage."""

from __future__ import annotations

import json
import re
import shlex
import signal
import socket
from pathlib import Path

import pytest

from harness.process import pause_process
from support.identities import document
from support.manual import blocks
from support.marks import LONG
from support.node import MARKER, Node, executable, new_name, new_value
from support.operator import conclave
from support.waiting import wait_for
from support.watch import SECONDS

pytestmark = pytest.mark.about("everyday")


def put(node: Node, name: str, **more: object) -> str:
    return node.client().put_secret_value(SecretId=name, SecretString=new_value(), **more)["VersionId"]


def watch_error(node: Node, *arguments: object, **variables: str) -> str:
    done = conclave("secret", "watch", *arguments, **{**node.client_environment(), **variables})
    assert done.returncode != 0 and not done.stdout, done
    return done.stderr


def test_each_change_prints_one_line_without_the_value(node, sm, secret, name, watch):
    folder = new_name() + "/"
    running = watch(node, name, "--prefix", folder)
    sm.create_secret(Name=new_name(), SecretString=new_value())
    pending = put(node, name, VersionStages=["AWSPENDING"])
    [event] = running.events(1)
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ", event.pop("time"))
    assert event == {
        "event": "changed",
        "name": name,
        "arn": secret["ARN"],
        "version_id": secret["VersionId"],
        "labels": {"AWSCURRENT": secret["VersionId"], "AWSPENDING": pending},
    }
    created = sm.create_secret(Name=folder + "new", SecretString=new_value())
    assert running.events(2)[1]["version_id"] == created["VersionId"]
    sm.delete_secret(SecretId=name)
    event = running.events(3)[2]
    assert (event["event"], event["name"], sorted(event)) == ("deleted", name, ["arn", "event", "name", "time"])
    running.stop()
    assert len(running.lines(3)) == 3 and MARKER not in running.output.read_text()


def test_a_secret_that_does_not_exist_yet_gets_a_warning_and_is_watched(node, sm, name, watch):
    running = watch(node, name, "--format", "text")
    running.wait_for_log_text("there is no such secret yet")
    version = sm.create_secret(Name=name, SecretString=new_value())["VersionId"]
    assert running.lines(1)[0].split()[1:] == ["changed", name, version]


def test_exec_command_gets_the_event_can_read_the_secret_and_is_retried(node, sm, secret, name, watch, tmp_path):
    command = f"""
        cd {shlex.quote(str(tmp_path))}
        test -e failed || {{ touch failed; exit 7; }}
        cat
        {shlex.quote(executable())} secret get "$SECRET_NAME" | wc -c
        echo "$SECRET_EVENT $SECRET_ARN $SECRET_VERSION_ID"
    """
    running = watch(node, name, "--exec", command, SECRET_NAME="inherited")
    value = new_value("longer")
    version = sm.put_secret_value(SecretId=name, SecretString=value)["VersionId"]
    event, length, variables = running.lines(3)
    assert (json.loads(event)["version_id"], int(length), variables) == (
        version,
        len(value),
        f"changed {secret['ARN']} {version}",
    )
    running.wait_for_log_text("it ended with status 7")


def test_documented_exec_command_deploys_only_new_values(node, sm, secret, name, watch, tmp_path):
    [example] = [block for block in blocks("docs/use/changes.md", "Run a command") if "deployed-version" in block]
    (tmp_path / "deploy-certificate").symlink_to("/bin/echo")
    running = watch(node, name, "--exec", f"cd {shlex.quote(str(tmp_path))}; ({shlex.split(example)[-1]}) && echo done")
    put(node, name)
    running.lines(2)
    sm.tag_resource(SecretId=name, Tags=[{"Key": "team", "Value": "shop"}])
    running.lines(3)
    put(node, name)
    assert running.lines(5) == ["prod/shop/tls", "done", "done", "prod/shop/tls", "done"]


def test_cursor_file_replays_missed_and_unfinished_changes(node, secret, name, watch, tmp_path):
    cursor = tmp_path / "cursor"
    interrupted = watch(node, name, "--cursor-file", cursor, "--exec", "echo $$; exec sleep 600")
    version = put(node, name)
    command = Path("/proc", interrupted.lines(1)[0], "cmdline")
    interrupted.stop()
    wait_for(lambda: not command.exists() or not command.read_bytes(), SECONDS, "the command to end")

    again = watch(node, name, "--cursor-file", cursor)
    assert [event["version_id"] for event in again.events(1)] == [version]
    again.stop()

    version = put(node, name)
    assert [event["version_id"] for event in watch(node, name, "--cursor-file", cursor).events(1)] == [version]


@LONG
def test_foreign_cursor_yields_read_again_and_a_node_restart_loses_nothing(node, name, make_node, watch, tmp_path):
    watch(node, name, "--cursor-file", tmp_path / "cursor").stop()
    other = make_node().start()
    other.client().create_secret(Name=name, SecretString=new_value())
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        endpoints = f"https://127.0.0.1:{closed.getsockname()[1]},{other.endpoint}"
        running = watch(other, name, "--cursor-file", tmp_path / "cursor", "--endpoint-url", endpoints)
        assert running.events(1) == [{"event": "read-again"}]
        other.kill()
        running.wait_for_log_text("cannot watch for changes")
        pause_process(running.process.pid)
        other.start(same_port=True)
        version = put(other, name)
        running.process.send_signal(signal.SIGCONT)
        assert running.events(2)[1]["version_id"] == version


def test_watch_exits_when_its_access_key_is_deleted(node, secret, name, watch, tmp_path):
    iam = node.client(service="iam")
    user = new_name("watcher-")
    iam.create_user(UserName=user)
    iam.put_user_policy(
        UserName=user,
        PolicyName="read",
        PolicyDocument=document("secretsmanager:GetSecretValue", Resource=secret["ARN"]),
    )
    key = iam.create_access_key(UserName=user)["AccessKey"]
    # A pending long poll is refused only when it times out, so hold the command until the key is deleted.
    hold = f"cat; until test -e {shlex.quote(str(tmp_path / 'deleted'))}; do sleep 0.05; done"
    running = watch(
        node, name, "--exec", hold, AWS_ACCESS_KEY_ID=key["AccessKeyId"], AWS_SECRET_ACCESS_KEY=key["SecretAccessKey"]
    )
    put(node, name)
    running.events(1)
    iam.delete_access_key(UserName=user, AccessKeyId=key["AccessKeyId"])
    put(node, name)
    (tmp_path / "deleted").touch()
    assert running.process.wait(SECONDS) == 1
    assert "the cluster refuses: UnrecognizedClientException" in running.log.read_text() and len(running.lines(1)) == 1


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ((), "name a secret, or give --prefix"),
        (("prod/*",), "is a pattern"),
        (("db#key",), "names a member"),
        (("db", "--exec", " "), "is empty"),
    ],
)
def test_invalid_arguments_are_rejected(node, arguments, said):
    assert said in watch_error(node, *arguments)


@pytest.mark.parametrize(("content", "said"), [("two words\n", "holds no cursor"), ("word\n", "is damaged, remove it")])
def test_a_file_without_a_cursor_is_not_replaced(node, tmp_path, content, said):
    (tmp_path / "notes").write_text(content)
    assert said in watch_error(node, "db", "--cursor-file", tmp_path / "notes")
    assert (tmp_path / "notes").read_text() == content


def test_unwritable_cursor_file_fails_at_startup(node, tmp_path):
    assert "is not a regular file" in watch_error(node, "db", "--cursor-file", tmp_path)
    assert "No such file or directory" in watch_error(node, "db", "--cursor-file", tmp_path / "missing" / "cursor")


def test_unreachable_cluster_fails_at_startup(node):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert "Connection refused" in watch_error(
            node, "db", AWS_ENDPOINT_URL=f"https://127.0.0.1:{closed.getsockname()[1]}"
        )
