"""`conclave run`: which variables a program gets, when it is not started, and what is passed through to it."""

from __future__ import annotations

import fcntl
import json
import os
import re
import resource
import select
import signal
import socket
import subprocess
import sys
import termios
from pathlib import Path
from typing import Any

import pytest

from support.identities import document
from support.launched import IDLE, SERVER, children, program_variables, run, run_script, startup_error, state, store
from support.marks import LONG
from support.node import REPOSITORY, START_SECONDS, STOP_SECONDS, Node, executable, new_name, new_value
from support.operator import conclave
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

# Without --restart, Conclave replaces itself with the program (exec). With --restart, the program is a child process.
BOTH_MODES = pytest.mark.parametrize("mode", [[], ["--restart"]], ids=["exec", "restart"])
# A test run in the background inherits some signals as ignored, so reset them to their defaults.
DEFAULT_SIGNALS = ["env", "--default-signal"]


@pytest.fixture(scope="module")
def env_option(node: Node) -> list[str]:
    """The option `--env ONE=...` with a valid secret, for tests in which the secret does not matter."""
    return ["--env", f"ONE={store(node.client(), 'one')}"]


# -- variables


def test_every_reference_form_resolves(node: Node, sm: Any, name: str) -> None:
    old = new_value()
    new = new_value(" ü\n'\"$HOME = {{secret:x}}\n")
    first = sm.create_secret(Name=name, SecretString=json.dumps({"password": old}))
    sm.put_secret_value(SecretId=name, SecretString=json.dumps({"password": new, "port": 5432}))
    arn = first["ARN"]
    references = {
        "WHOLE": store(sm, new),
        "BYTES": store(sm, new.encode()),
        "MEMBER": f"{name}#password",
        "ECS": f"{arn}:password::",
        "port": f"{arn}#port",
        "STAGE": f"{arn}:password:AWSPREVIOUS:",
        "VERSION": f"{arn}:password::{first['VersionId']}",
    }
    got, warnings = program_variables(
        node,
        *(f"--env={variable}={reference}" for variable, reference in references.items()),
        MEMBER="replaced",
        OTHER="kept",
    )
    assert [got[variable] for variable in (*references, "OTHER")] == [
        new,
        new,
        new,
        new,
        "5432",
        old,
        old,
        "kept",
    ] and not warnings


def test_variables_come_from_json_members_a_prefix_and_a_windows_env_file(
    node: Node, sm: Any, name: str, value: str, tmp_path: Path
) -> None:
    members = store(sm, {"db-url": value, "2fa": True, "empty": "", "hosts": ["a"], "mine": "bulk"})
    for below, content in {"/api.key": value, "/mail/login": '{"a": 1}', "/gone": "x", "2/beside": "x"}.items():
        store(sm, content, name + below)
    sm.delete_secret(SecretId=f"{name}/gone")
    file = tmp_path / "app.env"
    file.write_bytes(f"\ufeff# references\r\nMINE={members}#db-url # wins\r\n".encode())
    got, warnings = program_variables(node, "--secret", members, "--prefix", f"{name}/", "--env-file", file)
    added = {variable: content for variable, content in got.items() if variable not in node.client_environment()}
    assert added == {
        "DB_URL": value,
        "_2FA": "true",
        "EMPTY": "",
        "HOSTS": '["a"]',
        "MINE": value,
        "API_KEY": value,
        "MAIL_LOGIN": '{"a": 1}',
    }
    assert not warnings
    file.write_text(f"# references\nMINE={members}#pasword\n")
    assert startup_error(node, "--env-file", file).endswith(
        f"line 2 of '{file}': the secret '{members}' has no member 'pasword'\n"
    )


@LONG
def test_nested_members_can_be_named_in_every_command(node: Node, sm: Any, tmp_path: Path) -> None:
    name = store(sm, {"a.b": "flat", "a": {"b": "hidden", "c": [{"d.e": "deep"}]}})
    got, _ = program_variables(node, f"--env=FLAT={name}#a.b", f"--env=DEEP={name}#a.c.0.d.e")
    assert (got["FLAT"], got["DEEP"]) == ("flat", "deep")
    assert "has no member 'a.c.1'" in startup_error(node, f"--env=A={name}#a.c.1")
    (tmp_path / "template").write_text("{{secret:" + name + "#a.c.0.d.e}}")
    for words in (["secret", "get", f"{name}#a.c.0.d.e"], ["render", tmp_path / "template"]):
        assert conclave(*words, **node.client_environment()).stdout.strip() == "deep"


def test_secret_without_a_value_is_left_out_of_its_folder(node: Node, sm: Any, name: str) -> None:
    store(sm, "1", f"{name}/OLD")
    sm.create_secret(Name=f"{name}/NEW")
    got, warnings = program_variables(node, "--prefix", f"{name}/")
    assert got["OLD"] == "1" and "NEW" not in got and f"'{name}/NEW' is left out: it has no value" in warnings
    assert "ResourceNotFoundException" in startup_error(node, "--env", f"NEW={name}/NEW")


def test_later_prefix_or_secret_overrides_an_earlier_one(node: Node, sm: Any, name: str) -> None:
    for below in ("base/LOG", "base/ONLY", "prod/log"):
        store(sm, below, f"{name}/{below}")
    base = ["--prefix", f"{name}/base/"]
    prod = [f"--prefix={name}/prod/"]
    secret = ["--secret", store(sm, {"log": "member"})]
    for options, log in ((base + prod, "prod/log"), (secret + base, "base/LOG"), (base + secret, "member")):
        got, warnings = program_variables(node, *options)
        assert (got["LOG"], got["ONLY"], warnings) == (log, "base/ONLY", "")


def test_surprising_defaults_warn_and_have_options(node: Node, sm: Any) -> None:
    name = store(sm, {"TF_VAR_db": "pw", "OPT": None, "TEXT": "null", "TAKEN": "secret"})

    def outcome(*options: str) -> tuple[dict, list[str]]:
        got, warnings = program_variables(node, "--secret", name, f"--env=ONE={name}#OPT", *options, TAKEN="mine")
        added = {variable: got[variable] for variable in got.keys() - node.client_environment().keys()}
        return added, re.findall(r"give (--\w+)", warnings)

    default = {"TF_VAR_DB": "pw", "OPT": "null", "ONE": "null", "TEXT": "null", "TAKEN": "mine"}
    assert outcome() == (default, ["--nulls", "--names", "--nulls", "--override"])
    assert outcome("--names=upper", "--nulls=text") == (default, ["--override"])
    changed = {"TF_VAR_db": "pw", "TEXT": "null", "TAKEN": "secret"}
    assert outcome("--names=keep", "--nulls=omit", "--override") == (changed, [])


def test_program_with_its_own_aws_key_does_not_inherit_the_endpoint_unnoticed(node: Node, sm: Any) -> None:
    own = ["--secret", store(sm, {"AWS_ACCESS_KEY_ID": "for-s3"})]
    got, warnings = program_variables(node, *own)
    assert got["AWS_ENDPOINT_URL"] == node.endpoint and "--connection-variables drop" in warnings
    assert program_variables(node, *own, "--connection-variables=keep") == (got, "")
    s3 = "https://127.0.0.1:1"
    nodes = f"--endpoint-url=https://127.0.0.1:2,{node.endpoint}"
    got, warnings = program_variables(node, *own, nodes, "--connection-variables=drop", AWS_ENDPOINT_URL_S3=s3)
    assert not {"AWS_ENDPOINT_URL", "AWS_CA_BUNDLE"} & set(got) and (got["AWS_ENDPOINT_URL_S3"], warnings) == (s3, "")


def test_bulk_options_skip_existing_and_protected_variables(node: Node, sm: Any, value: str) -> None:
    table = (REPOSITORY / "docs/use/run.md").read_text().partition("\n| protected |")[2].partition("\n\n")[0]
    listed = re.findall(r"`(\w+\*?)`", table)
    source = (REPOSITORY / "Sources/Clients/SecretReader/Values/VariableName.swift").read_text()
    assert listed == source.split('"""')[1].split() and {"LD_*", "NODE_OPTIONS"} <= set(listed)
    names = [entry.replace("*", "PRELOAD").lower() for entry in listed] + ["taken", "empty"]
    secret = store(sm, dict.fromkeys([*names, "free"], value))
    got, warnings = program_variables(node, "--secret", secret, TAKEN="mine", EMPTY="")
    assert [variable for variable in got if got[variable] == value] == ["FREE"] and (got["TAKEN"], got["EMPTY"]) == (
        "mine",
        "",
    )
    assert re.findall(r"is left out: (\w+)", warnings) == [name.upper() for name in names]
    assert program_variables(node, "--env", f"NODE_OPTIONS={secret}#free")[0]["NODE_OPTIONS"] == value


@BOTH_MODES
def test_program_inherits_credentials_only_with_keep_credentials(
    node: Node, sm: Any, env_option: list, mode: list
) -> None:
    got, _ = program_variables(node, *env_option, *mode, AWS_PROFILE="other")
    assert not {"AWS_ACCESS_KEY_ID", "AWS_PROFILE"} & set(got) and node.secret_access_key not in got.values()
    own = ["--secret", store(sm, {"aws_secret_access_key": "for-s3"})]
    assert program_variables(node, *own, *mode)[0]["AWS_SECRET_ACCESS_KEY"] == "for-s3"
    assert (
        program_variables(node, *own, *mode, "--keep-credentials")[0]["AWS_SECRET_ACCESS_KEY"] == node.secret_access_key
    )


def test_credentials_file_path_is_hidden_from_the_program(node: Node, env_option: list, tmp_path: Path) -> None:
    file = tmp_path / "keys"
    file.touch(0o600)
    file.write_text(
        f"[default]\naws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
    )
    assert (
        "AWS_SHARED_CREDENTIALS_FILE"
        not in program_variables(node, *env_option, AWS_SHARED_CREDENTIALS_FILE=str(file), AWS_ACCESS_KEY_ID="")[0]
    )
    assert (
        program_variables(node, *env_option, AWS_SHARED_CREDENTIALS_FILE=os.devnull)[0]["AWS_SHARED_CREDENTIALS_FILE"]
        == os.devnull
    )


# -- the program does not start


def test_env_file_of_plain_values_is_not_echoed_and_at_most_its_shortest_value_is_sent(
    own_node: Node, tmp_path: Path
) -> None:
    value = new_value()
    file = tmp_path / ".env"
    for last_line, cause in (
        ("PORT=3000", "for PORT in line 3 of"),
        (f"URL=postgres://app:{value}@db/shop", "looks like a value"),
        (f"PASSWORD={value}$", "looks like a value"),
    ):
        file.write_text(f"# values\nA={value}\n{last_line}\n")
        error = startup_error(own_node, "--env-file", file)
        assert cause in error and "line 3" in error
    assert "for A in --env" in startup_error(own_node, "--env", f"A={new_value()}")
    own_node.stop()
    is_on_disk = any(value.encode() in path.read_bytes() for path in own_node.directory.rglob("*") if path.is_file())
    assert not is_on_disk


@pytest.mark.parametrize(
    "content, options, cause",
    [
        (new_value("\0"), "--env A={}", "cannot set A: the secret '{}' contains a NUL byte"),
        (new_value().encode() + b"\xff", "--env A={}", "is not valid UTF-8"),
        ({"a": new_value("\0")}, "--secret {}", "the member 'a' of '{}' contains a NUL byte"),
        ({"a-b": new_value(), "a_b": new_value()}, "--secret {}", "both map to A_B"),
        (new_value(), "--secret {}", "not JSON"),
        ([new_value()], "--env A={}#a", "not an object"),
        ({"a": new_value()}, "--env A={}#b", "has no member 'b'"),
        ("x", "--restart --env A={0} --env B={0}x", "Did you mean '{}'?"),
        ("x", "--env A={0} --prefix {0}/", "found no secret in '{}/'"),
        ("x", "--env-file /{}", "cannot open '/{}'"),
        ("x", "--env A={} --restart --restart-signal NONE", "is not a signal"),
    ],
    ids=[
        "nul",
        "utf-8",
        "nul-member",
        "conflict",
        "no-json",
        "array",
        "no-member",
        "missing",
        "empty-folder",
        "no-file",
        "signal",
    ],
)
def test_bad_input_names_the_cause(node: Node, sm: Any, content: Any, options: str, cause: str) -> None:
    name = store(sm, content)
    assert cause.format(name) in startup_error(node, *options.format(name).split())


def test_oversized_environment_is_refused(node: Node, sm: Any) -> None:
    name = store(sm, new_value().ljust(65_536, "x"))
    options = [f"--env=A{number}={name}" for number in range(33)]
    how = {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_STACK, (8 << 20, 8 << 20))}
    assert "too large for the environment" in startup_error(node, *options, how=how)
    assert run(node, *options[:30], "--", "true", how=how).returncode == 0


def test_one_denied_secret_under_a_prefix_prevents_the_start(node: Node, sm: Any, name: str) -> None:
    iam = node.client(service="iam")
    user = new_name("run-")
    iam.create_user(UserName=user)
    for action, below in (("DescribeSecret", "*"), ("GetSecretValue", "open-*")):
        policy = document(f"secretsmanager:{action}", Resource=node.arn(f"{name}/{below}"))
        iam.put_user_policy(UserName=user, PolicyName=action, PolicyDocument=policy)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    caller = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    store(sm, "yes", f"{name}/open")
    assert program_variables(node, "--prefix", f"{name}/", **caller)[0]["OPEN"] == "yes"
    store(sm, new_value(), f"{name}/closed")
    error = json.loads(startup_error(node, "--prefix", f"{name}/", "--format", "json", **caller))
    assert (
        error["level"] == "error"
        and f"'{name}/closed'" in error["message"]
        and "AccessDeniedException" in error["message"]
    )


@BOTH_MODES
def test_unreachable_endpoint_fails_unless_another_one_answers(node: Node, env_option: list, mode: list) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        dead = f"https://127.0.0.1:{closed.getsockname()[1]}"
        assert f"no answer from {dead}" in startup_error(node, *env_option, *mode, "--endpoint-url", dead)
        assert (
            program_variables(node, *env_option, *mode, "--endpoint-url", f"{dead},{node.endpoint}")[0]["ONE"] == "one"
        )


def test_usage_errors_exit_with_64(node: Node, env_option: list) -> None:
    for words in ([], ["--"], ["true"], ["--restart-signal", "HUP", "--", "true"]):
        assert run(node, *env_option, *words).returncode == 64, words


# -- what is passed through to the program


@BOTH_MODES
def test_exit_status_follows_shell_conventions(node: Node, env_option: list, mode: list, tmp_path: Path) -> None:
    programs = {
        7: ["sh", "-c", "exit 7"],
        -signal.SIGUSR1: ["sh", "-c", "kill -USR1 $$"],
        127: ["no-such-program"],
        126: ["/dev/null"],
    }
    assert [run(node, *env_option, *mode, "--", *words).returncode for words in programs.values()] == list(programs)
    script = tmp_path / "script"
    script.touch(0o700)
    for program, line, cause in (
        (script, b"#!/bin/sh\r\n", b"ends with CRLF"),
        (script.name, b"#! /no/sh -e\n", b"interpreter '/no/sh'"),
    ):
        script.write_bytes(line)
        done = run(node, *env_option, *mode, "--", program, PATH=str(tmp_path))
        assert done.returncode == 127 and cause in done.stderr, done.stderr


@BOTH_MODES
def test_the_program_starts_as_it_would_without_conclave(node: Node, env_option: list, mode: list) -> None:
    def prepare() -> None:
        os.umask(0o027)
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2])

    arguments = [b"--help", b"--", b"", b"a b", b"\xff", b"--restart"]
    script = ["sh", "-c", 'cat; ls /proc/$$/fd; cat /proc/$$/limits; printf "[%s]" "$@"', "sh", *arguments]
    with open(os.devnull) as extra:
        how: dict = {"preexec_fn": prepare, "pass_fds": [extra.fileno()], "input": b"input"}
        for program in (script, ["grep", "-E", "^(Umask|SigIgn|SigBlk)", "/proc/self/status"]):
            assert (
                run(node, *env_option, *mode, "--", *program, how=how).stdout
                == subprocess.run(program, capture_output=True, check=True, **how).stdout
            )


@BOTH_MODES
def test_signals_reach_the_program(node: Node, env_option: list, mode: list, tmp_path: Path) -> None:
    names = ["HUP", "INT", "QUIT", "USR1", "WINCH", "ALRM", "RTMIN", "TERM"]
    script = "".join(f"trap 'echo {name}' {name}; " for name in names) + f"echo $$; {IDLE}"
    with run_script(node, tmp_path, *env_option, *mode, script=script, through=DEFAULT_SIGNALS) as program:
        pid = int(wait_for(lambda: program.lines, START_SECONDS, "the program to start")[0])
        for name in names:
            program.process.send_signal(signal.Signals[f"SIG{name}"])
            program.wait_for(name)
        for number, is_stopped in ((signal.SIGTSTP, True), (signal.SIGCONT, False)):
            program.process.send_signal(number)
            wait_for(
                lambda wanted=is_stopped: {state(pid) == "T", state(program.process.pid) == "T"} == {wanted},
                STOP_SECONDS,
                number.name,
            )
        program.process.kill()
        wait_for(lambda: state(pid) in ("", "Z"), STOP_SECONDS, "the program to die with Conclave")
        assert program.lines[1:] == names


def test_sigterm_reaches_the_server_behind_a_wrapper_and_waits_for_it(
    node: Node, env_option: list, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, "--restart", script=f"{SERVER}; echo done") as program:
        program.wait_for("serving")
        program.process.terminate()
        assert (program.status(), program.lines) == (-signal.SIGTERM, ["serving", "stopping", "stopped"])


def test_other_signals_reach_only_the_descendants_that_handle_them(
    node: Node, env_option: list, tmp_path: Path
) -> None:
    script = f"trap : HUP; sleep 1000 & echo $! > helper; {SERVER}; echo done"
    with run_script(node, tmp_path, *env_option, "--restart", script=script, through=DEFAULT_SIGNALS) as program:
        program.wait_for("serving")
        helper = int((tmp_path / "helper").read_text())
        program.process.send_signal(signal.SIGHUP)
        program.wait_for("reloading")
        for number, wanted in ((signal.SIGTSTP, "T"), (signal.SIGCONT, "S")):
            program.process.send_signal(number)
            wait_for(lambda s=wanted: state(helper) == state(program.process.pid) == s, STOP_SECONDS, number.name)


@LONG
def test_signal_main_only_leaves_the_workers_to_the_program(node: Node, env_option: list, tmp_path: Path) -> None:
    script = f"trap 'sleep 0.2; echo drained; exit 3' TERM; {SERVER} & wait"
    with run_script(node, tmp_path, *env_option, "--restart", "--signal-main-only", script=script) as program:
        program.wait_for("serving")
        program.process.terminate()
        assert (program.status(), program.lines) == (3, ["serving", "drained", "stopping", "stopped"])


@LONG
def test_descendant_that_left_the_session_and_ignores_sigterm_is_killed(
    node: Node, env_option: list, tmp_path: Path
) -> None:
    script = """setsid sh -c 'trap "" TERM; echo $$; exec sleep 60' & wait"""
    with run_script(node, tmp_path, *env_option, "--restart", "--shutdown-grace-seconds", 1, script=script) as program:
        pid = int(wait_for(lambda: program.lines, START_SECONDS, "the program to start")[0])
        program.process.terminate()
        assert (program.status(), state(pid)) == (-signal.SIGTERM, "") and "did not stop in time" in program.log


TERMINAL_SCRIPT = """
import os, signal
wanted = {signal.SIGINT, signal.SIGUSR1}
signal.signal(signal.SIGUSR1, print)
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("hello", input("name? "), os.tcgetpgrp(0) == os.getpgrp())
while True:
    print("got", signal.Signals(signal.sigwait(wanted)).name)
"""


@pytest.mark.parametrize(
    "mode, wrapper",
    [([], []), (["--restart"], []), (["--restart"], ["sh", "-c", 'trap : INT USR1; "$@"; exit', "sh"])],
    ids=["exec", "restart", "wrapper"],
)
def test_program_owns_the_terminal(node: Node, env_option: list, mode: list, wrapper: list) -> None:
    controller, device = os.openpty()
    process = subprocess.Popen(
        [
            "env",
            "--default-signal",
            executable(),
            "run",
            *env_option,
            *mode,
            "--",
            *wrapper,
            sys.executable,
            "-ISc",
            TERMINAL_SCRIPT,
        ],
        env=node.client_environment(),
        stdin=device,
        stdout=device,
        stderr=device,
        start_new_session=True,
        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
    )
    os.close(device)
    shown = bytearray()

    def expect(text: bytes) -> None:
        while text not in shown:
            assert select.select([controller], [], [], START_SECONDS)[0], shown
            shown.extend(os.read(controller, 4096))

    try:
        for text, keys in ((b"name? ", b"world\n"), (b"hello world True", b"\x03"), (b"got SIGINT", b"")):
            expect(text)
            os.write(controller, keys)
        # Signals are forwarded in order, so a duplicate SIGINT would arrive before this SIGUSR1.
        process.send_signal(signal.SIGUSR1)
        expect(b"got SIGUSR1")
        assert shown.count(b"got SIGINT") == 1
    finally:
        os.close(controller)
        try:
            status = process.wait(STOP_SECONDS)
        finally:
            process.kill()
    assert status == -signal.SIGHUP


@pytest.fixture(scope="module")
def container() -> list[str]:
    words = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]
    if subprocess.run([*words, "true"], capture_output=True).returncode != 0:
        pytest.skip("this machine allows no namespace of processes")
    return words


@BOTH_MODES
def test_as_pid_1_it_reaps_orphans_and_forwards_sigterm(
    node: Node, env_option: list, mode: list, container: list, tmp_path: Path
) -> None:
    script = (
        "orphan=$(true & echo $!); while test -e /proc/$orphan; do sleep 0.02; done; echo parent $PPID; exec sleep 1000"
    )
    with run_script(node, tmp_path, *env_option, *mode, script=script, through=container) as program:
        program.wait_for("parent 1")
        os.kill(children(program.process.pid)[0], signal.SIGTERM)
        assert program.status() == 128 + signal.SIGTERM


def test_as_pid_1_it_gives_the_server_behind_a_shell_time_to_stop(
    node: Node, env_option: list, container: list, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, script=f"{SERVER}; echo done", through=container) as program:
        program.wait_for("serving")
        os.kill(children(program.process.pid)[0], signal.SIGTERM)
        assert (program.status(), program.lines) == (128 + signal.SIGTERM, ["serving", "stopping", "stopped"])


def test_as_pid_1_it_stops_on_sigterm_while_fetching_secrets(
    node: Node, env_option: list, container: list, tmp_path: Path
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(START_SECONDS)
        endpoint = f"https://127.0.0.1:{silent.getsockname()[1]}"
        with (
            run_script(
                node, tmp_path, *env_option, "--endpoint-url", endpoint, script="echo started", through=container
            ) as program,
            silent.accept()[0],
        ):
            os.kill(children(program.process.pid)[0], signal.SIGTERM)
            assert (program.status(), program.lines) == (128 + signal.SIGTERM, [])
