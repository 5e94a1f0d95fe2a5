"""A workload: a secret that is written in one region and read in another, where it may be promoted midway."""

from __future__ import annotations

import threading

from .bench import VALUE_PREFIX, Client, Object, number, token


class Side:
    """The state of the secret in one region.

    There is one writer at a time, which retries each write until it is acknowledged, so versions are created in numeric
    order.
    """

    def __init__(self, role: str, region: str) -> None:
        self.role = role
        self.region = region
        self.writing = threading.Lock()
        # The version whose write has not been acknowledged yet.
        self.open: int | None = None
        self.last = 0
        self.count = 0


class Replica(Object):
    """A replicated secret. `replica_check` verifies its history."""

    model = "replica"
    # The limit per region. It keeps a secret below its maximum of 100 versions, even after a promotion.
    versions_max = 40
    write_share = 0.4
    promoted_share = 0.5
    forced_share = 0.5

    _primary: Side
    _replica: Side

    def __init__(self, key: str) -> None:
        super().__init__(key)
        # The primary's version count at which the replica is promoted; None if it is never promoted.
        self._promotion: int | None = None
        # Whether to request replication again, with forced overwrite, before the promotion.
        self._should_force = False
        self._is_promoted = False
        self._shown = 0
        # The number of takeovers of the primary's region at the time the secret was created.
        self._losses = 0
        self._is_taken_over = False

    def set_up(self, client: Client) -> bool:
        here, there = client.rng.sample(client.bench.endpoints.regions(), 2)
        self._primary = Side("primary", here)
        self._replica = Side("replica", there)
        if client.rng.random() < self.promoted_share:
            self._promotion = client.rng.randrange(self.versions_max // 2)
            self._should_force = client.rng.random() < self.forced_share
        value = client.bench.new_number()
        answer = client.call(
            "create_secret",
            self._node(client, self._primary),
            Name=self.key,
            SecretString=f"{VALUE_PREFIX}{value}",
            ClientRequestToken=token(value),
            AddReplicaRegions=[{"Region": there}],
        )
        client.note(self.model, self.key, "put", {"value": value, "in": "primary", "region": here}, answer, {})
        self._losses = client.bench.endpoints.losses(here)
        self._primary.last = value
        return answer.kind == "ok"

    @property
    def is_retired(self) -> bool:
        """The secret stays in use until the replica has returned the last version, since that delay is measured."""
        if self._is_taken_over:
            return True
        if self._is_promoted:
            return min(self._primary.count, self._replica.count) >= self.versions_max
        return self._primary.count >= self.versions_max and self._shown == self._primary.last

    def step(self, client: Client) -> None:
        self._is_taken_over = client.bench.endpoints.losses(self._primary.region) != self._losses
        side = client.rng.choice((self._primary, self._replica))
        if client.rng.random() < self.write_share and side.writing.acquire(blocking=False):
            try:
                self._change(client, side)
            finally:
                side.writing.release()
        else:
            self._read(client, self._node(client, self._replica))

    def _change(self, client: Client, side: Side) -> None:
        if side is self._primary or self._is_promoted:
            if side.count < self.versions_max:
                self._write(client, side)
        elif self._promotion is not None and self._primary.count >= self._promotion:
            if self._should_force:
                self._force_replication(client)
            else:
                self._promote(client)

    @staticmethod
    def _node(client: Client, side: Side) -> int:
        return client.rng.choice(client.bench.endpoints.nodes(side.region))

    def _write(self, client: Client, side: Side) -> None:
        value = side.open = side.open or client.bench.new_number()
        answer = client.call(
            "put_secret_value",
            self._node(client, side),
            SecretId=self.key,
            SecretString=f"{VALUE_PREFIX}{value}",
            ClientRequestToken=token(value),
        )
        client.note(
            self.model,
            self.key,
            "put",
            {"value": value, "in": side.role},
            answer,
            {},
            "fail" if answer.kind == "refused" else "",
        )
        if answer.kind == "ok":
            side.open = None
            side.last = value
            side.count += 1

    def _force_replication(self, client: Client) -> None:
        """Requests replication again with forced overwrite. A request made before a promotion must not affect the
        promoted secret.

        If the outcome is unknown, the request may still run later, so the promotion is cancelled.
        """
        answer = client.call(
            "replicate_secret_to_regions",
            self._node(client, self._primary),
            SecretId=self.key,
            AddReplicaRegions=[{"Region": self._replica.region}],
            ForceOverwriteReplicaSecret=True,
        )
        client.note(self.model, self.key, "insist", {}, answer, {})
        if answer.kind == "unknown":
            self._promotion = None
        self._should_force = answer.kind == "fail"

    def _promote(self, client: Client) -> None:
        """Attempts the promotion; later steps retry until it is acknowledged.

        It is refused before the replica has arrived, and also if an earlier, unacknowledged attempt succeeded.
        """
        answer = client.call("stop_replication_to_replica", self._node(client, self._replica), SecretId=self.key)
        self._is_promoted = answer.kind == "ok" or answer.code == "InvalidParameterException"
        client.note(
            self.model,
            self.key,
            "promote",
            {},
            answer,
            {},
            "ok" if self._is_promoted else "fail" if answer.kind == "refused" else "",
        )

    def _read(self, client: Client, node: int) -> bool:
        """Reads from the replica's region. Records version 0 while the replica does not exist."""
        answer = client.call("get_secret_value", node, SecretId=self.key)
        value = 0
        if answer.kind == "ok":
            value = number(answer.response["VersionId"])
            if answer.response.get("SecretString") != f"{VALUE_PREFIX}{value}":
                client.finding(self.key, "GetSecretValue", answer, "the value is another version's")
            self._shown = value
        client.note(self.model, self.key, "get", {}, answer, {"value": value})
        return answer.kind in ("ok", "refused")

    def settle(self, client: Client) -> bool:
        for side in (self._primary, self._replica):
            answer, versions = client.versions(self.key, self._node(client, side))
            second, labelled = client.versions(self.key, self._node(client, side), deprecated=False)
            if answer.kind != "ok" or second.kind != "ok":
                return False
            client.note(
                self.model, self.key, "settle", {"in": side.role}, answer, {"versions": versions, "labelled": labelled}
            )
        return True

    def look(self, client: Client, node: int) -> bool:
        return node not in client.bench.endpoints.nodes(self._replica.region) or self._read(client, node)
