"""The runner as shipped: its sandbox works under the systemd service's restrictions, and with only what the image
contains.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Callable

import pytest

from image_files import unpack_image
from installation import MANUAL_SETUP, blocks, output_of, wait_until_serving
from machine import ENVIRONMENT, Machine, run
from support.databases import Database, MariaDB, PostgreSQL, running_database
from support.functions import zip_archive
from support.node import REGION, Node, executable
from support.waiting import wait_for

pytestmark = pytest.mark.about("runner")


def assert_runner_works(database: Database, environment: dict, folder: Path) -> None:
    """Checks that the runner rotates a database password, and that it unpacks and starts an uploaded program."""

    def aws(*words: str, typed: str = "") -> str:
        return run(sys.executable, "-m", "awscli", "secretsmanager", *words, env=environment, typed=typed).stdout

    def conclave(*words: object, check: bool = True) -> str:
        done = subprocess.run([executable(), *map(str, words)], env=environment, capture_output=True, text=True)
        assert not check or done.returncode == 0, done.stderr
        return done.stdout.strip() if check else done.stdout + done.stderr

    login = database.new_user()
    aws("create-secret", "--name=app", "--secret-string=file:///dev/stdin", typed=json.dumps(login))
    function = conclave("function", "create", "app", f"--kind={database.kind}-single-user", "--secret=app")
    assert "TLS, verified" in conclave("rotation", "check", "app", "--function=app")
    aws(
        "rotate-secret",
        "--secret-id=app",
        f"--rotation-lambda-arn={function}",
        "--rotation-rules=AutomaticallyAfterDays=30",
    )
    wait_for(lambda: "LastRotatedDate" in aws("describe-secret", "--secret-id=app"), 60, "the rotation")
    assert not database.accepts(login)

    (folder / "program.zip").write_bytes(zip_archive({"bootstrap": "#!/bin/sh\nexit 42\n"}))
    conclave("function", "create", "program", "--zip-file", folder / "program.zip", "--secret=app")
    assert "status 42" in conclave("rotation", "check", "app", "--function=program", check=False)


def test_node_package_has_no_runner_dependencies(files: Path, package: Path) -> None:
    needed = run("dpkg-deb", "--field", package, "Depends", "Recommends").stdout
    assert [name for name in ("libpq", "libmariadb", "bubblewrap", "runner") if name in needed] == []
    (archive,) = files.glob("conclave-[0-9]*.tar.gz")
    with tarfile.open(archive) as content:
        names = {name.partition("/")[2] for name in content.getnames()}
    assert {"libexec/conclave/conclave-database", "share/doc/conclave/conclave-runner.service"} <= names


def test_the_manual_leads_to_a_service_that_rotates(
    make_machine: Callable[[], Machine], files: Path, package: Path, tmp_path: Path
) -> None:
    machine = make_machine()
    for one in (package, *files.glob("conclave-runner_*.deb")):
        machine.install(one)
    machine.boot()
    assert output_of(machine, "systemctl", "is-active", "conclave-runner") == "inactive"
    _, init, start_node = blocks("Debian")[0].splitlines()
    output = machine.run("sh", "-ec", f"{init} --format json 2>/dev/null").stdout
    machine.run("sh", "-ec", start_node)
    wait_until_serving(machine)

    home = machine.root / "root"
    (home / "conclave-ca.pem").write_bytes((machine.root / "var/lib/conclave/tls/ca.pem").read_bytes())
    environment = {
        "PATH": f"{Path(executable()).parent}:{Path(sys.executable).parent}:{ENVIRONMENT['PATH']}",
        "AWS_ENDPOINT_URL": "https://127.0.0.1:8443",
        "AWS_DEFAULT_REGION": REGION,
        "AWS_CA_BUNDLE": str(home / "conclave-ca.pem"),
        **{f"AWS_{name.upper()}": json.loads(output)[name] for name in ("access_key_id", "secret_access_key")},
    }
    make_key, _, start = blocks("4. Start a runner", MANUAL_SETUP)
    with machine.network(), running_database(PostgreSQL) as database:
        (machine.root / "etc/databases.pem").write_bytes(database.authority.file.read_bytes())
        machine.run("sed", "-i", "s,^OPTIONS=,&--trust-file /etc/databases.pem,", "/etc/conclave-runner/runner.env")
        run("sh", "-ec", make_key, cwd=home, env=environment)
        machine.run("sh", "-ec", f"cd /root\n{start}")
        try:
            assert_runner_works(database, environment, tmp_path)
        finally:
            print(
                output_of(machine, "journalctl", "--unit=conclave-runner", "--no-pager", "--lines=20", "--output=cat")
            )

    assert machine.run("systemd-analyze", "verify", "--man=no", "conclave-runner.service").stdout == ""
    process = output_of(machine, "systemctl", "show", "--property=MainPID", "--value", "conclave-runner")
    assert output_of(machine, "stat", "--format=%U", f"/proc/{process}") == "conclave-runner"
    machine.run("apt-get", "purge", "--yes", "conclave-runner")
    assert [name for name in machine.files() if "conclave-runner" in name] == []
    assert output_of(machine, "systemctl", "is-active", "conclave") == "active"


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can become the image's user")
def test_runner_image_rotates_a_password(files: Path, tmp_path: Path, request: pytest.FixtureRequest) -> None:
    node = Node(tmp_path / "node")
    request.addfinalizer(node.end)
    node.init()
    environment = node.start().client_environment()
    # The image's user cannot enter pytest's folders.
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, running_database(MariaDB) as database:
        root = Path(folder)
        config = unpack_image(files, "conclave-runner", tmp_path, root)
        for name in ("proc", "dev"):
            (root / name).mkdir()
        (root / "ca.pem").write_bytes(Path(node.ca_file).read_bytes())
        (root / "databases.pem").write_bytes(database.authority.file.read_bytes())
        (volume,) = config["Volumes"]
        user, group = map(int, config["User"].split(":"))
        variables = {
            name: environment[name]
            for name in ("AWS_ENDPOINT_URL", "AWS_DEFAULT_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
        }
        # Use bwrap, because the kernel does not allow creating a user namespace inside a chroot.
        container = ["bwrap", "--die-with-parent", "--ro-bind", folder, "/", "--bind", folder + volume, volume]
        container += ["--bind", "/proc", "/proc", "--dev", "/dev"]
        with subprocess.Popen(
            [*container, *config["Entrypoint"], *config["Cmd"], "--ca-bundle=/ca.pem", "--trust-file=/databases.pem"],
            cwd="/",
            env={**dict(line.split("=", 1) for line in config["Env"]), **variables},
            user=user,
            group=group,
            extra_groups=[],
        ) as runner:
            try:
                assert_runner_works(database, environment, tmp_path)
            finally:
                runner.terminate()
