"""The drill for a lost region from docs/run/regions.md, run while clients keep working in both regions."""

from __future__ import annotations

import time
from typing import Any

from .accounts import Caller, set_user, wait_for_users
from .bench import token
from .cluster import Cluster
from .partitions import both_ways
from .program import Refused
from .regions import RegionFault
from .system import wait_for

# A cut link may be dropped only after a response timeout.
STEP_SECONDS = 90
# The versions of the probe secret that tracks the drill's progress.
FIRST, SHARED, LATE, PROMOTED, FENCED = range(1, 6)


def operate(cluster: Cluster, *arguments: str) -> Any:
    """Runs a `conclave region` command, and retries it if it is interrupted, as an operator would."""

    def attempt() -> Any:
        try:
            return cluster.operate(*arguments)
        except Refused:
            return None

    return wait_for(attempt, STEP_SECONDS, f"'region {' '.join(arguments)}' to succeed in {cluster.region}")


class TakeOver(RegionFault):
    """A region is cut off or killed, the other is promoted, and the first comes back and rejoins."""

    name = "region-promote"
    weight = 1
    hold = (0, 0)
    is_alone = True

    def begin(self) -> str:
        lost, heir = self.both
        self._key = f"chaos/takeover/{self.rng.getrandbits(48):x}"
        self._callers = {cluster: Caller(cluster) for cluster in self.both}
        began = time.monotonic_ns()
        is_killed = self.rng.random() < 0.5
        try:
            self._prepare(lost, heir)
            self._lose_region(lost, heir, is_killed)
            plan = operate(heir, "promote", "--from", lost.region, "--accept-data-loss")
            self._callers[heir].call_with_retries("put_secret_value", SecretId=self._key, **self._version(PROMOTED))
            self._rejoin(lost, heir)
        finally:
            lost.losses.append((began, time.monotonic_ns()))
            lost.publish()
        home = set_user(self.both, f"user-{self.rng.getrandbits(48):x}", True)
        wait_for_users(lost, heir)
        return (
            f"{lost.region} {'killed' if is_killed else 'cut off'}; promotion {plan['number']} took "
            f"{plan['replicas']} secrets; {home} is home"
        )

    @staticmethod
    def _version(number: int) -> dict[str, str]:
        return {"SecretString": str(number), "ClientRequestToken": token(number)}

    def _wait_for_version(self, cluster: Cluster, number: int) -> None:
        wait_for(
            lambda: (
                self._callers[cluster].call("get_secret_value", SecretId=self._key).response.get("VersionId")
                == token(number)
            ),
            STEP_SECONDS,
            f"{cluster.region} to show version {number} of {self._key}",
        )

    def _prepare(self, lost: Cluster, heir: Cluster) -> None:
        """Waits for two rounds of deliveries. Everything written before them has then arrived, and must survive the
        promotion.
        """
        self._callers[lost].call_with_retries(
            "create_secret", Name=self._key, AddReplicaRegions=[{"Region": heir.region}], **self._version(FIRST)
        )
        self._wait_for_version(heir, FIRST)
        self._callers[lost].call_with_retries("put_secret_value", SecretId=self._key, **self._version(SHARED))
        self._wait_for_version(heir, SHARED)
        wait_for_users(lost, heir)

    def _lose_region(self, lost: Cluster, heir: Cluster, is_killed: bool) -> None:
        lost.network.cut(both_ways(lost.nodes.values(), heir.nodes.values()))
        self._callers[lost].call_with_retries("put_secret_value", SecretId=self._key, **self._version(LATE))
        # A home region that is cut off still accepts this user, which must be gone after the rejoin.
        late = f"late-{self.rng.getrandbits(48):x}"
        Caller(lost, "iam").call("create_user", UserName=late)
        lost.users[late] = False
        for node in lost.nodes.values() if is_killed else ():
            node.kill()

    def _rejoin(self, lost: Cluster, heir: Cluster) -> None:
        def lists_lost_version() -> bool:
            plan = operate(lost, "rejoin", heir.region, "--dry-run")
            return any(row["name"] == self._key and token(LATE) in row["lost_versions"] for row in plan["secrets"])

        def is_refused() -> bool:
            return (
                self._callers[lost].call("put_secret_value", SecretId=self._key, **self._version(FENCED)).kind
                == "refused"
            )

        lost.heal()
        lost.wait_until_healthy()
        wait_for(lists_lost_version, STEP_SECONDS, f"{lost.region} to list what never arrived")
        wait_for(is_refused, STEP_SECONDS, f"{lost.region} to refuse writes")
        self._wait_for_delivery(heir)
        self._wait_for_version(lost, LATE)
        operate(lost, "rejoin", heir.region, "--accept-data-loss")
        for cluster in (lost, heir):
            self._wait_for_delivery(cluster)
            self._wait_for_version(cluster, PROMOTED)

    @staticmethod
    def _wait_for_delivery(cluster: Cluster) -> None:
        """Waits until all changes that are pending now have been delivered."""
        began = time.monotonic()
        wait_for(
            lambda: time.monotonic() - began > operate(cluster, "list")["regions"][0]["lag_seconds"],
            STEP_SECONDS,
            f"{cluster.region} to deliver",
        )
