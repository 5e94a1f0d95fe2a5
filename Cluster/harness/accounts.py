"""Helpers for the account that two regions share."""

from __future__ import annotations

import random
from typing import Any

from .clients import Answer, Endpoints
from .cluster import Cluster
from .program import Refused
from .system import wait_for

RETRY_SECONDS = 60


class Caller:
    """A client through which the harness itself calls one region."""

    def __init__(self, cluster: Cluster, service: str = "secretsmanager") -> None:
        self._region = cluster.region
        self._endpoints = Endpoints([cluster.clients_file], 1, service)

    def call(self, operation: str, **parameters: Any) -> Answer:
        return self._endpoints.call(random.choice(self._endpoints.nodes()), operation, **parameters)

    def call_with_retries(self, operation: str, **parameters: Any) -> dict[str, Any]:
        """Retries the call until it succeeds. Use it only for calls that are safe to repeat.

        :raises NotInTime: if the call does not succeed in time.
        """

        def attempt() -> dict[str, Any]:
            answer = self.call(operation, **parameters)
            return answer.response if answer.kind == "ok" else {}

        return wait_for(attempt, RETRY_SECONDS, f"{operation} to succeed in {self._region}")


def share_key(home: Cluster, other: Cluster) -> None:
    """Makes all clients in both regions sign as one new user, created in the account's home region."""
    iam = Caller(home, "iam")
    iam.call_with_retries("create_user", UserName="clients")
    iam.call_with_retries(
        "attach_user_policy", UserName="clients", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess"
    )
    key = iam.call_with_retries("create_access_key", UserName="clients")["AccessKey"]
    for cluster in (home, other):
        cluster.use_key(key["AccessKeyId"], key["SecretAccessKey"])
    Caller(other).call_with_retries("list_secrets")


def set_user(pair: tuple[Cluster, Cluster], name: str, is_there: bool) -> str:
    """Creates or deletes a user in the first region that accepts the change, and returns that region's name.

    :raises Refused: if no region acknowledges the change.
    """
    pair[0].users.pop(name, None)
    for cluster in pair:
        if Caller(cluster, "iam").call("create_user" if is_there else "delete_user", UserName=name).kind == "ok":
            cluster.users[name] = is_there
            return cluster.region
    raise Refused("the home of the account does not answer")


def wait_for_users(one: Cluster, other: Cluster) -> None:
    """Waits until both regions have the same users, including every acknowledged change.

    :raises NotInTime: if they do not converge.
    """
    callers = [Caller(cluster, "iam") for cluster in (one, other)]

    def agree() -> bool:
        here, there = (
            {user["UserName"] for user in iam.call_with_retries("list_users", MaxItems=1000)["Users"]}
            for iam in callers
        )
        return here == there and all((name in here) == is_there for name, is_there in one.users.items())

    wait_for(agree, RETRY_SECONDS, "both regions to have the users that the home has answered for")
