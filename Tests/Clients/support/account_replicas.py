"""A secret with a replica in another account of the same region."""

from __future__ import annotations

import functools
import json
from typing import Any

from support.identities import client_with_credentials
from support.node import ACCOUNT, Node, new_name
from support.waiting import wait_for

OTHER = "210987654321"


def policy(*statements: tuple[str, str], **more: Any) -> str:
    return json.dumps(
        {
            "Version": "2012-10-17",
            "Statement": [
                {"Effect": "Allow", "Action": action, "Resource": "*", "Principal": {"AWS": account}, **more}
                for account, action in statements
            ],
        }
    )


SHARED = policy((OTHER, "kms:*"), (ACCOUNT, "kms:Encrypt"))


class Pair:
    """A primary secret, and a replica that is not associated yet. Each has its own KMS key."""

    def __init__(self, node: Node, root: dict) -> None:
        self.node = node
        self.other = functools.partial(client_with_credentials, node, root)
        self.ours, self.theirs = node.client(), self.other()
        self.our_key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
        self.key = self.other("kms").create_key(Policy=SHARED)["KeyMetadata"]["Arn"]
        self.primary = self.ours.create_secret(
            Name=new_name(),
            SecretString="first",
            KmsKeyId=self.our_key,
            Description="d",
            Tags=[{"Key": "ours", "Value": ""}],
        )["ARN"]
        self.replica = self.new_replica()

    def new_replica(self, **members: Any) -> str:
        return self.theirs.create_secret(
            **{"Name": new_name(), "KmsKeyId": self.key, "CrossAccountPrimaryARN": self.primary, **members}
        )["ARN"]

    def associate(self, client: Any = None, **members: Any) -> dict:
        return (client or self.ours).associate_cross_account_replica(
            **{"SecretId": self.primary, "CrossAccountReplicaARN": self.replica, **members}
        )

    def replica_rows(self) -> Any:
        return self.ours.describe_secret(SecretId=self.primary).get("CrossAccountReplicas")

    def primary_link(self) -> Any:
        return self.theirs.describe_secret(SecretId=self.replica).get("CrossAccountPrimary")

    def wait_for_status(self, status: str) -> str:
        wait_for(lambda: self.primary_link()["ReplicationStatus"] == status, 30, f"the replica to be {status}")
        return self.primary_link().get("StatusMessage", "")

    def put(self, value: str, **members: Any) -> None:
        self.ours.put_secret_value(SecretId=self.primary, SecretString=value, **members)

    def value(self, label: str = "AWSCURRENT") -> str:
        return self.theirs.get_secret_value(SecretId=self.replica, VersionStage=label)["SecretString"]
