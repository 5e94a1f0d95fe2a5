"""Measures reads of a standby's replicas, which are authorized for both regions."""

from __future__ import annotations

import statistics
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from support.node import with_options
from support.regions import AWAY, HOME, Regions
from support.standby_access import ALLOW_ALL, create_key, create_user, wait_for_decryption, wait_for_read

from .compare import add_ratio, alternate, request_cost
from .load import value, without_trail
from .table import Table, say

COST_RATIO_MAX = 1.15


class Standby:
    """Two regions of one node each, and the signed reads for the second."""

    def __init__(self, place: Path, stack: ExitStack, binary: str | None) -> None:
        place.mkdir()
        options = ("--event-loops", "1", *without_trail())
        regions = Regions(place, options=options, home_binary=binary, away_binary=binary)
        stack.callback(regions.end)
        home, away = regions.nodes
        regions.region_command(home, "accounts", "share", AWAY)
        regions.region_command(away, "accounts", "follow", HOME)
        user = create_user(regions, "app", ALLOW_ALL, {**ALLOW_ALL, "Action": "kms:Decrypt"})
        for node in regions.nodes:
            stack.callback(node.kill)
            create_key(node, "alias/prod")
        regions.region_command(home, "standby", "add", AWAY)
        home.client().create_secret(Name="default", SecretString=value())
        home.client().create_secret(Name="keyed", SecretString=value(), KmsKeyId="alias/prod")
        home.client(service="ssm").put_parameter(Name="keyed", Value=value(), Type="SecureString", KeyId="alias/prod")
        wait_for_read(away, "keyed", None)
        wait_for_decryption(away, "keyed", None)

        signer = with_options(away.signer, access_key_id=user["AccessKeyId"], secret_access_key=user["SecretAccessKey"])
        read_secret = partial(away.sign, "GetSecretValue")
        self.node = away
        self.reads = {
            "a user reads a secret under the default key": partial(read_secret, {"SecretId": "default"}, by=signer),
            "a user reads a secret under a KMS key": partial(read_secret, {"SecretId": "keyed"}, by=signer),
            "the root reads a secret under a KMS key": partial(read_secret, {"SecretId": "keyed"}),
            "a user reads a parameter under a KMS key": partial(
                away.sign,
                None,
                {"Name": "keyed", "WithDecryption": True},
                by=with_options(signer, service="ssm"),
                signed=[("X-Amz-Target", "AmazonSSM.GetParameter")],
            ),
        }

    def cost(self, read: str, seconds: int) -> float:
        node, requests = self.node, [self.reads[read]().render()]
        return request_cost(node.endpoint, [node.pid], requests, node.directory, again=True, seconds=seconds, loops=1)


def measure_reads(table: Table, place: Path, *, beside: str | Path | None, rounds: int, seconds: int) -> None:
    with ExitStack() as stack:
        standbys = [Standby(place / "ours", stack, None)]
        if beside:
            standbys.append(Standby(place / "beside", stack, str(beside)))
        for read in standbys[0].reads:
            say(f"in a standby, {read}")
            costs = alternate(standbys, partial(Standby.cost, read=read, seconds=seconds), rounds)
            what = f"standby: {read}; processor time, µs"
            if beside:
                add_ratio(table, f"{what}; peer the other executable", costs[0], costs[1], COST_RATIO_MAX)
            else:
                table.add(what, f"{statistics.median(costs[0]):.1f}")
