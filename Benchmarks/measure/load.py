"""Load on a server: wrk with requests that were made before, and what a Python process can send."""
from __future__ import annotations

import ctypes
import itertools
import json
import os
import resource
import statistics
import string
import subprocess
import threading
import time
import uuid
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Callable, Iterable, List, Protocol, Sequence

from support.node import plain_environment
from support.signing import SignedRequest
from support.wire import Closed, Connection

from .table import say

SCRIPT = Path(__file__).resolve().parents[1] / "requests.lua"

CONNECTIONS = 64
VALUE_BYTES = 1024
# A PutSecretValue run spreads over secrets so that none nears the limit of about 100 versions.
VERSIONS_PER_SECRET = 60
RESTART_SECONDS = 120
# Three idle nodes need less.
QUIET_CORES = 0.2


def without_trail() -> list[str]:
    """Options of a node. The fleet and `--audit` measure the trail; the other rows leave it out."""
    return ["--audit", "false"]


def value() -> str:
    """1 KiB of letters and digits."""
    letters = string.ascii_letters + string.digits
    return "".join(letters[byte % len(letters)] for byte in os.urandom(VALUE_BYTES))


def raise_file_limit() -> None:
    """Lets this process, and those that it starts later, open thousands of connections."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


def token(number: int) -> str:
    return f"{number:032d}"


# ---------------------------------------------------------------- wrk


@dataclass
class Load:
    """One run of wrk."""

    requests_per_second: float
    p50_milliseconds: float
    p99_milliseconds: float
    server_cores: float
    load_cores: float
    count: int


def cpu_seconds(pids: Sequence[int]) -> float:
    """By each process's own clock: /proc/PID/stat counts in hundredths of a second, too coarse for an idle server."""
    return sum(time.clock_gettime(processor_clock(pid)) for pid in pids)


def children_seconds() -> float:
    """The processor time of this process's children that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def processor_clock(pid: int) -> int:
    clock = ctypes.c_int()
    error = ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock))
    if error:
        raise OSError(error, os.strerror(error), str(pid))
    return clock.value


def wrk_command(
    url: str, requests: Sequence[bytes], file: Path, *, again: bool, seconds: int, threads: int, connections: int = CONNECTIONS
) -> List[str]:
    """Writes the requests into the file."""
    file.write_bytes(b"\0".join([*requests, b""]))
    return [
        "wrk", "-t", str(threads), "-c", str(connections), "-d", f"{seconds}s", "--timeout", "10s", "-s", str(SCRIPT), url, "--",
        str(file), str(threads), "again" if again else "once",
    ]


def wrk_environment() -> dict[str, str]:
    """A machine's own openssl.cnf may ask for slow elliptic curves, and 256 handshakes then take half a second."""
    return {**plain_environment(), "OPENSSL_CONF": os.devnull}


class LoadFailed(SystemExit):
    """A server has refused requests, or answered none."""


def wrk_result(url: str, output: str, *, allows_errors: bool = False) -> Any:
    line = next((line for line in output.splitlines() if line.startswith("RESULT ")), None)
    if line is None:
        raise SystemExit(f"wrk failed: {output}")
    result = json.loads(line[len("RESULT "):])
    if (result["refused"] and not allows_errors) or not result["count"]:
        raise LoadFailed(f"{url} refused requests, or answered none: {result}")
    if result["broken"] and not allows_errors:
        say(f"  note: {result['broken']} broken connections at {url}")
    return result


def wrk(
    url: str, requests: Sequence[bytes], place: Path, *, again: bool, seconds: int, threads: int, pids: Sequence[int]
) -> Load:
    """Sends the requests one after the other, each once or `again` from the beginning, until the time is up. `pids` are the servers'."""
    file = place / "requests"
    command = wrk_command(url, requests, file, again=again, seconds=seconds, threads=threads)
    before, children = cpu_seconds(pids), resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, capture_output=True, text=True, timeout=seconds + 60, env=wrk_environment())
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    file.unlink()
    result = wrk_result(url, done.stdout + done.stderr)
    busy = result["busy_microseconds"] / 1e6
    used = after.ru_utime + after.ru_stime - children.ru_utime - children.ru_stime
    return Load(result["rate"], result["p50"] / 1e3, result["p99"] / 1e3, (cpu_seconds(pids) - before) / busy, used / busy, result["count"])


def median(loads: Sequence[Load], of: Callable[[Load], float]) -> float:
    return statistics.median(of(load) for load in loads)


# ---------------------------------------------------------------- from Python


class Target(Protocol):
    """A node as its clients see it."""

    def sign(self, operation: str, members: Any) -> SignedRequest: ...
    def connect(self, *, timeout: float = 20) -> Connection: ...


def load_all(node: Target, operation: str, bodies: List[dict], *, connections: int = 32, depth: int = 8) -> float:
    """Signs them for `send_all`."""
    return send_all(node.connect, (node.sign(operation, members).render() for members in bodies), connections=connections, depth=depth)


def send_all(connect: Callable[..., Connection], requests: Iterable[bytes], *, connections: int, depth: int) -> float:
    """Sends all of them, each once, over kept connections with some in flight on each; every answer must be 200.
    Seconds that it took."""
    unsent = iter(requests)
    lock, connecting = threading.Lock(), threading.Lock()
    failures: List[BaseException] = []

    def work() -> None:
        try:
            # Under valgrind, many handshakes at once outlast the node's time limit.
            with connecting:
                connection = connect(timeout=60)
            with connection:
                while True:
                    with lock:
                        chunk = list(itertools.islice(unsent, depth))
                    if not chunk or failures:
                        return
                    connection.send(b"".join(chunk))
                    for _ in chunk:
                        answer = connection.read_answer()
                        if answer.status != 200:
                            raise AssertionError(f"status {answer.status}: {answer.body[:300]!r}")
        except BaseException as error:
            failures.append(error)

    began = time.monotonic()
    threads = [threading.Thread(target=work) for _ in range(connections)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failures:
        raise failures[0]
    return time.monotonic() - began


def secret_name(number: int) -> str:
    return f"size/{number:06d}"


def create_secrets(node: Target, numbers: Sequence[int]) -> float:
    """With a value of 1 KiB each. Seconds that it took."""
    text = value()
    return load_all(
        node, "CreateSecret",
        [{"Name": secret_name(number), "ClientRequestToken": token(number), "SecretString": f"{number:08d}{text[8:]}"} for number in numbers],
    )


def seconds_until_answer(start: Callable[[], Any], node: Target, name: str) -> float:
    """From the start of the process to a signed answer with a value."""
    began = time.monotonic()
    start()
    while time.monotonic() - began < RESTART_SECONDS:
        try:
            with node.connect() as connection:
                answer = connection.exchange(node.sign("GetSecretValue", {"SecretId": name}).render())
        except (Closed, OSError):
            time.sleep(0.001)
            continue
        if answer.status == 200:
            return time.monotonic() - began
        assert answer.status >= 500, answer
    raise AssertionError("the node does not come back")


def secrets_for_puts(node: Target, count: int, prefix: str) -> List[str]:
    """Names of new secrets without a value, so many that `count` versions may be put into them."""
    names = [f"{prefix}/{number:06d}" for number in range(-(-count // VERSIONS_PER_SECRET))]
    load_all(node, "CreateSecret", [{"Name": name, "ClientRequestToken": token(number)} for number, name in enumerate(names)])
    return names


def signed_puts(node: Target, names: Sequence[str], count: int) -> List[bytes]:
    """PutSecretValue requests with a token of its own each."""
    text = value()
    return [
        node.sign(
            "PutSecretValue", {"SecretId": names[number % len(names)], "ClientRequestToken": str(uuid.uuid4()), "SecretString": text}
        ).render()
        for number in range(count)
    ]


def wait_until_quiet(pids: Sequence[int]) -> None:
    """Until the servers have done what they put off: commits, dates of access, copies of the trail."""
    for _ in range(100):
        before = cpu_seconds(pids)
        time.sleep(0.1)
        if cpu_seconds(pids) - before < 0.1 * QUIET_CORES:
            return
