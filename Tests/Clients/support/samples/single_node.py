"""Makes the part of a sample that every release has: one node after a mixed workload, and its snapshot."""

from __future__ import annotations

import json
import random
import subprocess
import uuid
from contextlib import suppress
from pathlib import Path
from typing import Any, Callable

from botocore.exceptions import ClientError

from harness.program import read_status
from support import functions, identities
from support.contents import all_secrets, as_json
from support.keys import make_key
from support.node import Node
from support.release import ENTRIES, all_parameters, status

DENIAL = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:DeleteSecret", "Resource": "*"}
POLICY = json.dumps({"Version": "2012-10-17", "Statement": [DENIAL]})


def run_workload(client: Any, is_enough: Callable[[], bool]) -> None:
    """Makes random calls on so few names, versions and labels that they collide, to exercise every rule of the state
    machine.
    """
    rng = random.Random("a bit of everything")

    def name() -> str:
        return rng.choice(["plain", "with/path", "third"])

    def token() -> str:
        return str(uuid.uuid5(uuid.NAMESPACE_URL, str(rng.randrange(40))))

    def stages() -> list:
        return rng.sample(["AWSCURRENT", "AWSPENDING", "MINE", "YOURS"], rng.randint(1, 2))

    def value() -> dict:
        return rng.choice([{"SecretString": rng.choice(["a", "b", "\u2603\0"])}, {"SecretBinary": bytes([0, 255])}])

    calls: list[Callable[[], Any]] = [
        lambda: client.create_secret(
            Name=name(),
            ClientRequestToken=token(),
            Description="text",
            KmsKeyId="alias/mine",
            Tags=[{"Key": "k", "Value": "v"}],
            **value(),
        ),
        lambda: client.put_secret_value(SecretId=name(), ClientRequestToken=token(), **value()),
        lambda: client.put_secret_value(SecretId=name(), ClientRequestToken=token(), VersionStages=stages(), **value()),
        lambda: client.put_secret_value(SecretId=name(), ClientRequestToken=token(), VersionStages=stages(), **value()),
        lambda: client.update_secret(
            SecretId=name(), ClientRequestToken=token(), Description=rng.choice(["", "other"]), **value()
        ),
        lambda: client.update_secret_version_stage(SecretId=name(), VersionStage=stages()[0], MoveToVersionId=token()),
        lambda: client.update_secret_version_stage(
            SecretId=name(), VersionStage=stages()[0], RemoveFromVersionId=token(), MoveToVersionId=token()
        ),
        lambda: client.update_secret_version_stage(
            SecretId=name(), VersionStage=stages()[0], RemoveFromVersionId=token()
        ),
        lambda: client.tag_resource(SecretId=name(), Tags=[{"Key": rng.choice("klm"), "Value": rng.choice("vw")}]),
        lambda: client.untag_resource(SecretId=name(), TagKeys=[rng.choice("klm")]),
        lambda: client.put_resource_policy(SecretId=name(), ResourcePolicy=POLICY),
        lambda: client.delete_resource_policy(SecretId=name()),
        lambda: client.get_secret_value(SecretId=name()),
        lambda: client.delete_secret(SecretId=name(), RecoveryWindowInDays=30),
        lambda: client.restore_secret(SecretId=name()),
        lambda: client.restore_secret(SecretId=name()),
        lambda: client.delete_secret(SecretId=name(), ForceDeleteWithoutRecovery=True) if rng.random() < 0.2 else None,
    ]
    while not is_enough():
        try:
            for _ in range(5):
                rng.choice(calls)()
        except ClientError:
            pass  # Refusals exercise the rules too.


def rotate(node: Node) -> dict:
    """Creates a secret and rotates it once with a function."""
    client = node.client()
    function = functions.register(node)
    client.create_secret(Name="rotated", SecretString="before")
    client.rotate_secret(SecretId="rotated", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    for _ in functions.STEPS:
        functions.Invocation(node, function).perform_step("after").end()
    # Cancel the schedule, or it would eventually rotate the fixture's secret and tests would find another version.
    client.cancel_rotate_secret(SecretId="rotated")
    return {"function": function}


def store_parameters(node: Node) -> list:
    ssm = node.client(service="ssm")
    for kind in ("String", "StringList", "SecureString"):
        ssm.put_parameter(
            Name=f"/app/{kind}", Type=kind, Value="a,b", Description="text", Tags=[{"Key": "k", "Value": "v"}]
        )
        ssm.label_parameter_version(Name=f"/app/{kind}", Labels=["first"])
        ssm.put_parameter(Name=f"/app/{kind}", Value="\u2603", Overwrite=True)
    return all_parameters(node)


def make_single_node(executable: str, folder: Path) -> list[Path]:
    """Returns the paths that belong in the sample."""
    node = Node(folder, binary=executable)
    node.init()
    node.start()
    try:
        client = node.client()
        report = {}
        if identities.supports_iam(node):
            report["user"] = identities.create_identities(node, node.directory)
            report |= rotate(node)
        # Releases before 0.6.0 have no KMS keys, and accept any key ID.
        with suppress(ClientError):
            node.client(service="kms").create_alias(AliasName="alias/mine", TargetKeyId=make_key(node))
        if read_status(node.data).get("level", 0) >= 8:
            report["parameters"] = store_parameters(node)
        run_workload(client, lambda: status(executable, node)["nodes"][0].get("state_hash_index", 0) >= ENTRIES)
        report |= {
            "contents": as_json(all_secrets(client)),
            "state_hash": status(executable, node)["nodes"][0]["state_hash"],
        }
        if "user" in report:
            report["identities"] = as_json(identities.dump_identities(node))
        subprocess.run(
            [executable, "operator", "snapshot", "save", node.directory / "snapshot", "--data-dir", node.data],
            check=True,
        )
    finally:
        node.end()
    (node.directory / "told.json").write_text(json.dumps(report))
    (node.directory / "access-key").write_text(node.secret_access_key)
    return [folder / part for part in ("data", "snapshot", "told.json", "access-key")]
