"""Makes a sample's folder `regions`: two regions after a switch-over, a continuous backup, and a restored cluster."""

from __future__ import annotations

import json
import time
from pathlib import Path

from harness.program import read_status
from support import functions, grants, identities
from support.account_replicas import OTHER, Pair
from support.admin import admin_json, admin_output
from support.contents import as_json
from support.continuous import now
from support.denials import session
from support.identity_provider import IdentityProvider
from support.node import Node
from support.notifications import Receiver, running_receiver
from support.parameters import parameter_policy
from support.samples import reports
from support.samples.nodes import PROVIDER_PORT, RECEIVER_PORT, restore, sample_nodes
from support.samples.single_node import store_parameters
from support.sign_in import ScriptedProvider, enable
from support.signing_keys import MAC_SPECS, SIGNING_ALGORITHMS, signing_key
from support.snapshots import schedule, wait_until_shipped
from support.standby import wait_for_value
from support.standby_access import create_key, policy, wait_for_decryption, wait_for_read
from support.standby_rotation import rotated_secret
from support.waiting import wait_for

TIMEOUT_SECONDS = 90


def private_file(path: Path, text: str) -> Path:
    path.touch(0o600)
    path.write_text(text)
    return path


def wait_until_delivered(node: Node) -> None:
    def is_delivered() -> bool:
        return not any(row["pending_changes"] for row in admin_json(node, "region", "list")[0]["regions"])

    wait_for(is_delivered, TIMEOUT_SECONDS, "all changes to be delivered", every=0.5)


def create_access_key(node: Node, user: str) -> dict:
    """Creates a user who may read all secrets, and returns its key."""
    iam = node.client(service="iam")
    iam.create_user(UserName=user)
    document = policy({"Effect": "Allow", "Action": ["secretsmanager:GetSecretValue", "kms:Decrypt"], "Resource": "*"})
    iam.put_user_policy(UserName=user, PolicyName="read", PolicyDocument=document)
    return reports.select(iam.create_access_key(UserName=user)["AccessKey"], "AccessKeyId", "SecretAccessKey")


def pair_regions(source: Node, target: Node) -> None:
    """Pairs the regions, and shares the accounts of `source`."""
    token = private_file(source.directory / "token", admin_output(target, "region", "token", "create"))
    admin_output(source, "region", "add", target.region, "--endpoint", target.peer_address, "--token-file", token)
    admin_output(source, "region", "accounts", "share", target.region)
    admin_output(target, "region", "accounts", "follow", source.region)
    wait_for(
        lambda: (
            {row["state"] for row in admin_json(target, "region", "accounts", "show")[0]["accounts"]} == {"follows"}
        ),
        TIMEOUT_SECONDS,
        "the accounts to follow",
        every=0.5,
    )


def add_standby(source: Node, target: Node) -> None:
    pair_regions(source, target)
    for node in (source, target):
        key = create_key(node, "alias/prod")
        grantee = f"arn:aws:iam::{node.account}:root"
        node.client(service="kms").create_grant(KeyId=key, GranteePrincipal=grantee, Operations=["Decrypt"])
    for prefix in ("prod/", "/app/"):
        admin_output(source, "region", "standby", "add", target.region, "--prefix", prefix)


def store_replicated(source: Node, target: Node) -> None:
    """Stores secrets, parameters and a function that reach the standby."""
    client, ssm = source.client(), source.client(service="ssm")
    expiry = [{"Key": "conclave:expires", "Value": "2100-01-01"}]
    client.create_secret(Name="prod/db", SecretString="first", KmsKeyId="alias/prod", Tags=expiry)
    for value in ("second", "third"):
        client.put_secret_value(SecretId="prod/db", SecretString=value)
    client.create_secret(Name="replicated", SecretBinary=b"\0\xff", AddReplicaRegions=[{"Region": target.region}])
    code = functions.zip_archive({"bootstrap": "#!/bin/sh\n"})
    rotated_secret(source, f"{reports.SCHEDULED}rotated", functions.register(source, "bootstrap", code=code))
    store_parameters(source)
    policies = json.dumps([parameter_policy("Expiration", Timestamp="2100-01-01T00:00:00.000Z")])
    ssm.put_parameter(Name="/app/expiring", Type="String", Value="a", Tier="Advanced", Policies=policies)
    wait_until_delivered(source)


def delete_replicated(source: Node, target: Node) -> None:
    """Deletes a secret and a parameter, which the standby keeps for a recovery window."""
    client, ssm = source.client(), source.client(service="ssm")
    client.create_secret(Name="prod/removed", SecretString="kept")
    ssm.put_parameter(Name="/app/removed", Type="SecureString", Value="kept")
    wait_for_value(target, "prod/removed", "kept")
    wait_for_decryption(target, "/app/removed", None)
    client.delete_secret(SecretId="prod/removed", ForceDeleteWithoutRecovery=True)
    ssm.delete_parameter(Name="/app/removed")
    wait_for_value(target, "prod/removed", None)
    wait_until_delivered(source)


def revoke_access_keys(node: Node) -> None:
    """Leaves a revocation of each status."""
    iam = node.client(service="iam")
    keys = {
        user: {"UserName": user, "AccessKeyId": create_access_key(node, user)["AccessKeyId"]}
        for user in ("deactivated", "reactivated", "deleted")
    }
    for key in keys.values():
        iam.update_access_key(**key, Status="Inactive")
    iam.update_access_key(**keys["reactivated"], Status="Active")
    iam.delete_access_key(**keys["deleted"])


def restrict_kms_keys(source: Node, target: Node) -> dict:
    """Leaves the standby with copies of a disabled key, and of one that denies a user and has lost an alias.

    Returns the access keys of that user and another.
    """
    users = {user: create_access_key(source, user) for user in ("allowed", "denied")}
    kms = source.client(service="kms")
    key, _ = (create_key(node, "alias/restricted") for node in (source, target))
    disabled, _ = (create_key(node, "alias/disabled") for node in (source, target))
    kms.create_alias(AliasName="alias/lost", TargetKeyId=key)
    for name in ("restricted", "disabled"):
        source.client().create_secret(Name=f"{reports.RESTRICTED}{name}", SecretString="a", KmsKeyId=f"alias/{name}")
        wait_for_read(target, f"{reports.RESTRICTED}{name}", None)
    kms.delete_alias(AliasName="alias/lost")
    kms.disable_key(KeyId=disabled)
    statements = json.loads(kms.get_key_policy(KeyId=key)["Policy"])["Statement"]
    principal = {"AWS": f"arn:aws:iam::{source.account}:user/denied"}
    denial = {"Effect": "Deny", "Principal": principal, "Action": "kms:Decrypt", "Resource": "*"}
    kms.put_key_policy(KeyId=key, Policy=policy(*statements, denial))
    wait_for(
        lambda: reports.restricted_reads(target, users) == ["allowed reads restricted"],
        TIMEOUT_SECONDS,
        "the standby to enforce the keys",
        every=0.5,
    )
    return users


def apply_file(node: Node, provider: ScriptedProvider, receiver: Receiver) -> None:
    """Has a file manage a team's grant, a user's grant, a provider and the receiver."""
    declared = {
        "name": "sample",
        "grants": [{"team": "managed", "read": "managed/*"}, {"user": "allowed", "read": "managed/*"}],
        "providers": [{"issuer": provider.url, "ca": provider.ca_file.read_text()}],
        "receivers": [{"name": "ops", "kind": "webhook", "ca": receiver.ca_file.read_text()}],
    }
    file = private_file(node.directory / "access.yaml", json.dumps(declared))
    admin_output(node, "apply", file, "--account", node.account, "--yes")


def revoke_declared_grants(node: Node) -> dict:
    """Revokes a team's and a user's grant that a file declares. Returns the file's content."""
    grantees = {"team": "revoked", "user": "denied"}
    declared = {"name": "revoked", "grants": [{kind: name, "read": "revoked/*"} for kind, name in grantees.items()]}
    file = private_file(node.directory / "revoked.yaml", json.dumps(declared))
    admin_output(node, "apply", file, "--account", node.account, "--yes")
    for kind, name in grantees.items():
        grants.access(node, "revoke", f"--{kind}", name, "--read", "revoked/*")
    return declared


def offboard_declared_person(node: Node) -> dict:
    """Offboards a person whom a file names. Returns that file with another grant for the person."""
    grant = {"person": "offboarded@example.org", "read": "offboarded/*"}
    file = private_file(node.directory / "offboarded.yaml", json.dumps({"name": "offboarded", "grants": [grant]}))
    admin_output(node, "apply", file, "--account", node.account, "--yes")
    grants.access(node, "offboard", grant["person"])
    return {"name": "offboarded", "grants": [grant | {"read": "other/*"}]}


def create_signing_keys(node: Node) -> list[dict]:
    """Creates a key of each spec that signs or computes MACs. Returns the members of a call that verifies under each."""
    kms = node.client(service="kms")
    calls = []
    for spec in (*SIGNING_ALGORITHMS, *MAC_SPECS):
        members = {"KeyId": signing_key(kms, spec), "Message": spec}
        if spec in MAC_SPECS:
            members["MacAlgorithm"] = spec.replace("_", "_SHA_")
            members["Mac"] = kms.generate_mac(**members)["Mac"]
        else:
            members["SigningAlgorithm"] = SIGNING_ALGORITHMS[spec][-1]
            members["Signature"] = kms.sign(**members)["Signature"]
        calls.append(as_json(members))
    key = calls[0]["KeyId"]
    kms.create_alias(AliasName="alias/signing", TargetKeyId=key)
    kms.create_grant(KeyId=key, GranteePrincipal=f"arn:aws:iam::{node.account}:root", Operations=["Sign", "Verify"])
    return calls


def replace_read_value(node: Node, provider: ScriptedProvider) -> str:
    """Has a named approver approve a read, and replaces the value after the access. Returns the secret's name."""
    name = f"{grants.new_folder(node, 'db')}/db"
    person, approver = (grants.Person(node, provider, signs_in=False) for _ in range(2))
    terms = ("--approver-person", approver.email, "--approvers", "security", "--show-names", "--rotate-after")
    grants.access(node, "grant", "--person", person.email, "--read", name, *terms)
    request = approver.sign_in().approve(person.sign_in().request(name))["RequestId"]
    assert person.read(name) == "ok"
    functions.call(node, "EndAccessRequest", RequestId=request)
    wait_for(lambda: reports.is_unrotated(node, name), TIMEOUT_SECONDS, "the finding", every=1)
    node.client().put_secret_value(SecretId=name, SecretString="replaced")
    wait_for(lambda: not reports.is_unrotated(node, name), TIMEOUT_SECONDS, "the finding to end", every=1)
    return name


def store_local(node: Node) -> None:
    """Stores a replica in another account, a function for personal logins, and the operator's tokens and settings."""
    (other,) = admin_json(node, "operator", "account", "create", OTHER)
    pair = Pair(node, {"AccessKeyId": other["access_key_id"], "SecretAccessKey": other["secret_access_key"]})
    pair.associate()
    pair.wait_for_status("InSync")
    functions.register(node, "conclave.postgresql-personal-user", variables={"MEMBER_OF": "people"})
    admin_output(node, "cluster", "token", "create")
    (revoked,) = admin_json(node, "cluster", "token", "list")[0]["tokens"]
    admin_output(node, "cluster", "token", "revoke", revoked["id"])
    for command in ("cluster token create", "region token create", f"cluster account set {node.account}"):
        admin_output(node, *command.split())
    issuer = IdentityProvider(node.directory, "kubernetes.example.org")
    token = issuer.token(**{"kubernetes.io": {"pod": {"name": "conclave-0", "uid": "1"}}})
    identity = private_file(node.directory / "pod-token", token)
    admin_output(node, "cluster", "pods", "trust", issuer.key_set, "--identity-file", identity)


def grant_access(node: Node, provider: ScriptedProvider) -> dict:
    """Creates grants, a request in each state, and ended sessions. Returns the sessions and secrets to try."""
    enable(node, provider)
    scene = grants.OnRequest(node, provider, RotateAfter=True)
    grants.put_grant(node, Person=scene.person.email, Pattern="prod/*")
    grants.put_grant(node, Person=scene.person.email, Right="audit")
    # The secret has no rotation, so the end of this access leaves an unrotated value.
    ended = scene.approved(scene.api)
    assert scene.person.read(scene.api) == "ok"
    functions.call(node, "EndAccessRequest", RequestId=ended)
    wait_for(lambda: scene.person.see(ended).get("Rotation") == "failed", TIMEOUT_SECONDS, "the result", every=1)
    assert "Request" in scene.approver.call("DenyAccessRequest", RequestId=scene.person.request(scene.pattern))
    scene.approved(scene.db)
    scene.person.request(scene.api)

    leavers = [grants.Person(node, provider, scene.team) for _ in range(2)]
    admin_output(node, "sign-in", "end", leavers[0].email)
    functions.call(node, "EndSignInSessions", Subject=leavers[1].subject)
    root = {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}
    console = session(node, root, "Action=GetConsoleSession")
    assert grants.call(node, console, "EndConsoleSession") == {}
    return {
        "session": scene.person.credentials,
        "ended_sessions": [console, *(leaver.credentials for leaver in leavers)],
        "approved": scene.db,
        "requested": scene.api,
    }


def revise_rotation(node: Node) -> dict:
    """Edits a login during its rotation, and writes the revision as a database function does. Two steps are left."""
    client, name = node.client(), "noise/revised"
    function = functions.register(node, "conclave.postgresql-single-user", Timeout=900)
    client.create_secret(Name=name, SecretString="current")
    client.rotate_secret(SecretId=name, RotationLambdaARN=function)
    functions.Invocation(node, function).perform_step("pending").end()
    client.put_secret_value(SecretId=name, SecretString="edited")
    step = functions.Invocation(node, function, SupportsRevisions=True)
    revision = step.invocation["RevisionPrefix"] + "0" * 16
    step.client().put_secret_value(
        SecretId=name,
        ClientRequestToken=revision,
        SecretString="revised",
        VersionStages=["AWSPENDING"],
        RotationToken=step.event["RotationToken"],
    )
    step.end()
    return {"function": function, "revision": revision}


def leave_work_pending(node: Node) -> None:
    """Leaves a rotation, a deletion, and changes of a secret and an account that the stopped standby lacks."""
    client = node.client()
    for name in (f"{reports.SCHEDULED}deleted", "noise/rotating"):
        client.create_secret(Name=name, SecretString="a")
    client.delete_secret(SecretId=f"{reports.SCHEDULED}deleted")
    function = functions.register(node, Timeout=900)
    client.rotate_secret(SecretId="noise/rotating", RotationLambdaARN=function)
    functions.Invocation(node, function)
    client.put_secret_value(SecretId="prod/db", SecretString="undelivered")
    node.client(service="iam").create_user(UserName="undelivered")


def report(node: Node) -> dict:
    return {read.__name__: read(node) for read in (reports.resources, reports.settings, reports.expiring)}


def hash_state(node: Node) -> dict:
    """Fills the log up to the next state hash, which then covers every row."""
    hashed = read_status(node.data)["nodes"][0].get("state_hash_index")
    filler = node.client().create_secret(Name=f"noise/{node.directory.name}-{hashed}")["ARN"]
    while (row := read_status(node.data)["nodes"][0]).get("state_hash_index") == hashed:
        node.client().update_secret(SecretId=filler, Description=now())
    return {member: row[member] for member in ("state_hash", "state_hash_index")}


def compact_and_stop(node: Node) -> None:
    """Keeps the sample small: free pages hold ciphertext, which does not compress."""
    admin_output(node, "operator", "compact")
    assert node.stop() == 0


def make_restored(node: Node, original: Node, backup: Path) -> None:
    """Restores twice, to have the rows of both a resumed and a paused cluster. Rotates the keys in between."""
    restore(node, original, backup, "--at", "latest")
    admin_output(node.start(), "rotation", "resume", "--no-wait")
    admin_output(node, "operator", "seal", "add", "shares", "--count", 3, "--threshold", 2)
    admin_output(node, "operator", "rotate-keys")
    admin_output(node, "operator", "snapshot", "save", node.directory / "snapshot")
    assert node.stop() == 0
    restore(node, original, node.directory / "snapshot")


def make_two_regions(folder: Path) -> list[Path]:
    """Returns the paths that belong in the sample."""
    backup = folder / "backup"
    backup.mkdir(parents=True)
    with (
        sample_nodes(folder) as nodes,
        ScriptedProvider(folder, PROVIDER_PORT) as provider,
        running_receiver(folder / "receiver", port=RECEIVER_PORT) as receiver,
    ):
        standby, primary, restored = nodes.values()
        for node in (standby, primary):
            node.init("--peer-listen", node.peer_address)
            admin_output(node.start(), "audit", "enable")
        identities.create_identities(standby, folder)
        add_standby(standby, primary)
        store_replicated(standby, primary)
        schedule(primary, "--every", "1d")
        wait_until_shipped(primary)
        admin_output(standby, "region", "switch-over", "--to", primary.region)

        delete_replicated(primary, standby)
        store_local(primary)
        told = {"receiver": receiver.add_to(primary) | {"path": receiver.path}}
        told |= grant_access(primary, provider)
        told["replaced_value"] = replace_read_value(primary, provider)
        told["key_users"] = restrict_kms_keys(primary, standby)
        revoke_access_keys(primary)
        apply_file(primary, provider, receiver)
        told["revoked_file"] = revoke_declared_grants(primary)
        told["offboarded_file"] = offboard_declared_person(primary)
        told["signing_keys"] = create_signing_keys(primary)
        wait_for(lambda: receiver.posts, TIMEOUT_SECONDS, "a notification")
        wait_until_delivered(primary)
        told["standby"] = report(standby) | hash_state(standby)
        compact_and_stop(standby)

        told["before_undelivered"] = now()
        leave_work_pending(primary)
        told["revised_rotation"] = revise_rotation(primary)
        told["primary"] = report(primary) | hash_state(primary)
        wait_until_shipped(primary)
        compact_and_stop(primary)
        make_restored(restored, primary, backup)
        told["restored"] = report(restored.start())
        # Leaves the pending audit record of a write, which a graceful stop would clear.
        restored.client(service="iam").create_group(GroupName="temporary")
        restored.client(service="iam").delete_group(GroupName="temporary")
        restored.kill()
        for name in ("address", "admin.sock"):
            (restored.data / name).unlink()
    (folder / "told.json").write_text(json.dumps(told | {"made_at": time.time()}))
    files = ("told.json", "receiver/authority.pem", "receiver/server.pem", "receiver/server.key")
    return [backup, *(node.data for node in nodes.values()), *(folder / file for file in files)]
