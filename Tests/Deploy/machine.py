"""A minimal Debian machine in systemd-nspawn, with its own root file system, systemd, and an isolated
loopback network.
"""

from __future__ import annotations

import ctypes
import os
import shutil
import signal
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from support.waiting import wait_for

BOOT_SECONDS = 60
CLONE_NEWNET = 0x40000000
ENVIRONMENT = {
    "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
    "DEBIAN_FRONTEND": "noninteractive",
    "LC_ALL": "C.UTF-8",
    "PAGER": "cat",
}


class Failure(Exception):
    pass


def run(*command: object, check: bool = True, typed: str = "", **options: object) -> subprocess.CompletedProcess:
    done = subprocess.run(
        [*map(str, command)],
        input=typed,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        **options,
    )
    if check and done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))}: status {done.returncode}\n{done.stdout[-4000:]}")
    return done


def enter_network_namespace(network: IO[str]) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def bootstrap(root: Path, release: str | None = None) -> None:
    """Installs a minimal Debian with systemd from the host's apt mirror. `release` defaults to the host's release."""
    targets = run(
        "apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)", "Created-By: Packages"
    ).stdout.split()
    mirror, own_release = targets[:2]
    run("debootstrap", "--variant=minbase", "--include=sudo,systemd,systemd-sysv", release or own_release, root, mirror)
    # Set the host name as Debian's installer does, because sudo resolves it.
    (root / "etc/hostname").write_text("machine\n")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n127.0.1.1 machine\n")
    apt_settings = [
        line
        for line in run("apt-config", "dump").stdout.splitlines()
        if line.startswith(("Acquire::http", "Acquire::Check-"))
    ]
    (root / "etc/apt/apt.conf.d/00mirror").write_text("\n".join(apt_settings) + "\n")


def make_cgroups() -> list[Path]:
    """Creates a control group below this process's, in each hierarchy in which systemd tracks its units.

    Machines that share one would take each other's services for their own, and stop them.
    """
    root = Path("/sys/fs/cgroup")
    mounts = {"name=systemd": root / "systemd", "": root if (root / "cgroup.procs").exists() else root / "unified"}
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    name = f"conclave-{uuid.uuid4().hex}"
    groups = [mount / own[kind][1:] / name for kind, mount in mounts.items() if kind in own and mount.exists()]
    for group in groups:
        group.mkdir()
    return groups


class Machine:
    def __init__(self, root: Path) -> None:
        self.root = root
        # Directories of the host that the machine gets when it boots, by their path on the machine.
        self.mounts: dict[str, Path] = {}
        self._container: subprocess.Popen | None = None
        self._init: int | None = None
        self._cgroups: list[Path] = []

    def install(self, package: Path) -> str:
        """Installs a package. Its dependencies come from the mirror, which is reachable only before the
        machine boots.
        """
        shutil.copy(package, self.root / "root")
        done = self.run(
            "apt-get", "install", "--yes", "--no-install-recommends", "--allow-downgrades", f"/root/{package.name}"
        )
        (self.root / "root" / package.name).unlink()
        return done.stdout

    def boot(self, beside: Machine | None = None, namespace: str | None = None) -> None:
        """Boots on a private network, on that of the running machine `beside`, or in the network `namespace`, a path."""
        log = self.root.with_suffix(".log")
        namespace = f"/proc/{beside._init}/ns/net" if beside else namespace
        network = f"--network-namespace-path={namespace}" if namespace else "--private-network"
        self._cgroups = make_cgroups()
        enter_cgroups = "".join(f"echo $$ >'{group}/cgroup.procs'; " for group in self._cgroups)
        with log.open("wb") as output:
            self._container = subprocess.Popen(
                [
                    *("sh", "-ec", enter_cgroups + 'exec "$0" "$@"'),
                    "systemd-nspawn",
                    "--register=no",
                    "--keep-unit",
                    network,
                    *(f"--bind={source}:{target}" for target, source in self.mounts.items()),
                    "--quiet",
                    "--boot",
                    "--directory",
                    str(self.root),
                ],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
            )

        def is_up() -> bool:
            if self._container is not None and self._container.poll() is not None:
                raise Failure(log.read_text(errors="replace")[-2000:])
            children = Path(f"/proc/{self._container.pid}/task/{self._container.pid}/children").read_text().split()
            self._init = int(children[0]) if children else None
            return self._init is not None and self.run(
                "systemctl", "is-system-running", check=False
            ).stdout.strip() in ("running", "degraded")

        wait_for(is_up, BOOT_SECONDS, "the machine to boot", every=0.2)

    def run(self, *command: object, check: bool = True, typed: str = "") -> subprocess.CompletedProcess:
        """Runs a command as root on the machine, or in a chroot if the machine is not booted."""
        inside = (
            ["chroot", self.root] if self._init is None else ["nsenter", f"--target={self._init}", "--all", "--wdns=/"]
        )
        return run(*inside, *command, check=check, typed=typed, env=ENVIRONMENT)

    @contextmanager
    def network(self) -> Iterator[None]:
        """Moves this thread, and the processes that it starts, into the machine's network namespace for the `with`
        block.
        """
        with open("/proc/thread-self/ns/net") as here, open(f"/proc/{self._init}/ns/net") as there:
            enter_network_namespace(there)
            try:
                yield
            finally:
                enter_network_namespace(here)

    def append(self, file: str, text: str) -> None:
        """Appends to a file on the machine, which is created if necessary."""
        path = self.root / file.lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as opened:
            opened.write(text)

    def files(self) -> set[str]:
        return {str(path.relative_to(self.root)) for path in self.root.rglob("*")}

    def end(self) -> None:
        if self._container is None:
            return
        # nspawn forwards SIGTERM to the machine, which then shuts down.
        self._container.send_signal(signal.SIGTERM)
        try:
            self._container.wait(30)
        except subprocess.TimeoutExpired:
            self._container.kill()
            self._container.wait()
        self._container = self._init = None
        for group in self._cgroups:
            run("find", group, "-type", "d", "-delete", check=False)


def missing_requirement() -> str | None:
    """Returns the reason why this host cannot run a machine, or None if it can."""
    if os.geteuid() != 0:
        return "only root can make a root file system"
    missing = [program for program in ("debootstrap", "systemd-nspawn") if shutil.which(program) is None]
    return f"not installed: {', '.join(missing)}" if missing else None
