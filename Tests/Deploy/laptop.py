"""An administrator's laptop on the site's network, and the example application beside it."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

from guide import NODES, Site, steps
from support.databases import program, running_database
from support.example import EXAMPLE, EmptyPostgreSQL
from support.hosts import with_hosts
from support.node import REPOSITORY, executable

SHOP_PORT = 3000
RESTART_INTERVAL_SECONDS = 2


class Laptop:
    """Calls the cluster through the balancer, with the variables that the guide sets."""

    def __init__(self, site: Site, created: str, home: Path) -> None:
        home.mkdir()
        self.home = home
        (home / "hosts").write_text("".join(f"{address} {host}\n" for host, address in site.lan.addresses.items()))
        (home / "conclave").symlink_to(Path(executable()).resolve())
        shutil.copy(site.machines[NODES[0]].root / "etc/conclave/ca.pem", home)
        connect = steps("Store a first secret")[0].replace("$PWD", str(home))
        self.environment = dict(re.findall(r"(AWS_\w+)=(\S+)", connect)) | {
            "PATH": f"{home}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "HOME": str(home),
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        self.root_key = re.search(r"AWS_ACCESS_KEY_ID=(\S+) AWS_SECRET_ACCESS_KEY=(\S+)", created).groups()

    def start(self, script: str, key: tuple[str, str] | None = None) -> subprocess.Popen:
        key_id, secret = key or self.root_key
        return subprocess.Popen(
            [*with_hosts(self.home / "hosts"), "bash", "-ec", script],
            env=self.environment | {"AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret},
            cwd=self.home,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, script: str, key: tuple[str, str] | None = None, check: bool = True) -> str:
        process = self.start(script, key)
        output = process.communicate()[0]
        assert not check or process.returncode == 0, f"{script}\n{output}"
        return output

    def new_user(self, name: str, rights: str) -> tuple[str, str]:
        """Creates a user with a grant, and returns its access key."""
        options = f"--endpoint-url $AWS_ENDPOINT_URL --user-name {name}"
        self.run(f"aws iam create-user {options}; conclave access grant --user {name} {rights}")
        key = json.loads(self.run(f"aws iam create-access-key {options}"))["AccessKey"]
        return key["AccessKeyId"], key["SecretAccessKey"]


def access_key_in(output: str) -> tuple[str, str]:
    """Returns the key in the token that `access key create` has printed."""
    return re.search(r"^conclave-app-v1\.(\w+)\.([^.]+)\.", output, flags=re.M).groups()


class Shop:
    """The example application, with a grant to read its own folder. Each start reads its secrets again."""

    def __init__(self, laptop: Laptop) -> None:
        self._laptop = laptop
        self._key = laptop.new_user("shop", "--read 'prod/shop/*'")

    def assert_serves(self) -> None:
        command = f"exec conclave run --prefix prod/shop/ -- python3 {REPOSITORY / EXAMPLE / 'shop.py'}"
        with self._laptop.start(f"PORT={SHOP_PORT} SENTRY_DSN= {command}", self._key) as process:
            try:
                output = ""
                while "Listening" not in output:
                    line = process.stdout.readline()
                    assert line, f"the shop has not started: {output}"
                    output += line
                with closing(HTTPConnection("127.0.0.1", SHOP_PORT, timeout=60)) as connection:
                    connection.request("GET", "/")
                    assert json.load(connection.getresponse()) == {"user": "app", "orders": 1}
            finally:
                process.terminate()

    @contextmanager
    def restarting(self) -> Iterator[None]:
        """Starts the shop again and again during the `with` block. Every start must succeed."""
        done = threading.Event()

        def restart() -> None:
            self.assert_serves()
            while not done.wait(RESTART_INTERVAL_SECONDS):
                self.assert_serves()

        with ThreadPoolExecutor(1) as pool:
            restarts = pool.submit(restart)
            try:
                yield
            finally:
                done.set()
            restarts.result()
        self.assert_serves()


@contextmanager
def example_shop(laptop: Laptop) -> Iterator[Shop]:
    with running_database(EmptyPostgreSQL) as database:
        connection = f"--host {database.folder} --port {database.port} --username postgres"
        laptop.run(f"{program('psql')} {connection} --quiet --file {REPOSITORY / EXAMPLE / 'setup.sql'}")
        url = re.search(r"DATABASE_URL=(.*)", (REPOSITORY / EXAMPLE / ".env").read_text())[1]
        laptop.run(f"printf %s {url.replace('5432', str(database.port))} | conclave secret set prod/shop/DATABASE_URL")
        yield Shop(laptop)
