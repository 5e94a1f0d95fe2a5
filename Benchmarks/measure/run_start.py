"""Measures how long `conclave run` takes when the cluster is far away."""

from __future__ import annotations

import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

from harness.proxy import LinkProxies
from support.grants import access
from support.node import executable

from .compare import add_ratio, alternate, single_node
from .load import value
from .table import Table, say

ROUND_TRIP_MILLISECONDS = 150
SECRET_COUNT = 50
GOAL = 1.3
FLOOR = 2


def measure_run(table: Table, place: Path, *, rounds: int, loops: int) -> None:
    counts = [SECRET_COUNT, 1]
    with ExitStack() as stack:
        node = stack.enter_context(single_node(place / "node", loops, has_trail=True))
        secrets = node.client()
        for count in counts:
            for number in range(count):
                secrets.create_secret(Name=f"app/{count}/VALUE_{number}", SecretString=value())
        iam = node.client(service="iam")
        iam.create_user(UserName="app")
        key = iam.create_access_key(UserName="app")["AccessKey"]
        access(node, "grant", "--user", "app", "--read", "app/*")
        proxies = LinkProxies(delay_seconds=ROUND_TRIP_MILLISECONDS / 2_000)
        stack.callback(proxies.stop)
        environment = {
            **node.client_environment(),
            "AWS_ENDPOINT_URL": f"https://{proxies.add(0, node.endpoint.removeprefix('https://'))}",
            "AWS_ACCESS_KEY_ID": key["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
        }

        def run_seconds(count: int) -> float:
            command = [executable(), "run", "--prefix", f"app/{count}/", "--", "env"]
            start = time.monotonic()
            done = subprocess.run(command, env=environment, cwd=place, capture_output=True, text=True, check=True)
            seconds = time.monotonic() - start
            assert sum(line.startswith("VALUE_") for line in done.stdout.splitlines()) == count
            return seconds

        say(f"'run' with {SECRET_COUNT} secrets and with one, {rounds} rounds")
        many, one = alternate(counts, run_seconds, rounds)
    what = f"'run' with {SECRET_COUNT} secrets, {ROUND_TRIP_MILLISECONDS} ms away: seconds; peer one secret"
    add_ratio(table, what, many, one, GOAL, FLOOR)
