"""One node: reads beside nginx and moto, writes, and the times of refusals."""
from __future__ import annotations

import statistics
import time
from pathlib import Path
from typing import List

import boto3

from .compare import single_node
from .load import CONNECTIONS, VALUE_BYTES, Load, median, secrets_for_puts, signed_puts, value, wrk
from .peers import moto, nginx
from .table import Table, say

# Refusals of each kind whose times are compared; signed once, so they have to fit into the five minutes of a signature.
REFUSAL_ROUNDS = 20_000
# Prepared in advance; the run ends early if they run out.
WRITES_PER_SECOND = 8_000

# What the project promises.
NGINX_SHARE = 0.5
MOTO_TIMES = 50


def measure_reads(table: Table, place: Path, *, loops: int, rounds: int, seconds: int) -> None:
    with single_node(place / "node", loops) as node:
        secret = value()
        node.client().create_secret(Name="read", SecretString=secret)
        answer = node.call("GetSecretValue", {"SecretId": "read"})
        assert answer.status == 200 and answer.json["SecretString"] == secret
        with nginx(place / "nginx", loops, len(answer.body)) as (nginx_url, nginx_pids), moto(place / "moto") as (moto_url, moto_pids):
            boto3.client(
                "secretsmanager", endpoint_url=moto_url, region_name=node.region, aws_access_key_id="x", aws_secret_access_key="x"
            ).create_secret(Name="read", SecretString=secret)
            ours: List[Load] = []
            theirs: List[Load] = []
            motos: List[Load] = []
            for number in range(rounds):
                say(f"GetSecretValue, round {number + 1} of {rounds}")
                request = node.sign("GetSecretValue", {"SecretId": "read"}).render()
                ours.append(wrk(node.endpoint, [request], place, again=True, seconds=seconds, threads=loops, pids=[node.pid]))
                theirs.append(wrk(nginx_url, [request], place, again=True, seconds=seconds, threads=loops, pids=nginx_pids))
                motos.append(wrk(moto_url, [request], place, again=True, seconds=seconds, threads=loops, pids=moto_pids))
    rate, nginx_rate, moto_rate = (median(loads, lambda load: load.requests_per_second) for loads in (ours, theirs, motos))
    what = f"GetSecretValue, {VALUE_BYTES} B value, {CONNECTIONS} connections"
    table.add(
        f"{what}: requests/s; peer nginx, {len(answer.body)} B static over TLS 1.3", f"{rate:,.0f}", f"{nginx_rate:,.0f}",
        f"{rate / nginx_rate:.2f}", f">= {NGINX_SHARE}", rate / nginx_rate >= NGINX_SHARE,
    )
    table.add(
        f"{what}: requests/s; peer moto_server, plain HTTP, no signature check", f"{rate:,.0f}", f"{moto_rate:,.0f}",
        f"{rate / moto_rate:.0f}x", f">= {MOTO_TIMES}x", rate / moto_rate >= MOTO_TIMES,
    )
    for name, of in (("p50", lambda load: load.p50_milliseconds), ("p99", lambda load: load.p99_milliseconds)):
        table.add(f"{what}: {name}, ms; peer nginx", f"{median(ours, of):.2f}", f"{median(theirs, of):.2f}")
    table.add(
        "cores busy in that run (server + load generator); peer nginx",
        f"{median(ours, lambda load: load.server_cores):.2f} + {median(ours, lambda load: load.load_cores):.2f}",
        f"{median(theirs, lambda load: load.server_cores):.2f} + {median(theirs, lambda load: load.load_cores):.2f}",
    )


def measure_writes(table: Table, place: Path, *, loops: int, seconds: int) -> None:
    count = WRITES_PER_SECOND * seconds
    say(f"PutSecretValue, up to {seconds} s")
    with single_node(place / "writes", loops) as node:
        requests = signed_puts(node, secrets_for_puts(node, count, "put"), count)
        load = wrk(node.endpoint, requests, place, again=False, seconds=seconds, threads=loops, pids=[node.pid])
    what = f"PutSecretValue, {VALUE_BYTES} B value, {CONNECTIONS} clients, synced to disk"
    table.add(f"{what}: requests/s", f"{load.requests_per_second:,.0f}")
    table.add(f"{what}: p50 / p99, ms", f"{load.p50_milliseconds:.2f} / {load.p99_milliseconds:.2f}")


def measure_refusals(table: Table, place: Path, loops: int) -> None:
    """Whether the time of a refusal tells an access key that exists from one that does not (threat model N31)."""
    with single_node(place / "refusals", loops) as node:
        node.client().create_secret(Name="read", SecretString="value")
        body = {"SecretId": "read"}
        good = node.sign("GetSecretValue", body).render()

        def altered(old: bytes, new: bytes) -> bytes:
            assert len(old) == len(new) and good.count(old) == 1
            return good.replace(old, new)

        key = node.access_key_id.encode()
        at = good.index(b"Signature=") + len(b"Signature=")
        first, last = good[at:at + 1], good[at + 63:at + 64]
        flip = lambda digit: b"0" if digit != b"0" else b"1"  # noqa: E731
        kinds = {
            "unknown key": altered(key, key[:-1] + (b"Q" if key[-1:] != b"Q" else b"R")),
            "first digit wrong": good[:at] + flip(first) + good[at + 1:],
            "last digit wrong": good[:at + 63] + flip(last) + good[at + 64:],
        }
        times: dict = {name: [] for name in kinds}
        with node.connect() as connection:
            for number in range(REFUSAL_ROUNDS):
                # A right one first: a row of wrong ones would be slowed down.
                assert connection.exchange(good).status == 200
                names = list(kinds)
                for name in names[number % 3:] + names[:number % 3]:
                    began = time.perf_counter_ns()
                    answer = connection.exchange(kinds[name])
                    times[name].append(time.perf_counter_ns() - began)
                    assert answer.status == 400 and b"Throttling" not in answer.body
    medians = {name: statistics.median(taken) / 1e3 for name, taken in times.items()}
    spread = (max(medians.values()) - min(medians.values())) / min(medians.values()) * 100
    table.add(
        f"refusals, {' / '.join(medians)}: median, us, of {REFUSAL_ROUNDS:,} each, seen by a client on this machine",
        " / ".join(f"{median:.1f}" for median in medians.values()), ratio=f"{spread:.1f} % apart",
    )
