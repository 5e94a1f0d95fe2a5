"""Measures the CPU cost of a read that policies must authorize, compared with a read by the account root, and
that of a read through grants, compared with a read by a role.
"""

from __future__ import annotations

import json
import statistics
from pathlib import Path
from typing import Any

from support.grants import Person, put_grant
from support.node import ACCOUNT, Node, with_options
from support.operator import conclave
from support.sign_in import ScriptedProvider, enable

from .load import CONNECTIONS, value, without_trail, wrk
from .table import Table, say

STATEMENTS = 10
# A user can be in at most ten groups, and a group can have at most ten policies.
POLICIES_PER_GROUP = 10
RATIO_MAX = 1 / 0.9
GRANTS = 5_000
TEAMS = 200
GRANT_RATIO_MAX = 1.1


def policy_document(number: int) -> str:
    """Returns a typical team policy: ten statements, each for the secrets of one application."""
    return json.dumps(
        {
            "Version": "2012-10-17",
            "Statement": [
                {
                    "Effect": "Allow",
                    "Action": ["secretsmanager:GetSecretValue", "secretsmanager:DescribeSecret"],
                    "Resource": f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:application-{number:03d}-{statement}/*",
                }
                for statement in range(STATEMENTS)
            ],
        },
        separators=(",", ":"),
    )


def make_user(iam: Any, count: int) -> tuple[str, str]:
    """Creates a user with `count` policies, of which only the last allows the benchmark's read. Returns the
    access key.
    """
    user = f"user-{count}"
    iam.create_user(UserName=user)
    for number in range(count):
        group = f"{user}-{number // POLICIES_PER_GROUP}"
        if number % POLICIES_PER_GROUP == 0:
            iam.create_group(GroupName=group)
            iam.add_user_to_group(GroupName=group, UserName=user)
        policy = iam.create_policy(PolicyName=f"{user}-{number}", PolicyDocument=policy_document(number))["Policy"][
            "Arn"
        ]
        iam.attach_group_policy(GroupName=group, PolicyArn=policy)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def measure_costs(
    node: Node, requests: dict[Any, Any], place: Path, loops: int, rounds: int, seconds: int
) -> dict[Any, list[float]]:
    """Returns the processor seconds of each request in each round. `requests` holds functions that sign them."""
    costs: dict[Any, list[float]] = {key: [] for key in requests}
    for number in range(rounds):
        keys = list(requests)
        for key in keys[number % len(keys) :] + keys[: number % len(keys)]:
            request = requests[key]().render()
            load = wrk(node.endpoint, [request], place, again=True, seconds=seconds, threads=loops, pids=[node.pid])
            costs[key].append(load.server_cores / load.requests_per_second)
    return costs


def measure_grants(table: Table, node: Node, place: Path, loops: int, rounds: int, seconds: int) -> None:
    """Each team has one grant. The peer is signed in as well, but has no grant and gets its right from its role."""
    say(f"a person in {TEAMS} teams, among {GRANTS} grants")
    name = f"team-{TEAMS - 1}/password"
    node.client().create_secret(Name=name, SecretString=value())
    with ScriptedProvider(place) as provider:
        enable(node, provider)
        for number in range(GRANTS):
            put_grant(node, Team=f"team-{number}", Pattern=f"team-{number}/*")
        for command in (("sign-in", "grant", "--group", "peer"), ("access", "grant", "--read", name)):
            conclave(*command, "--role", "peer", **node.client_environment()).check_returncode()
        person = Person(node, provider, *(f"team-{number}" for number in range(TEAMS)))
        peer = Person(node, provider, "peer", signs_in=False).sign_in("peer")

    def sign(caller: Person) -> Any:
        key = caller.credentials
        by = with_options(node.signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])
        token = [("X-Amz-Security-Token", key["SessionToken"])]
        return node.sign("GetSecretValue", {"SecretId": name}, by=by, signed=token)

    costs = measure_costs(
        node, {"person": lambda: sign(person), "role": lambda: sign(peer)}, place, loops, rounds, seconds
    )
    ratio = statistics.median(ours / other for ours, other in zip(costs["person"], costs["role"]))
    table.add(
        f"GetSecretValue by a person in {TEAMS} teams, among {GRANTS} grants, {CONNECTIONS} connections: "
        "processor time, us; peer a role's session",
        f"{statistics.median(costs['person']) * 1e6:.1f}",
        f"{statistics.median(costs['role']) * 1e6:.1f}",
        f"{ratio:.3f}",
        f"<= {GRANT_RATIO_MAX:.2f}",
        ratio <= GRANT_RATIO_MAX,
    )


def measure_access(table: Table, place: Path, loops: int, rounds: int, seconds: int) -> None:
    node = Node(
        place / "access",
        options=["--event-loops", str(loops), "--requests-per-second-max", "0", *without_trail()],
        log_level="info",
    )
    try:
        node.init()
        node.start()
        iam = node.client(service="iam")
        callers = {0: node.signer}
        for count in (1, 10, 100):
            say(f"a user with {count} policies of {STATEMENTS} statements")
            key, secret = make_user(iam, count)
            callers[count] = with_options(node.signer, access_key_id=key, secret_access_key=secret)
        names = {count: f"application-{max(count, 1) - 1:03d}-{STATEMENTS - 1}/password" for count in callers}
        for name in set(names.values()):
            node.client().create_secret(Name=name, SecretString=value())
        requests = {
            count: lambda count=count: node.sign("GetSecretValue", {"SecretId": names[count]}, by=callers[count])
            for count in callers
        }
        costs = measure_costs(node, requests, place, loops, rounds, seconds)
        root = statistics.median(costs[0]) * 1e6
        for count in list(callers)[1:]:
            ratio = statistics.median(user / other for user, other in zip(costs[count], costs[0]))
            table.add(
                f"GetSecretValue by a user with {count} policies of {STATEMENTS} statements, "
                f"{CONNECTIONS} connections: processor time, us; "
                "peer the root of the account",
                f"{statistics.median(costs[count]) * 1e6:.1f}",
                f"{root:.1f}",
                f"{ratio:.3f}",
                f"<= {RATIO_MAX:.2f}",
                ratio <= RATIO_MAX,
            )
        measure_grants(table, node, place, loops, rounds, seconds)
    finally:
        node.end()
