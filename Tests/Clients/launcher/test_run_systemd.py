"""`conclave run` between systemd and a program: sockets and notifications. Tests/Deploy runs a real unit."""

from __future__ import annotations

import os
import shlex
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.launched import IDLE, run_script
from support.manual import blocks
from support.marks import LONG, long_cases
from support.node import START_SECONDS, Node, executable, new_name
from support.notify_socket import NotifySocket
from support.programs import system_program
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

RESTART = ["--restart", "--restart-delay-seconds", 0]


class Manager(NotifySocket):
    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
        self.through = ["env", f"NOTIFY_SOCKET={name}"]
        self.senders: set[int] = set()
        # What came with descriptors, and the files that they were.
        self.files: dict[str, list[str]] = {}

    def lines_until(self, last: str) -> list[str]:
        lines: list[str] = []
        while last not in lines:
            text, parts, _, _ = self.recvmsg(4096, 1024)
            lines += text.decode().splitlines()
            for _, kind, data in parts:
                numbers = memoryview(data).cast("i")
                if kind == socket.SCM_CREDENTIALS:
                    self.senders.add(numbers[0])
                    continue
                self.files[lines[-1]] = [os.readlink(f"/proc/self/fd/{number}") for number in numbers]
                for number in numbers:
                    os.close(number)
        return lines


@pytest.fixture
def manager(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Manager]:
    is_abstract = getattr(request, "param", "path") == "abstract"
    with Manager(new_name("@conclave-") if is_abstract else str(tmp_path_factory.mktemp("n") / "notify")) as made:
        yield made


def python(source: str) -> str:
    """A shell command that becomes this program, which can call `notify`."""
    start = """
import os, signal, socket, time
def notify(text, *descriptors):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        sender.connect(os.environ["NOTIFY_SOCKET"])
        socket.send_fds(sender, [text.encode()], descriptors)
"""
    return f"exec {shlex.quote(sys.executable)} -ISuc {shlex.quote(start + source)}"


@pytest.mark.parametrize("mode", ["--restart", *long_cases("--mask", "--quiet", "process 1")])
def test_variables_that_name_the_main_process_name_the_program(
    node: Node, env_option: list, mode: str, tmp_path: Path
) -> None:
    names = ["LISTEN_PID", "WATCHDOG_PID", "SYSTEMD_EXEC_PID"]
    through = ["sh", "-c", f'exec env {"=$$ ".join(names)}=$$ LISTEN_FDNAMES=web "$@" 3</dev/zero', "sh"]
    if mode == "process 1":
        mode, container = "--quiet", ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]
        if subprocess.run([*container, "true"], capture_output=True).returncode != 0:
            pytest.skip("this machine allows no namespace of processes")
        through = container + through
    script = f"echo $$; printenv {' '.join(names)} LISTEN_FDNAMES; readlink /proc/$$/fd/3"
    with run_script(node, tmp_path, *env_option, mode, script=script, through=through) as app:
        assert (app.status(), app.lines) == (0, [app.lines[0]] * 4 + ["web", "/dev/zero"])


@LONG
@pytest.mark.parametrize("owner", ["$$", "1"])
def test_only_sockets_of_this_process_are_readdressed(node: Node, env_option: list, owner: str, tmp_path: Path) -> None:
    through = ["sh", "-c", f'LISTEN_PID={owner} LISTEN_PIDFDID=0 exec "$@"', "sh"]
    script = python("""
print(os.getpid(), os.fstat(os.pidfd_open(os.getpid())).st_ino)
print(os.environ["LISTEN_PID"], os.environ["LISTEN_PIDFDID"])""")
    with run_script(node, tmp_path, *env_option, "--restart", script=script, through=through) as app:
        assert (app.status(), app.lines[1]) == (0, app.lines[0] if owner == "$$" else "1 0")


@LONG
@pytest.mark.skipif(sys.version_info < (3, 11), reason="the pinned release of gunicorn needs Python 3.11")
def test_gunicorn_serves_an_activated_socket_through_a_restart(
    node: Node, sm: Any, name: str, manager: Manager, tmp_path: Path
) -> None:
    (tmp_path / "web.py").write_text("""
import os, pathlib, time
def app(environ, start_response):
    start_response("200 OK", [])
    return [os.environ["A"].encode()]
def on_exit(server):
    print("closed", flush=True)
    while os.environ["A"] == "1" and not pathlib.Path("may-exit").exists():
        time.sleep(0.05)
""")
    address = new_name("conclave-")

    def request() -> socket.socket | None:
        client = socket.socket(socket.AF_UNIX)
        client.settimeout(START_SECONDS)
        if client.connect_ex(f"\0{address}") != 0:
            client.close()
            return None
        client.sendall(b"GET / HTTP/1.0\r\n\r\n")
        return client

    def body(client: Any) -> bytes:
        with client, client.makefile("rb") as answer:
            return bytes(answer.read().rpartition(b"\n")[2])

    activate = [system_program("systemd-socket-activate", "systemd"), f"--listen=@{address}"]
    variables = [f"--setenv={variable}" for variable in [*node.client_environment(), "NOTIFY_SOCKET"]]
    script = f"HOME=$PWD exec {shlex.quote(sys.executable)} -m gunicorn --config web.py --bind 127.0.0.1:0 web:app"
    sm.create_secret(Name=name, SecretString="1")
    through = manager.through + activate + variables
    with run_script(node, tmp_path, "--env", f"A={name}", *RESTART, script=script, through=through) as app:
        assert body(wait_for(request, START_SECONDS, "the socket")) == b"1"
        manager.lines_until("READY=1")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("closed")
        queued = request()
        (tmp_path / "may-exit").touch()
        manager.lines_until("READY=1")
        assert (body(queued), manager.senders) == (b"2", {app.process.pid})


@LONG
@pytest.mark.parametrize("manager", ["path", "abstract"], indirect=True)
def test_systemd_notify_is_heard_from_the_main_process(
    node: Node, env_option: list, manager: Manager, tmp_path: Path
) -> None:
    user = "setpriv --reuid=65534" if os.geteuid() == 0 else ""
    notify = system_program("systemd-notify", "systemd")
    script = f"echo $NOTIFY_SOCKET; {user} {notify} --ready --status=up --pid=$$ WATCHDOG=1"
    with run_script(node, tmp_path, *env_option, "--restart", script=script, through=manager.through) as app:
        assert manager.lines_until("BARRIER=1") == ["READY=1", "STATUS=up", "WATCHDOG=1", "BARRIER=1"]
        # It succeeds only once every copy of the barrier's descriptor is closed.
        assert (app.status(), manager.senders) == (0, {app.process.pid})
        assert not Path(app.lines[0]).exists()


@LONG
def test_descriptors_are_relayed_but_nothing_from_outside_the_program(
    node: Node, env_option: list, manager: Manager, tmp_path: Path
) -> None:
    script = python("""
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print(os.environ["NOTIFY_SOCKET"])
signal.sigwait([signal.SIGTERM])
notify("STATUS=" + "x" * 5000)
notify("FDSTORE=1", os.open("/dev/zero", 0), os.open("/dev/null", 0))
notify("STOPPING=1")""")
    with run_script(node, tmp_path, *env_option, "--restart", script=script, through=manager.through) as app:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as stranger:
            stranger.sendto(b"READY=1", wait_for(lambda: app.lines, START_SECONDS, "the program to start")[0])
        app.process.terminate()
        assert manager.lines_until("STOPPING=1") == ["FDSTORE=1", "STOPPING=1"]
        assert manager.files == {"FDSTORE=1": ["/dev/zero", "/dev/null"]}


@LONG
def test_restart_feeds_the_watchdog_and_does_not_stop_the_unit(
    node: Node, sm: Any, name: str, manager: Manager, tmp_path: Path
) -> None:
    script = python("""
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
if os.environ["A"] == "2":
    time.sleep(1)
    notify("READY=1")
    time.sleep(1)
notify("STATUS=running " + os.environ["A"])
signal.sigwait([signal.SIGTERM])
notify(f"STOPPING=1\\nMAINPID={os.getpid()}\\nSTATUS=stopping")
time.sleep(1)
notify("STATUS=stopped")""")
    sm.create_secret(Name=name, SecretString="1")
    with run_script(node, tmp_path, "--env", f"A={name}", *RESTART, script=script, through=manager.through):
        assert manager.lines_until("STATUS=running 1") == ["STATUS=running 1"]
        sm.put_secret_value(SecretId=name, SecretString="2")
        assert set(manager.lines_until("STATUS=stopped")) == {"WATCHDOG=1", "STATUS=stopping", "STATUS=stopped"}
        assert set(manager.lines_until("READY=1")) == {"WATCHDOG=1", "READY=1"}
        assert manager.lines_until("STATUS=running 2") == ["STATUS=running 2"]


@LONG
def test_process_that_the_program_names_as_main_takes_its_place(
    node: Node, sm: Any, name: str, manager: Manager, tmp_path: Path
) -> None:
    notify = system_program("systemd-notify", "systemd")
    daemon = f"""trap "exit 7" TERM; while kill -0 $$; do sleep 0.05; done; echo "alone $A"; {IDLE}"""
    script = f"({daemon}) & {notify} --no-block --pid=$!"
    sm.create_secret(Name=name, SecretString="1")
    with run_script(node, tmp_path, "--env", f"A={name}", *RESTART, script=script, through=manager.through) as app:
        app.wait_for("alone 1")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("alone 2")
        app.process.terminate()
        assert app.status() == 7


@LONG
@pytest.mark.parametrize(
    "page, heading", [("rotation-guide", "Start the application"), ("agent", "On a virtual machine")]
)
def test_documented_unit_is_valid_and_never_gives_up(page: str, heading: str, tmp_path: Path) -> None:
    unit = blocks(f"docs/use/{page}.md", heading)[0]
    # By default, systemd gives up at the sixth start within ten seconds.
    assert {"Restart=on-failure", "RestartSec=5", "After=network-online.target"} <= set(unit.splitlines())
    file = tmp_path / "shop.service"
    file.write_text(unit.replace("ExecStart=conclave", f'ExecStart="{executable()}"'))
    done = subprocess.run([system_program("systemd-analyze", "systemd"), "verify", file], capture_output=True)
    assert done.returncode == 0 and b"shop.service" not in done.stderr, done.stderr
