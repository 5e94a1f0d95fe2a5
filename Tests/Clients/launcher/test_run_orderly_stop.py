"""Under a supervising `conclave run`, each signal arrives once, and a program stops its own children."""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import sys
from pathlib import Path
from typing import Any

import pytest

from support.launched import LaunchedScript, children, run_script, state
from support.marks import LONG
from support.node import STOP_SECONDS, Node
from support.programs import conda
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

RESTART = ["--restart", "--restart-delay-seconds", 0]
PYTHON = shlex.quote(sys.executable)
# Prints each signal until SIGTSTP; unlike a handler, the wakeup descriptor merges none. The job dies of SIGTERM.
POOL = """
import os, signal, socket, subprocess, sys, time
reader, writer = os.pipe2(0)
os.set_blocking(writer, False)
signal.set_wakeup_fd(writer)
for number in signal.SIGTERM, signal.SIGUSR1, signal.SIGTSTP:
    signal.signal(number, lambda *_: None)
server = "listen" in sys.argv and socket.create_server(("127.0.0.1", 0))
client = server and socket.create_connection(server.getsockname())
if "accept" in sys.argv:
    server.accept()
job = subprocess.Popen(["sleep", "1000"], start_new_session=True)
with open("pids", "w") as file:
    print(os.getpid(), job.pid, file=file)
os.write(1, b"started\\n")
while (number := os.read(reader, 1)[0]) != signal.SIGTSTP:
    if "close" in sys.argv:
        server.close()
    os.write(1, signal.Signals(number).name.encode() + b"\\n")
print("job running" if job.poll() is None else "job lost", flush=True)
job.kill()
job.wait()
time.sleep(2 if "linger" in sys.argv else 0)
"""
# The ways in which a shell script starts a command.
WRAPPERS = {
    "exec": "exec {}",
    "shell": "{}; true",
    "trap": "trap : TERM USR1; {}; true",
    "forwarding trap": "trap 'kill $p' TERM; {} & p=$!; while kill -0 $p 2>/dev/null; do wait $p; done",
    "bash": """exec bash -c "trap 'kill \\$p' TERM; {} & p=\\$!; wait \\$p; wait \\$p" """,
    "timeout": "exec timeout --foreground 100 {}",
    "setsid": "setsid {}; true",
    "npm": "exec npm start --silent --no-update-notifier",
}


def wrappers(quick: str) -> list:
    return [pytest.param(name, marks=[] if name == quick else [LONG]) for name in WRAPPERS]


def wrapped(wrapper: str, command: str, folder: Path) -> str:
    if wrapper != "npm":
        return WRAPPERS[wrapper].format(command)
    (folder / "package.json").write_text(f'{{"scripts": {{"start": "{command}"}}}}')
    npm = Path(shutil.which("npm") or conda("nodejs=20") / "bin" / "npm")
    return f"PATH={shlex.quote(str(npm.parent))}:$PATH; {WRAPPERS[wrapper]}"


@pytest.fixture
def pool(tmp_path: Path) -> str:
    (tmp_path / "pool.py").write_text(POOL)
    return f"{PYTHON} -IS pool.py"


def pool_pids(app: LaunchedScript) -> list[int]:
    return [int(word) for word in (app.directory / "pids").read_text().split()]


def finish(app: LaunchedScript) -> list[str]:
    """Ends the pool once it has been asked to stop, and `run` has nothing more to send. Returns the pool's output."""
    app.wait_for("SIGTERM")
    # `run` forwards signals in order, and this one through any wrapper, so a second SIGTERM would come before it.
    app.process.send_signal(signal.SIGTSTP)
    wait_for(lambda: any(line.startswith("job") for line in app.lines), STOP_SECONDS, "the pool's last line")
    app.process.send_signal(signal.SIGCONT)
    return app.lines


@pytest.mark.parametrize("wrapper", wrappers(quick="forwarding trap"))
def test_sigterm_reaches_the_server_once_and_not_its_children(
    node: Node, env_option: list, wrapper: str, pool: str, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, "--restart", script=wrapped(wrapper, pool, tmp_path)) as app:
        app.wait_for("started")
        app.process.terminate()
        assert finish(app) == ["started", "SIGTERM", "job running"]

        def has_exited() -> bool:
            # The first SIGCONT may have come just before `run` suspended itself.
            app.process.send_signal(signal.SIGCONT)
            return app.process.poll() is not None

        wait_for(has_exited, STOP_SECONDS, "`run` to exit")


@pytest.mark.parametrize("mode", ["--restart", pytest.param("--mask", marks=LONG)])
def test_signal_to_the_process_group_arrives_once(
    node: Node, env_option: list, mode: str, pool: str, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, mode, script=f"exec {pool}") as app:
        app.wait_for("started")
        os.killpg(app.process.pid, signal.SIGUSR1)
        app.wait_for("SIGUSR1")
        os.killpg(app.process.pid, signal.SIGTERM)
        assert finish(app) == ["started", "SIGUSR1", "SIGTERM", "job running"]


@LONG
def test_signal_to_the_process_group_is_forwarded_to_a_program_that_left_it(
    node: Node, env_option: list, pool: str, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, "--restart", script=f"exec setsid {pool}") as app:
        app.wait_for("started")
        os.killpg(app.process.pid, signal.SIGTERM)
        assert finish(app) == ["started", "SIGTERM", "job running"]


@LONG
@pytest.mark.parametrize("prefix", ["", "setsid"])
def test_signal_to_each_process_of_a_unit_arrives_once(
    node: Node, env_option: list, prefix: str, pool: str, tmp_path: Path
) -> None:
    unit = ["env", "INVOCATION_ID=1", f"MANAGERPID={os.getpid()}"]
    with run_script(node, tmp_path, *env_option, "--restart", script=f"exec {prefix} {pool}", through=unit) as app:
        app.wait_for("started")
        for pid in [app.process.pid, *children(app.process.pid)]:
            os.kill(pid, signal.SIGTERM)
        assert finish(app) == ["started", "SIGTERM", "job running"]


@LONG
def test_witness_cannot_be_mistaken_for_conclave_and_ends_with_it(
    node: Node, env_option: list, pool: str, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, "--restart", script=f"exec {pool}") as app:
        app.wait_for("started")
        (witness,) = set(children(app.process.pid)) - set(pool_pids(app))
        for file in ("comm", "cmdline"):
            assert Path(f"/proc/{witness}/{file}").read_text().strip("\0\n") == "signal-witness"
        os.kill(pool_pids(app)[0], signal.SIGTSTP)
        assert (app.status(), state(witness)) == (0, "")


@LONG
@pytest.mark.timeout(120)
def test_worker_outlasts_the_default_grace_period_unless_clients_wait_or_a_period_is_given(
    node: Node, sm: Any, name: str, pool: str, tmp_path: Path
) -> None:
    def start(folder: str, argument: str, *options: object) -> Any:
        (tmp_path / folder).mkdir()
        shutil.copy(tmp_path / "pool.py", tmp_path / folder)
        script = f"{pool} {argument}; true"
        return run_script(node, tmp_path / folder, "--env", f"A={name}", *RESTART, *options, script=script)

    sm.create_secret(Name=name, SecretString="1")
    with (
        start("worker", "linger") as worker,
        start("metrics", "listen accept linger") as metrics,
        start("hung", "listen") as hung,
        start("closed", "listen accept close") as closed,
        start("limited", "", "--shutdown-grace-seconds", 1) as limited,
    ):
        apps = [worker, metrics, hung, closed, limited]
        for app in apps:
            app.wait_for("started")
        # Like a worker with threads, it now has no child process.
        os.kill(pool_pids(worker)[1], signal.SIGKILL)
        sm.put_secret_value(SecretId=name, SecretString="2")
        wait_for(
            lambda: all("finish its jobs" in app.log for app in apps[:2]), 60, "the end of the grace period", every=0.5
        )
        assert finish(worker)[:3] == ["started", "SIGTERM", "job lost"]
        assert finish(metrics)[:3] == ["started", "SIGTERM", "job running"]
        for app in apps:
            app.wait_for("started", count=2)
            os.kill(pool_pids(app)[1], signal.SIGKILL)
        assert ["did not stop in time" in app.log for app in apps] == [False, False, True, True, True]


# Both run one job, which ends once the server has begun to stop.
JOB = """
import os, pathlib, time

def job():
    if os.environ["A"] == "1":
        os.write(1, b"working\\n")
        while not pathlib.Path("may-finish").exists():
            time.sleep(0.05)
    os.write(1, f"finished {os.environ['A']}\\n".encode())
"""
CELERY = """
from celery import Celery, signals

folders = dict.fromkeys(["data_folder_in", "data_folder_out", "control_folder"], "queue")
app = Celery(broker="filesystem://", broker_transport_options=folders)
task = app.task(job, name="job")
signals.worker_ready.connect(lambda **_: task.delay(), weak=False)
signals.worker_shutting_down.connect(lambda **_: pathlib.Path("may-finish").touch(), weak=False)
"""
GUNICORN = """
import socket

def app(environ, start_response):
    job()
    start_response("200 OK", [])
    return []

def when_ready(server):
    server.client = socket.create_connection(server.LISTENERS[0].getsockname())
    server.client.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
    stop = server.stop
    server.stop = lambda *arguments: (pathlib.Path("may-finish").touch(), stop(*arguments))
"""


@LONG
@pytest.mark.skipif(sys.version_info < (3, 11), reason="the pinned releases need Python 3.11")
@pytest.mark.parametrize("wrapper", ["exec", "shell", "npm"])
@pytest.mark.parametrize(
    "source, arguments",
    [
        (CELERY, "celery --app shop worker --concurrency 1 --without-mingle --without-gossip"),
        (GUNICORN, "gunicorn --config shop.py --bind 127.0.0.1:0 shop:app"),
    ],
    ids=["celery", "gunicorn"],
)
def test_running_job_finishes_at_a_restart(
    node: Node, sm: Any, name: str, wrapper: str, source: str, arguments: str, tmp_path: Path
) -> None:
    (tmp_path / "shop.py").write_text(JOB + source)
    (tmp_path / "queue").mkdir()
    sm.create_secret(Name=name, SecretString="1")
    script = wrapped(wrapper, f"{PYTHON} -m {arguments}", tmp_path)
    with run_script(node, tmp_path, "--env", f"A={name}", *RESTART, script=f"export HOME=$PWD; {script}") as app:
        app.wait_for("working")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("finished 2")
        assert "finished 1" in app.lines, app.log
