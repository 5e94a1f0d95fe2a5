"""Compares the processor time of a request that uses a feature with that of a plain request."""

from __future__ import annotations

import json
import uuid
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

from support.grants import Person, put_grant
from support.keys import make_key
from support.node import ACCOUNT, Node, with_options
from support.operator import conclave
from support.parameters import RawSSM
from support.sign_in import ScriptedProvider, enable

from .clusters import LEADER, Conclave
from .compare import add_ratio, alternate, request_cost, single_node
from .load import VERSIONS_PER_SECRET, load_all, secrets_for_puts, send_all, signed_puts, token, value
from .table import Table, say

STATEMENTS = 10
# A user can be in at most ten groups, and a group can have at most ten policies.
POLICIES_PER_GROUP = 10
GRANTS = 5_000
TEAMS = 200
# Writes prepared per second of a turn. The turn ends early if they run out.
WRITES_PER_SECOND = 6_000
# Reads of parameters cycle through this many names.
READ_COUNT = 1_000
MANY_VERSIONS = 80
# A secret can hold only about 100 versions, so one with many gets only this many measured writes.
WRITES_PER_SECRET = 15


class Meter:
    """Compares variants of a request on one node."""

    def __init__(self, table: Table, node: Node, place: Path, rounds: int, seconds: int, loops: int) -> None:
        self._table = table
        self._rounds = rounds
        self._cost = partial(request_cost, node.endpoint, [node.pid], place=place, seconds=seconds, loops=loops)

    def compare(self, variants: dict[str, Callable[[], Sequence[bytes]]], limit: float, *, again: bool) -> None:
        """Each variant builds the requests of one turn. The first is the baseline."""
        peer, *names = variants
        baseline, *costs = alternate([*variants.values()], lambda it: self._cost(it(), again=again), self._rounds)
        for name, own in zip(names, costs):
            add_ratio(self._table, f"{name}: processor time, µs; peer {peer}", own, baseline, limit)


def read(node: Node, name: str, **signing: Any) -> list[bytes]:
    return [node.sign("GetSecretValue", {"SecretId": name}, **signing).render()]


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


def measure_access(table: Table, place: Path, *, rounds: int, seconds: int, loops: int) -> None:
    with single_node(place / "node", loops, "--requests-per-second-max", "0") as node:
        meter = Meter(table, node, place, rounds, seconds, loops)
        node.client().create_secret(Name="read", SecretString=value())
        variants: dict[str, Callable[[], Sequence[bytes]]] = {"the root of the account": partial(read, node, "read")}
        for count in (1, 10, 100):
            key, secret = make_user(node.client(service="iam"), count)
            name = f"application-{count - 1:03d}-{STATEMENTS - 1}/password"
            node.client().create_secret(Name=name, SecretString=value())
            signer = with_options(node.signer, access_key_id=key, secret_access_key=secret)
            what = f"GetSecretValue by a user with {count} policies of {STATEMENTS} statements"
            variants[what] = partial(read, node, name, by=signer)
        meter.compare(variants, 1.11, again=True)
        measure_grants(meter, node, place)


def measure_grants(meter: Meter, node: Node, place: Path) -> None:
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

    def read_as(caller: Person) -> list[bytes]:
        key = caller.credentials
        signer = with_options(node.signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])
        return read(node, name, by=signer, signed=[("X-Amz-Security-Token", key["SessionToken"])])

    what = f"GetSecretValue by a person in {TEAMS} teams, among {GRANTS} grants"
    meter.compare({"a role's session": partial(read_as, peer), what: partial(read_as, person)}, 1.1, again=True)


def new_names(writes: int) -> list[str]:
    """Returns enough unused names to take this many writes."""
    return [f"/{uuid.uuid4().hex}" for _ in range(-(-writes // VERSIONS_PER_SECRET))]


def secret_writes(node: Node, count: int, key: str = "") -> list[bytes]:
    names = new_names(count)
    load_all(node, "CreateSecret", [{"Name": name, "ClientRequestToken": token(0), "KmsKeyId": key} for name in names])
    return signed_puts(node, names, count)


def measure_keys(table: Table, place: Path, *, rounds: int, seconds: int, loops: int) -> None:
    with single_node(place / "node", loops) as node:
        meter = Meter(table, node, place, rounds, seconds, loops)
        key = make_key(node)
        node.client().create_secret(Name="default", SecretString=value())
        node.client().create_secret(Name="own", SecretString=value(), KmsKeyId=key)
        peer, what = "the default key", "under a customer managed key"
        reads = partial(read, node)
        meter.compare(
            {peer: partial(reads, "default"), f"GetSecretValue {what}": partial(reads, "own")}, 1.05, again=True
        )
        writes = partial(secret_writes, node, WRITES_PER_SECOND * seconds)
        meter.compare({peer: writes, f"PutSecretValue {what}": partial(writes, key)}, 1.05, again=False)


def measure_parameters(table: Table, place: Path, *, rounds: int, seconds: int, loops: int) -> None:
    count, text = WRITES_PER_SECOND * seconds, value()
    with single_node(place / "node", loops) as node:
        ssm = RawSSM(node)
        names = [f"/read/{number:06d}" for number in range(READ_COUNT)]

        def secret_reads() -> list[bytes]:
            return [request for name in names for request in read(node, name)]

        def parameter_reads(kind: str) -> list[bytes]:
            return [ssm.sign("GetParameter", {"Name": f"/{kind}{it}", "WithDecryption": True}).render() for it in names]

        def parameter_writes(kind: str) -> list[bytes]:
            bodies = [{"Name": it, "Type": kind, "Value": text, "Overwrite": True} for it in new_names(count)]
            load_all(ssm, "PutParameter", bodies)
            return [ssm.sign("PutParameter", bodies[number % len(bodies)]).render() for number in range(count)]

        secrets = [{"Name": name, "ClientRequestToken": token(0), "SecretString": text} for name in names]
        load_all(node, "CreateSecret", secrets)
        # Warm up, since the day's first read of a secret also writes its access date.
        load_all(node, "GetSecretValue", [{"SecretId": name} for name in names])
        reads: dict[str, Callable[[], Sequence[bytes]]] = {"GetSecretValue": secret_reads}
        writes: dict[str, Callable[[], Sequence[bytes]]] = {"PutSecretValue": partial(secret_writes, node, count)}
        for kind in ("String", "SecureString"):
            load_all(ssm, "PutParameter", [{"Name": f"/{kind}{it}", "Type": kind, "Value": text} for it in names])
            reads[f"GetParameter of a {kind}"] = partial(parameter_reads, kind)
            writes[f"PutParameter of a {kind}"] = partial(parameter_writes, kind)
        meter = Meter(table, node, place, rounds, seconds, loops)
        meter.compare(reads, 1.0, again=True)
        meter.compare(writes, 1.0, again=False)


def measure_versions(table: Table, place: Path, *, rounds: int, loops: int) -> None:
    # About one second of work.
    writes = 4_000
    count = -(-writes // WRITES_PER_SECRET)
    with ExitStack() as stack:
        cluster = Conclave(place / "nodes", stack)
        door = cluster.door(LEADER)

        def cost(versions: int) -> float:
            """Measures writes to new secrets that have this many versions."""
            names = secrets_for_puts(door, count * VERSIONS_PER_SECRET, uuid.uuid4().hex)
            send_all(door.connect, signed_puts(door, names, count * versions), connections=32, depth=8)
            requests = signed_puts(door, names, writes)
            return request_cost(cluster.url(LEADER), cluster.pids, requests, place, again=False, seconds=2, loops=loops)

        say(f"writes to secrets with {MANY_VERSIONS} versions and with one, {rounds} rounds")
        many, few = alternate([MANY_VERSIONS, 1], cost, rounds)
    what = f"3 nodes: a write to a secret of {MANY_VERSIONS} versions or more: processor time, µs; peer few versions"
    add_ratio(table, what, many, few, 1.05)
