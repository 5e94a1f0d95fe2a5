"""Checks that `find-value`, offboard, apply and the list of access requests take linear time."""

from __future__ import annotations

import base64
import json
import random
import statistics
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from support.grants import OnRequest, Person, node_with_sign_in, put_grant
from support.node import Node, executable, plain_environment
from support.sign_in import ScriptedProvider
from support.signing import Signer

from .load import children_seconds, cpu_seconds
from .table import Table

# Linear growth is 10, and quadratic growth 100.
GROWTH_MAX = 15
ROUNDS = 3
# Concurrent writes share disk syncs, which shortens the setup.
WRITERS = 10
# Below the hourly limit of one person.
REQUESTS_PER_PERSON = 50


def command_seconds(
    node: Node, environment: dict[str, str], *words: str, text: str = "", rounds: int = ROUNDS, status: int = 0
) -> float:
    """Returns the median processor time of the command and the node together."""

    def total() -> float:
        return children_seconds() + cpu_seconds([node.pid])

    def once() -> float:
        before = total()
        done = subprocess.run([executable(), *words], input=text.encode(), env=environment, capture_output=True)
        # A plan that gives up on its comparisons would look fast.
        assert done.returncode == status and b"too many patterns" not in done.stderr, done.stderr
        return total() - before

    return statistics.median(once() for _ in range(rounds))


def login(size: int, seed: int) -> str:
    password = base64.b64encode(random.Random(seed).randbytes(size * 3 // 4)).decode()
    return json.dumps({"host": "db.example.org", "username": "app", "password": password})


def repetitive(size: int, seed: int) -> str:
    """Alternates between near matches of the searched text, many members, many URLs, and nested escapes."""
    unit = ["a", '"aaaaaaaab",', "a://b:c@d=", "%25\\\\&amp;''+"][seed // 2 % 4]
    return f"[{unit * (size // len(unit))}{seed}]"


def time_values(
    make: Callable[[int, int], str], count: int, size: int, node: Node, provider: ScriptedProvider
) -> dict[str, float]:
    """Each secret has a version that the person wrote, and a later one."""
    put_grant(node, Team="admins", Right="admin")
    person, client = Person(node, provider, "admins"), node.client()

    def store(number: int) -> None:
        person.sm.create_secret(Name=f"secret/{number}", SecretString=make(size, 2 * number))
        client.put_secret_value(SecretId=f"secret/{number}", SecretString=make(size, 2 * number + 1))

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(store, range(count)))
    leaked = "a" * (size // 2) + "b"
    client.create_secret(Name="leaked", SecretString=leaked)
    run = partial(command_seconds, node, plain_environment())
    return {
        "find-value": run("operator", "find-value", "--data-dir", str(node.data), text=leaked),
        "offboard": run("access", "offboard", person.email, "--dry-run", "--data-dir", str(node.data)),
    }


def make_ended_requests(node: Node, person: Person, pattern: str) -> None:
    key = person.credentials
    signer = Signer(key["AccessKeyId"], key["SecretAccessKey"], node.region, "conclave")
    with node.connect() as connection:

        def call(operation: str, **members: str) -> str:
            headers = [("X-Amz-Target", f"Conclave.{operation}"), ("X-Amz-Security-Token", key["SessionToken"])]
            answer = connection.exchange(node.sign(None, members, by=signer, signed=headers).render())
            return str(json.loads(answer.body)["Request"]["RequestId"])

        for _ in range(REQUESTS_PER_PERSON):
            call("EndAccessRequest", RequestId=call("CreateAccessRequest", Pattern=pattern, Reason="benchmark"))


def time_requests(count: int, node: Node, provider: ScriptedProvider) -> dict[str, float]:
    scene = OnRequest(node, provider)
    people = [Person(node, provider, scene.team) for _ in range(count // REQUESTS_PER_PERSON)]
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(lambda person: make_ended_requests(node, person, scene.db), people))
    return {"access requests --all": command_seconds(node, node.client_environment(), "access", "requests", "--all")}


def time_apply(count: int, node: Node, provider: ScriptedProvider) -> dict[str, float]:
    """Each team has ten grants, of which two need approval."""
    grants = [
        {"team": f"team-{number // 10}", "read": f"app-{number}/*"} | ({} if number % 5 else {"approvers": "security"})
        for number in range(count)
    ]
    text = json.dumps({"name": "benchmark", "grants": grants})
    run = partial(command_seconds, node, node.client_environment(), "apply")
    return {
        "apply": run("-", "--yes", text=text, rounds=1),
        "apply --dry-run": run("-", "--dry-run", text=text),
        "apply --export": run("--export", "--name", "benchmark"),
        "apply, removing all": run("-", "--yes", text="{name: benchmark, grants: []}", rounds=1),
    }


def time_plan_with_approvals(count: int, node: Node, provider: ScriptedProvider) -> dict[str, float]:
    """One team has all grants. It reads each folder, and writes it after approval."""
    grants = [
        {"team": "developers"} | rights
        for number in range(count // 2)
        for rights in ({"read": f"app-{number}/*"}, {"write": f"app-{number}/*", "approvers": "security"})
    ]
    text = json.dumps({"name": "benchmark", "grants": grants})
    words = ("apply", "-", "--dry-run", "--strict")
    return {"apply --dry-run --strict": command_seconds(node, node.client_environment(), *words, text=text, status=1)}


def measure_access_tools(table: Table, place: Path) -> None:
    cases = {
        "100 and 1,000 logins": [partial(time_values, login, count, 32) for count in (100, 1_000)],
        "8 random values of 6.5 and 65 kB": [partial(time_values, login, 8, size) for size in (6_500, 65_000)],
        "8 repetitive values of 6.5 and 65 kB": [partial(time_values, repetitive, 8, size) for size in (6_500, 65_000)],
        "250 and 2,500 requests": [partial(time_requests, count) for count in (250, 2_500)],
        "500 and 5,000 grants": [partial(time_apply, count) for count in (500, 5_000)],
        "500 and 5,000 new grants of one team, half on approval": [
            partial(time_plan_with_approvals, count) for count in (500, 5_000)
        ],
    }
    with ScriptedProvider(place) as provider:
        for number, (what, measurements) in enumerate(cases.items()):
            results: list[dict[str, float]] = []
            for measure in measurements:
                folder = place / f"node-{number}-{len(results)}"
                folder.mkdir()
                with node_with_sign_in(folder, provider) as node:
                    results.append(measure(node, provider))
            small, large = results
            for command in small:
                growth = large[command] / small[command]
                table.add(
                    f"{command}, {what}: processor time, s",
                    f"{small[command]:.3f} and {large[command]:.3f}",
                    ratio=f"{growth:.1f}",
                    goal=f"≤ {GROWTH_MAX}",
                    met=growth <= GROWTH_MAX,
                )
