"""Measures the CPU cost of a read that policies must authorize, compared with a read by the account root."""

from __future__ import annotations

import json
import statistics
from pathlib import Path
from typing import Any

from support.node import ACCOUNT, Node, with_options

from .load import CONNECTIONS, value, without_trail, wrk
from .table import Table, say

STATEMENTS = 10
# A user can be in at most ten groups, and a group can have at most ten policies.
POLICIES_PER_GROUP = 10
RATIO_MAX = 1 / 0.9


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
        costs: dict[int, list[float]] = {count: [] for count in callers}
        for number in range(rounds):
            order = list(callers)[number % len(callers) :] + list(callers)[: number % len(callers)]
            for count in order:
                request = node.sign("GetSecretValue", {"SecretId": names[count]}, by=callers[count]).render()
                load = wrk(node.endpoint, [request], place, again=True, seconds=seconds, threads=loops, pids=[node.pid])
                costs[count].append(load.server_cores / load.requests_per_second)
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
    finally:
        node.end()
