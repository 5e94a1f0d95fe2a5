"""`conclave run --restart`: when and how a program is restarted, including during rotations of a real database
password.
"""

from __future__ import annotations

import json
import os
import signal
import time
from pathlib import Path
from typing import Any

import pytest

from support.cluster import Cluster
from support.databases import Login, PostgreSQL, program, running_database
from support.functions import command, wait_for_event
from support.identities import document
from support.launched import IDLE, SERVER, run_script, state
from support.marks import LONG
from support.node import START_SECONDS, Node, new_name, new_value
from support.parameters import arn, new_path, put
from support.runner import running_runner
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

# This script takes a moment to stop, so the output would reveal a replacement that started too early.
GRACEFUL_SCRIPT = f"""trap 'sleep 0.1; echo "stop $A"; exit 0' TERM; echo "start $A"; {IDLE}"""
# With such a long polling interval, only a pushed change can arrive before the test times out.
PUSH_ONLY = ["--restart", "--refresh-seconds", 3600, "--restart-delay-seconds", 0]


def test_restarts_only_when_a_variable_gets_a_new_valid_value(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    def put(**members: str) -> None:
        sm.put_secret_value(SecretId=name, SecretString=json.dumps(members))

    sm.create_secret(Name=name, SecretString='{"a": "1"}')
    with run_script(node, tmp_path, "--env", f"A={name}#a", *PUSH_ONLY, script=GRACEFUL_SCRIPT) as app:
        app.wait_for("start 1")
        put(a="2")
        app.wait_for("start 2")
        put(a="2", unused=new_value())
        sm.put_secret_value(SecretId=name, SecretString='{"a": "pending"}', VersionStages=["AWSPENDING"])
        put(a=new_value("\0"))
        app.wait_for_log("contains a NUL byte")
        sm.delete_secret(SecretId=name)
        app.wait_for_log("marked for deletion")
        sm.restore_secret(SecretId=name)
        put(a="3")
        app.wait_for("start 3")
        app.process.terminate()
        assert (app.status(), app.lines) == (0, ["start 1", "stop 1", "start 2", "stop 2", "start 3", "stop 3"])
        assert app.log.count("restarting the program (variables: A)") == 2


def test_restarts_when_a_secret_under_the_prefix_is_added_or_deleted(
    node: Node, sm: Any, name: str, tmp_path: Path
) -> None:
    sm.create_secret(Name=f"{name}/a", SecretString="1")
    script = f"""trap 'echo usr1; kill $!; exit' USR1; echo "[$A] [$B]"; {IDLE}"""
    with run_script(
        node, tmp_path, "--prefix", f"{name}/", *PUSH_ONLY, "--restart-signal", "USR1", script=script
    ) as app:
        app.wait_for("[1] []")
        sm.create_secret(Name=f"{name}/b", SecretString="2")
        app.wait_for("[1] [2]")
        sm.delete_secret(SecretId=f"{name}/a")
        app.wait_for("[] [2]")
        assert app.lines.count("usr1") == 2


def test_a_restart_ends_the_programs_processes_and_no_others(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    sm.create_secret(Name=name, SecretString="1")
    entry_point = ["sh", "-c", 'sleep 1000 & echo $! > sibling; exec "$@"', "sh"]
    script = """(trap '' TERM; echo "start $A"; exec sleep 1000) & echo $! > server$A; wait"""
    with run_script(
        node,
        tmp_path,
        "--env",
        f"A={name}",
        *PUSH_ONLY,
        "--shutdown-grace-seconds",
        1,
        script=script,
        through=entry_point,
    ) as app:
        app.wait_for("start 1")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("start 2")
        assert [state(int((tmp_path / file).read_text())) for file in ("server1", "sibling")] == ["", "S"]
        assert "killed a process that did not stop in time" in app.log


def test_a_restart_spares_the_orphans_of_inherited_processes(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    sm.create_secret(Name=name, SecretString="1")
    job = "until test -e own1; do sleep 0.02; done; (sleep 1000 & echo $! > foreign); echo orphaned"
    entry_point = ["sh", "-c", f'({job}) & exec "$@"', "sh"]
    script = f'(env -i sleep 1000 & echo $! > own$A); echo "start $A"; {IDLE}'
    with run_script(node, tmp_path, "--env", f"A={name}", *PUSH_ONLY, script=script, through=entry_point) as app:
        app.wait_for("orphaned")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("start 2")
        own, foreign = (int((tmp_path / file).read_text()) for file in ("own1", "foreign"))
        assert [state(own), state(foreign)] == ["", "S"]
        os.kill(foreign, signal.SIGKILL)


def test_restart_signals_the_server_while_its_wrapper_waits(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    sm.create_secret(Name=name, SecretString="1")
    script = f"trap 'echo bye' TERM; {SERVER}"
    with run_script(node, tmp_path, "--env", f"A={name}", *PUSH_ONLY, script=f"{script}; true") as app:
        app.wait_for("serving")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("serving", count=2)
        assert app.lines == ["serving", "stopping", "stopped", "bye", "serving"] and "killed" not in app.log


def test_related_writes_cause_one_restart(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    for variable in "ABC":
        sm.create_secret(Name=f"{name}/{variable}", SecretString="1")
    with run_script(node, tmp_path, "--prefix", f"{name}/", "--restart", script=f"echo $A$B$C; {IDLE}") as app:
        app.wait_for("111")
        for variable in "ABC":
            time.sleep(0.6)  # The pace of a script that calls the AWS CLI.
            sm.put_secret_value(SecretId=f"{name}/{variable}", SecretString="2")
        app.wait_for("222")
        assert app.lines == ["111", "222"]


@LONG
def test_continuous_writes_do_not_prevent_the_restart(node: Node, tmp_path: Path) -> None:
    ssm = node.client(service="ssm")
    name = new_path()
    put(ssm, name, Value="first")
    options = ["--env", f"A=ssm:{name}", "--restart", "--restart-delay-seconds", 1]
    with run_script(node, tmp_path, *options, script=f"echo started; {IDLE}") as app:
        app.wait_for("started")

        def write_and_check() -> bool:
            ssm.put_parameter(Name=name, Value=new_value(), Overwrite=True)
            return len(app.lines) > 1

        wait_for(write_and_check, START_SECONDS, "a restart")
        assert "restarting the program" in app.log


@pytest.mark.parametrize("kind", ["secret", "parameter"])
def test_vanished_variable_restarts_the_program_only_if_it_was_deleted(
    node: Node, sm: Any, kind: str, tmp_path: Path
) -> None:
    """The caller may read parameters only by path, so only the watch call can confirm their deletion."""
    iam = node.client(service="iam")
    ssm = node.client(service="ssm")
    folder = new_path()
    user = new_name("run-")
    iam.create_user(UserName=user)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    caller = ["env", f"AWS_ACCESS_KEY_ID={key['AccessKeyId']}", f"AWS_SECRET_ACCESS_KEY={key['SecretAccessKey']}"]

    def set_policy(*denials: dict) -> None:
        allow = {"Effect": "Allow", "Action": ["secretsmanager:*", "ssm:GetParametersByPath"], "Resource": "*"}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [allow, *denials]})
        iam.put_user_policy(UserName=user, PolicyName="read", PolicyDocument=policy)

    def create(variable: str) -> None:
        if kind == "secret":
            sm.create_secret(Name=f"{folder}/{variable}", SecretString=variable)
        else:
            put(ssm, f"{folder}/{variable}", Value=variable)

    set_policy()
    create("A")
    create("B")
    prefix = f"{folder}/" if kind == "secret" else f"ssm:{folder}/"
    with run_script(
        node, tmp_path, "--prefix", prefix, *PUSH_ONLY, script=f"echo $A$B$C; {IDLE}", through=caller
    ) as app:
        app.wait_for("AB")
        denied = node.arn(f"{folder}/B-*") if kind == "secret" else arn(node, f"{folder}/B")
        set_policy({"Effect": "Deny", "Action": "*", "Resource": denied})
        create("C")
        app.wait_for_log(f"'{folder}/B' is no longer listed")
        set_policy()
        app.wait_for("ABC")
        if kind == "secret":
            sm.delete_secret(SecretId=f"{folder}/B", ForceDeleteWithoutRecovery=True)
        else:
            ssm.delete_parameter(Name=f"{folder}/B")
        app.wait_for("AC")
        assert app.lines == ["AB", "ABC", "AC"]


def test_sigterm_during_a_restart_cancels_it_without_a_second_signal(
    node: Node, sm: Any, name: str, tmp_path: Path
) -> None:
    sm.create_secret(Name=name, SecretString="1")
    script = f"""trap 'echo draining' TERM; trap 'kill $!; exit 9' VTALRM; echo "start $A"; {IDLE}"""
    with run_script(node, tmp_path, "--env", f"A={name}", *PUSH_ONLY, script=script) as app:
        app.wait_for("start 1")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("draining")
        app.process.send_signal(signal.SIGTERM)
        app.process.send_signal(signal.SIGVTALRM)
        assert (app.status(), app.lines) == (9, ["start 1", "draining"])


def test_replaced_credentials_file_is_picked_up(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    iam = node.client(service="iam")
    user = new_name("run-")
    file = tmp_path / "keys"
    iam.create_user(UserName=user)
    iam.put_user_policy(
        UserName=user, PolicyName="read", PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*")
    )
    file.touch(0o600)

    def new_key() -> str:
        key = iam.create_access_key(UserName=user)["AccessKey"]
        file.write_text(
            f"[default]\naws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
        )
        return str(key["AccessKeyId"])

    old = new_key()
    sm.create_secret(Name=name, SecretString="1")
    with run_script(
        node, tmp_path, "--env", f"A={name}", *PUSH_ONLY, "--shared-credentials-file", file, script=GRACEFUL_SCRIPT
    ) as app:
        app.wait_for("start 1")
        new_key()
        # The pending watch request was signed with the old key. This change completes it, so the next request uses the
        # new key.
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("start 2")
        iam.delete_access_key(UserName=user, AccessKeyId=old)
        sm.put_secret_value(SecretId=name, SecretString="3")
        app.wait_for("start 3")


@LONG
def test_program_keeps_running_during_a_cluster_outage(own_node: Node, name: str, tmp_path: Path) -> None:
    own_node.client().create_secret(Name=name, SecretString="1")
    with run_script(
        own_node, tmp_path, "--env", f"A={name}", "--restart", "--refresh-seconds", 1, script=GRACEFUL_SCRIPT
    ) as app:
        app.wait_for("start 1")
        own_node.stop()
        app.wait_for_log("the program keeps running with the old ones (reason: no answer from")
        own_node.start(same_port=True).client().put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("start 2")
        assert app.lines == ["start 1", "stop 1", "start 2"]


@pytest.mark.timeout(400)
@LONG
def test_no_login_fails_through_ten_rotations_while_a_node_is_killed(own_cluster: Cluster, tmp_path: Path) -> None:
    """The program logs in repeatedly and never retries. The killed node is the leader, and is the node that `conclave
    run` watches.
    """
    leader, others = own_cluster.leader_and_others()
    sm = own_cluster.client()
    with (
        running_database(PostgreSQL) as database,
        running_runner([*others, leader], tmp_path, "--trust-file", database.authority.file),
    ):
        admin_secret = sm.create_secret(Name="keeper", SecretString=json.dumps(database.administrator))
        logins = [database.new_user().with_changes(masterarn=admin_secret["ARN"])]
        sm.create_secret(Name="db", SecretString=json.dumps(logins[0]))
        made = command(
            leader,
            "function",
            "create",
            "db",
            "--kind",
            "postgresql-alternating-users",
            "--secret",
            "db",
            "--read-secret",
            "keeper",
        )
        assert made.returncode == 0, made.stderr
        members = {
            "PGHOST": "host",
            "PGPORT": "port",
            "PGDATABASE": "dbname",
            "PGUSER": "username",
            "PGPASSWORD": "password",
        }
        (tmp_path / "app.env").write_text("".join(f"{variable}=db#{member}\n" for variable, member in members.items()))
        script = f"""trap exit TERM; echo start
            while :; do {program("psql")} -XwAtc 'SELECT session_user, item FROM orders' || echo failed; sleep 0.2; done"""
        endpoints = ",".join(node.endpoint for node in (leader, *others))
        with run_script(
            leader, tmp_path, "--env-file", "app.env", "--endpoint-url", endpoints, *PUSH_ONLY, script=script
        ) as app:

            def wait_for_login() -> None:
                app.wait_for("start", count=len(logins))
                wait_for(
                    lambda: app.lines[-1] == f"{logins[-1]['username']}|tea",
                    START_SECONDS,
                    "a login of the current user",
                )

            wait_for_login()
            for turn in range(10):
                if turn == 4:
                    leader.kill()
                rules = {"AutomaticallyAfterDays": 30}
                version = sm.rotate_secret(SecretId="db", RotationLambdaARN=made.stdout.strip(), RotationRules=rules)[
                    "VersionId"
                ]
                wait_for_event(others[0], "db", version, "succeeded")
                logins.append(Login(json.loads(sm.get_secret_value(SecretId="db")["SecretString"])))
                wait_for_login()
            app.process.terminate()
            app.status()
        assert app.lines.count("start") == 11 and "failed" not in app.lines
        assert "authentication failed" not in database.log.read_text(errors="replace")
        assert [login for login in logins if database.accepts(login)] == logins[-2:]


@LONG
def test_jitter_delays_a_restart_but_not_the_start_or_the_exit(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    sm.create_secret(Name=name, SecretString="1")
    options = ["--env", f"A={name}", *PUSH_ONLY, "--restart-jitter"]
    with run_script(node, tmp_path, *options, "1s", script=GRACEFUL_SCRIPT) as app:
        app.wait_for("start 1")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("start 2")
    with run_script(node, tmp_path, *options, "1d", script=GRACEFUL_SCRIPT) as app:
        app.wait_for("start 2")
        sm.put_secret_value(SecretId=name, SecretString="3")
        app.wait_for_log("delaying the restart")
        app.process.terminate()
        assert (app.status(), app.lines) == (0, ["start 2", "stop 2"])
