"""The example application in a container that has only Python, the static client and an application token."""

from __future__ import annotations

import re
import shlex
import shutil
import sys
from contextlib import ExitStack
from itertools import groupby
from pathlib import Path

from harness.network import free_ports
from support.app_tokens import Token, create_token
from support.example import example_application
from support.failover_calls import promote
from support.metrics import refused_requests
from support.node import START_SECONDS, executable
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.relay import relay
from support.runner import running_runner
from support.s3 import Moto, S3Proxy
from support.standby import secret_value
from support.waiting import wait_for

STORE_KEY = {"AWS_ACCESS_KEY_ID": "AKIASHOPRECEIPTS2345", "AWS_SECRET_ACCESS_KEY": "secret-for-the-store"}
RUN = ("./conclave-client", "run", "--environment", "prod", "--restart")
SET_UP = """
psql --quiet --file setup.sql
psql --quiet -c "CREATE ROLE keeper LOGIN CREATEROLE PASSWORD 'k33per'; GRANT app TO keeper WITH ADMIN OPTION"
printf postgres://keeper:k33per@127.0.0.1:5432/shop | conclave secret set prod/dba/keeper
conclave import env .env --prefix prod/shop/ --write-project-file
"""


def container_command(image: Path) -> str:
    """Runs the shop under the client as process 1, without /etc or a home."""
    libraries = {"/usr", "/lib", "/lib64", sys.prefix, sys.base_prefix}
    mounts = [word for path in sorted(libraries) for word in ("--ro-bind-try", path, path)]
    container = ["bwrap", "--unshare-pid", "--as-pid-1", "--die-with-parent", *mounts]
    container += ["--dev", "/dev", "--proc", "/proc", "--ro-bind", str(image), "/app", "--chdir", "/app"]
    return "exec " + shlex.join([*container, *RUN, "--", sys.executable, "shop.py"])


def test_starts_follows_a_rotation_and_survives_a_failover(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/")
    with ExitStack() as stack:
        (tmp_path / "store").mkdir()
        store = Moto(tmp_path / "store")
        stack.callback(store.end)
        s3 = S3Proxy(store)
        stack.callback(s3.end)
        bucket, next_bucket = store.new_bucket(), store.new_bucket()
        stack.enter_context(running_runner(home, tmp_path, uses_test_python=False))
        shop = stack.enter_context(example_application(home, tmp_path / "laptop"))
        shop.terminal.run(f"cd {shop.directory}; echo RECEIPTS_BUCKET={bucket} >>.env" + shop.with_ports(SET_UP))

        (port,) = free_ports(1)
        name = stack.enter_context(ExitStack())
        name.enter_context(relay(home.port, listen_port=port))
        token = create_token(home, "--read", "prod/shop/*", "--endpoint-url", f"https://127.0.0.1:{port}")
        image = tmp_path / "image"
        image.mkdir()
        client = Path(executable()).with_name("conclave-client")
        for file in (client, shop.directory / "shop.py", shop.directory / ".conclave.yaml", store.authority.file):
            shutil.copy(file, image)
        variables = STORE_KEY | {
            "CONCLAVE_APP_TOKEN": token,
            "AWS_ENDPOINT_URL": s3.url,
            "AWS_DEFAULT_REGION": "ap-south-1",
            "AWS_CA_BUNDLE": f"/app/{store.authority.file.name}",
            # The proxy reads no chunked bodies.
            "AWS_REQUEST_CHECKSUM_CALCULATION": "when_required",
        }

        def start_and_store_receipt(user: str, bucket: str) -> None:
            refused = {node: refused_requests(node) for node in standby.nodes if node.is_running}
            shop.start(container_command(image), variables)
            shop.wait_for_login(user)
            assert shop.store_receipt() in store.keys(bucket)
            assert {node: refused_requests(node) for node in refused} == refused

        start_and_store_receipt("app", bucket)

        shop.terminal.run("conclave secret rotate prod/shop/DATABASE_URL --every 30d --admin prod/dba/keeper --yes")
        shop.wait_for_login("app_clone")

        url = secret_value(home, "prod/shop/DATABASE_URL")
        wait_for(lambda: secret_value(away, "prod/shop/DATABASE_URL") == url, ARRIVES_SECONDS, "the replica")
        home.kill()
        name.close()
        name.enter_context(relay(away.port, listen_port=port))
        promote(standby)
        shop.wait_for_login("app_clone")

        # The running client follows a change in the new primary, and a new container starts from there.
        starts = shop.output.count(shop.greeting)
        away.client().put_secret_value(SecretId="prod/shop/RECEIPTS_BUCKET", SecretString=next_bucket)
        wait_for(lambda: shop.output.count(shop.greeting) > starts, START_SECONDS, "the restart")
        assert shop.store_receipt() in store.keys(next_bucket)
        key = Token.parse(token)
        assert key.secret not in shop.output
        start_and_store_receipt("app_clone", next_bucket)

        assert [user for user, _ in groupby(shop.logins)] == ["app", "app_clone"]
        headers = "".join(str(request.headers) for request in s3.seen)
        assert set(re.findall(r"Credential=(\w+)/", headers)) == {STORE_KEY["AWS_ACCESS_KEY_ID"]}
        assert key.key_id not in headers and key.secret not in headers
