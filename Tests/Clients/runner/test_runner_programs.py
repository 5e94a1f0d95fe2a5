"""Well-behaved and misbehaving programs in the runner's sandbox."""

from __future__ import annotations

import io
import json
import os
import re
import stat
import tempfile
import textwrap
import uuid
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from support.functions import rotation, wait_for_event
from support.hosts import can_change_hosts
from support.marks import LONG
from support.node import Node, executable, new_name
from support.runner import Account, Outcome, node_with_runner, running_runner
from support.waiting import wait_for

pytestmark = pytest.mark.about("runner")

# The start of a custom runtime: it fetches the event, and defines `answer` to post the response.
BOOTSTRAP = r"""#!/bin/sh
api="http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation"
id=$(curl -sS -D - -o /tmp/event "$api/next" | tr -d '\r' | sed -n 's/^Lambda-Runtime-Aws-Request-Id: //p')
answer() { curl -sS -o /dev/null --data-binary @- "$@" "$api/$id/response"; }
"""


@pytest.fixture(scope="module")
def account(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Account]:
    with node_with_runner(
        tmp_path_factory.mktemp("programs"), "--tmp-mib", 4, "--processes-max", 24, "--cache-mib", 1
    ) as made:
        yield made


def zipped(files: dict) -> bytes:
    """Builds a zip file. A Path as content becomes a symlink, and content that starts with #! is made executable."""
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for name, text in files.items():
            entry = zipfile.ZipInfo(name)
            mode = (
                stat.S_IFLNK | 0o777
                if isinstance(text, Path)
                else stat.S_IFREG | (0o700 if text[:2] == "#!" else 0o600)
            )
            entry.external_attr = mode << 16
            archive.writestr(entry, str(text) if isinstance(text, Path) else text, zipfile.ZIP_DEFLATED, 1)
    return content.getvalue()


def run_python(account: Account, body: str, event: Any = None, **options: Any) -> Outcome:
    code = "import os, time\ndef handler(event, context):\n" + textwrap.indent(textwrap.dedent(body), "    ")
    return account.invoke(
        account.function("main.handler", zipped({"main.py": code}), runtime="python3.12", **options), event
    )


def run_shell(account: Account, lines: str, event: Any = None, files: dict | None = None, **options: Any) -> Outcome:
    return account.invoke(
        account.function("any", zipped({"bootstrap": BOOTSTRAP + lines, **(files or {})}), **options), event
    )


def unique_sleep_command() -> str:
    """Returns a long sleep command that is unique, so that its process can be found by its command line."""
    return f"sleep 100.{uuid.uuid4().int}"


def is_running(command: str) -> bool:
    for file in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (file / "cmdline").read_bytes() == command.replace(" ", "\0").encode() + b"\0":
                return True
    return False


def test_python_function_calls_the_cluster_as_its_role(account: Account) -> None:
    outcome = run_python(
        account,
        """
        import boto3
        print("for the log")
        assert 0 < context.get_remaining_time_in_millis() <= 25000 and os.environ["SECRETS_MANAGER_ENDPOINT"] == os.environ["AWS_ENDPOINT_URL"]
        return [event, boto3.client("sts").get_caller_identity()["Arn"]]
        """,
        {"é": 1},
    )
    assert outcome.result[0] == {"é": 1} and f":assumed-role/{account.role.split('/')[-1]}/" in outcome.result[1]
    assert "for the log" in outcome.log and "for the log" not in (account.node.directory / "runner" / "log").read_text()


def test_python_errors_are_reported(account: Account) -> None:
    assert run_python(account, "raise KeyError('x')").error == "KeyError"
    assert run_python(account, "not python at all").error == "Runtime.UserCodeSyntaxError"


def test_environment_has_only_configured_and_standard_variables(account: Account) -> None:
    odd = "two words\n${V0} 'é\" \\ #"
    outcome = run_python(
        account,
        "return {k: v for k, v in os.environ.items() if not k.startswith(('AWS_', 'LAMBDA_'))}",
        ODD=odd,
        LD_PRELOAD="/none.so",
    )
    assert set(outcome.result) == {
        "ODD",
        "LD_PRELOAD",
        "PATH",
        "LANG",
        "TZ",
        "LD_LIBRARY_PATH",
        "SSL_CERT_FILE",
        "SECRETS_MANAGER_ENDPOINT",
        "_HANDLER",
        "_X_AMZN_TRACE_ID",
    }
    assert outcome.result["ODD"] == odd
    assert outcome.log.count("/none.so") == 1, "the programs that build the sandbox must not have tried to load it"


@pytest.mark.parametrize("how", ["", "-H 'Transfer-Encoding: chunked' -H 'Expect: 100-continue'"])
def test_custom_runtime_can_post_its_response(account: Account, how: str) -> None:
    assert run_shell(account, f"answer {how} </tmp/event", {"a": "b" * 5000}).result == {"a": "b" * 5000}


@pytest.mark.parametrize(
    ("lines", "error"),
    [
        ("exit 0", "Runtime.ExitError"),
        ("kill -SEGV $$", "Runtime.ExitError"),
        ("head -c 100000 /dev/urandom >/dev/stderr; exit 3", "Runtime.ExitError"),
        ("id=other; echo 1 | answer", "Runtime.ExitError"),
        (r"printf '\377\376' | answer", "Runtime.InvalidResponse"),
        ("head -c 250000 /dev/zero | answer", "Runtime.InvalidResponse"),
        ("yes | head -c 300000 | answer; sleep 20", "Function.ResponseSizeTooLarge"),
        ("yes", "Runtime.TooMuchOutput"),
        ("for i in 1 2 3 4; do dd if=/dev/zero bs=50M | sleep 60 & done; wait", "Runtime.OutOfMemory"),
    ],
)
def test_a_program_that_misbehaves_fails(account: Account, lines: str, error: str) -> None:
    assert run_shell(account, lines).error == error


def test_nothing_outlives_an_invocation(account: Account) -> None:
    sleep = unique_sleep_command()
    assert run_shell(account, f"trap '' TERM; setsid {sleep} & {sleep}", timeout=1).error == "Sandbox.Timedout"
    assert run_shell(account, f"touch /tmp/left; setsid {sleep} & exit 1").error == "Runtime.ExitError"
    wait_for(lambda: not is_running(sleep), 20, "the end of its processes")
    assert run_shell(account, "[ -e /tmp/left ] || echo 1 | answer").result == 1


def test_processes_are_limited(account: Account) -> None:
    assert (
        10
        < run_python(
            account,
            """
        for count in range(100):
            try:
                os.posix_spawn("/bin/sleep", ["sleep", "60"], {})
            except BlockingIOError:
                return count
        """,
        ).result
        < 24
    )


def check_confinement(account: Account, *hidden: Path) -> None:
    assert (
        run_shell(
            account,
            """
        found=$(
            echo "$HIDDEN" | while read -r path; do [ ! -e "$path" ] || echo "sees $path"; done
            for folder in / /etc /dev /dev/shm /usr/lib /var/task; do [ ! -w $folder ] || echo "writes $folder"; done
            [ "$(stat -c %u /bin/)" != "$(id -u)" ] || echo "owns the system"
            grep -q 'CapEff:.0*$' /proc/self/status || echo "has capabilities"
            grep ' /proc proc ' /proc/mounts | tail -1 | grep -q ' ro,' || echo "writes /proc"
            grep -q 'Seccomp:.2' /proc/self/status || echo "has no filter"
            [ "$(ls /proc/self/fd | wc -l)" = 4 ] || echo "has descriptors"
            ! grep -qs -e '--work[-]dir' /proc/[0-9]*/cmdline || echo "sees the runner"
            ! head -c 5M /dev/zero >/tmp/large || echo "fills memory")
        echo '"'$found'"' | answer
        """,
            HIDDEN="\n".join(map(str, (account.node.data, Path(__file__), *hidden))),
        ).result
        == ""
    )


def test_program_is_isolated_from_the_host(account: Account) -> None:
    check_confinement(account, account.node.directory / "runner")


@pytest.mark.skipif(os.getuid() != 0, reason="the other tests have a runner that is not root")
def test_non_root_runner_confines_programs(own_node: Node) -> None:
    account = Account(own_node)
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)
        with running_runner(own_node, Path(directory), "--tmp-mib", 4, user=65534):
            check_confinement(account, Path(directory))
            assert run_shell(account, "dd if=/dev/zero bs=200M | sleep 60").error == "Runtime.OutOfMemory"


def test_port_and_id_are_not_enough_to_take_or_answer_an_event(account: Account) -> None:
    """The port and the request ID are all that another function could find out."""
    assert run_shell(
        account,
        """
        port=${AWS_LAMBDA_RUNTIME_API#*:}
        ask() { route=$1; shift; curl -s -o /dev/null -w '%{http_code}' "$@" "http://127.0.0.1:$port/2018-06-01/runtime/invocation/$route"; }
        echo "[$(ask next), $(ask $id/response -d 1), $(ask $id/error -d 1 -H "Host: r0.runtime.internal:$port")]" | answer
        """,
    ).result == [403, 403, 403]


@LONG
def test_concurrent_invocations_get_their_own_events(account: Account) -> None:
    function = account.function("any", zipped({"bootstrap": BOOTSTRAP + "answer </tmp/event", "large": bytes(2 << 20)}))
    with ThreadPoolExecutor(20) as pool:
        assert list(pool.map(lambda number: account.invoke(function, [number]).result[0], range(20))) == list(range(20))


def test_malicious_zips_cannot_touch_files_outside(account: Account, tmp_path: Path) -> None:
    (tmp_path / "mine").touch(0o600)
    assert run_shell(account, "", files={"../out": "x"}).error == "Function.InvalidCode"
    assert run_shell(account, "", files={"link": tmp_path, "link/out": "x"}).error is not None
    assert (
        run_shell(account, "[ -L link ] && [ ! -e link ] && echo 1 | answer", files={"link": tmp_path / "mine"}).result
        == 1
    )
    assert [(path.name, path.stat().st_mode & 0o777) for path in tmp_path.iterdir()] == [("mine", 0o600)]
    assert run_shell(account, "", files={"bootstrap": "not executable"}).error == "Runtime.InvalidEntrypoint"


def test_zip_with_unzip_warnings_is_refused_with_the_cause(account: Account) -> None:
    def single_file_zip(name: str, system: int = 3, method: int = zipfile.ZIP_STORED) -> bytes:
        content = io.BytesIO()
        entry = zipfile.ZipInfo(name)
        entry.create_system = system
        with zipfile.ZipFile(content, "w") as archive:
            archive.writestr(entry, "x" * 50, method)
        return content.getvalue()

    encrypted = bytearray(single_file_zip("file"))
    for flags in (6, encrypted.find(b"PK\1\2") + 8):
        encrypted[flags] |= 1
    causes = {
        "backslashes": single_file_zip("lib\\file", system=0),
        "begin with a slash": single_file_zip("/file"),
        "with '../'": single_file_zip("../file"),
        "is encrypted": bytes(encrypted),
        "compressed by a method": single_file_zip("file", method=zipfile.ZIP_LZMA),
        "is damaged": single_file_zip("file").replace(b"xxx", b"yyy"),
    }
    for cause, code in causes.items():
        outcome = account.invoke(account.function("any", code))
        assert outcome.error == "Function.InvalidCode" and cause in outcome.answer["errorMessage"]


def test_system_libraries_take_precedence_over_bundled_ones(account: Account) -> None:
    code = (
        "import ctypes, zlib\ndef handler(event, context):\n    return ctypes.CDLL('libmine.so').zlibVersion() != 0\n"
    )
    system = next(Path("/usr/lib").glob("*-linux-gnu/libz.so.1"))
    files = {
        "main.py": code,
        "libz.so.1": "no library",
        "lib/libc.so.6": "no library",
        "lib/libmine.so": system.read_bytes(),
    }
    assert account.invoke(account.function("main.handler", zipped(files), runtime="python3.12")).result is True
    assert run_shell(account, "echo 1 | answer", files={"libz.so.1": "no library"}).result == 1


def test_each_event_has_a_trace_id(account: Account) -> None:
    first, second = (run_python(account, "return os.environ['_X_AMZN_TRACE_ID']").result for _ in range(2))
    assert re.fullmatch("Root=1-[0-9a-f]{8}-[0-9a-f]{24};Parent=[0-9a-f]{16};Sampled=0", first) and first != second


def test_failed_step_logs_secret_arn_and_cause_but_no_program_error_text(account: Account) -> None:
    def warning(function: str) -> dict:
        arn = account.secrets.create_secret(Name=new_name(), SecretString="{}")["ARN"]
        account.secrets.rotate_secret(SecretId=arn, RotationLambdaARN=function)
        wait_for_event(account.node, arn, rotation(account.node, arn)["VersionId"], "stepFailed")
        account.secrets.cancel_rotate_secret(SecretId=arn)
        lines = [line for line in (account.node.directory / "runner" / "log").read_text().splitlines() if arn in line]
        assert lines and "its own words" not in lines[0]
        return json.loads(lines[0])

    entry = warning(account.function("conclave.generated", JSON_KEY="token"))
    assert entry["level"] == "warning" and "createSecret" in str(entry) and "no member 'token'" in str(entry)
    code = zipped({"main.py": "def handler(event, context): raise KeyError('its own words')"})
    assert "conclave rotation show" in str(warning(account.function("main.handler", code, runtime="python3.12")))


@LONG
def test_zip_with_an_understated_size_is_refused(account: Account) -> None:
    size = (251 << 20) + 12345
    code = zipped({"bootstrap": bytes(size)}).replace(size.to_bytes(4, "little"), (1000).to_bytes(4, "little"))
    assert account.invoke(account.function("any", code)).error == "Function.InvalidCode"


def test_the_cache_is_bounded(account: Account) -> None:
    name = new_name("")
    for _ in range(3):
        assert run_shell(account, f"wc -c <{name} | answer", files={name: os.urandom(600_000)}).result == 600_000
    assert len(list((account.node.directory / "runner" / "work").rglob(name))) == 1


def test_stop_kills_and_reports_invocations_after_the_grace_period(own_node: Node, tmp_path: Path) -> None:
    sleep = unique_sleep_command()
    with ThreadPoolExecutor() as pool, running_runner(own_node, tmp_path, "--shutdown-grace-seconds", 0) as runner:
        outcome = pool.submit(run_shell, Account(own_node), sleep)
        wait_for(lambda: is_running(sleep), 25, "the function to run")
        assert runner.stop() == 0 and not is_running(sleep)
        assert outcome.result().error == "Runner.Stopped"


def test_killed_runner_leaves_no_processes(own_node: Node, tmp_path: Path) -> None:
    sleep = unique_sleep_command()
    with ThreadPoolExecutor() as pool, running_runner(own_node, tmp_path) as runner:
        pool.submit(run_shell, Account(own_node), sleep)
        wait_for(lambda: is_running(sleep), 25, "the function to run")
        runner.kill()
        own_node.kill()
        wait_for(lambda: not is_running(sleep), 20, "the function to end")


@LONG
@pytest.mark.skipif(not can_change_hosts(), reason="needs a mount namespace")
@pytest.mark.parametrize("setting", [0, 1])
def test_ubuntu_namespace_restriction_is_mentioned_only_if_enabled(
    own_node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, setting: int
) -> None:
    """A test directory is mounted over /proc/sys/kernel, in a mount namespace that only the runner uses."""
    (tmp_path / "kernel").mkdir()
    (tmp_path / "kernel" / "apparmor_restrict_unprivileged_userns").write_text(f"{setting}\n")
    scripts = {
        "bwrap": "echo 'bwrap: setting up uid map: Permission denied'; exit 1",
        "conclave": f"""exec unshare --mount sh -c 'mount --bind {tmp_path}/kernel /proc/sys/kernel && exec "$0" "$@"' '{executable()}' "$@\"""",
    }
    for name, script in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setattr("support.runner.executable", lambda: str(tmp_path / "conclave"))
    with running_runner(own_node, tmp_path, PATH=f"{tmp_path}:/usr/bin:/bin") as runner:
        assert "uid map" in runner.log and ("kernel.apparmor_restrict_unprivileged_userns=1" in runner.log) == bool(
            setting
        )


def test_without_a_sandbox_programs_fail_but_built_in_functions_run(own_node: Node, tmp_path: Path) -> None:
    account = Account(own_node)
    with running_runner(own_node, tmp_path, PATH=str(tmp_path)) as runner:
        assert (
            "install bubblewrap" in runner.log and "install bubblewrap" in run_shell(account, "").answer["errorMessage"]
        )
        (tmp_path / "bwrap").write_text("#!/bin/sh\necho 'bwrap: not here'; exit 1\n")
        (tmp_path / "bwrap").chmod(0o755)
        assert "bwrap: not here" in run_shell(account, "").answer["errorMessage"]
        assert account.invoke(account.function("conclave.generated")).error == "Function.InvalidEvent"
