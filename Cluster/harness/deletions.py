"""Deletions scheduled before the faults begin. They are due in a week, so the resources must still exist at the end."""

from __future__ import annotations

import uuid
from typing import Any

from .accounts import RETRY_SECONDS, Caller
from .clients import Answer
from .cluster import Cluster
from .system import NotInTime, wait_for

WINDOW_DAYS = 7
NOT_FOUND_CODES = ("ResourceNotFoundException", "NotFoundException")


class ScheduledDeletions:
    """Schedules the deletion of one secret and one KMS key. The cluster must be healthy."""

    def __init__(self, cluster: Cluster) -> None:
        self._secrets = Caller(cluster)
        self._keys = Caller(cluster, "kms")
        self._name = "scheduled/deletion"
        self._secrets.call_with_retries(
            "create_secret", Name=self._name, SecretString="recoverable", ClientRequestToken=str(uuid.uuid4())
        )
        self._secrets.call_with_retries("delete_secret", SecretId=self._name, RecoveryWindowInDays=WINDOW_DAYS)
        self._key = self._keys.call_with_retries("create_key")["KeyMetadata"]["KeyId"]
        self._keys.call_with_retries("schedule_key_deletion", KeyId=self._key, PendingWindowInDays=WINDOW_DAYS)

    def check(self) -> list[str]:
        """Returns a finding for each resource that was destroyed early. The cluster must be healthy again."""
        try:
            found = {
                "a secret": resource_exists(self._secrets, "describe_secret", SecretId=self._name),
                "a KMS key": resource_exists(self._keys, "describe_key", KeyId=self._key),
            }
        except NotInTime as timeout:
            return [str(timeout)]
        return [
            f"{what} was destroyed {WINDOW_DAYS} days before its deletion date"
            for what, exists in found.items()
            if not exists
        ]


def resource_exists(caller: Caller, operation: str, **parameters: Any) -> bool:
    """Whether the resource exists.

    :raises NotInTime: if no node gives a definite answer.
    """

    def answers() -> list[Answer]:
        answer = caller.call(operation, **parameters)
        return [answer] if answer.kind == "ok" or answer.code in NOT_FOUND_CODES else []

    return wait_for(answers, RETRY_SECONDS, f"an answer to {operation} about a scheduled deletion")[0].kind == "ok"
