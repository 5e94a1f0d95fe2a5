"""This build opens a release's two regions, continuous backup and restored cluster."""

from __future__ import annotations

import base64
import hmac
import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from harness.clock import LIBRARY
from support.admin import admin_output, run_admin
from support.findings import findings_with_code
from support.functions import receive
from support.grants import DENIED
from support.keys import outcome
from support.marks import LONG, long_cases
from support.node import START_SECONDS, Node
from support.notifications import running_receiver
from support.regions import ARRIVES_SECONDS
from support.release import FIXTURES, RELEASED_LEVEL, unpack
from support.samples.nodes import RECEIVER_PORT, restore, sample_nodes, start_at
from support.samples.reports import (
    RESTRICTED,
    call_as,
    expiring,
    is_unrotated,
    read_as,
    resources,
    restricted_reads,
    settings,
    without_new_members,
)
from support.samples.row_types import check_coverage
from support.standby import secret_value, wait_for_value
from support.switch_over import write_error
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "replicas", "backups")

# Samples have regions from level 9 on.
VERSIONS = [f"0.{level + 1}.0" for level in range(9, RELEASED_LEVEL + 1)]
SINCE_LEVEL_10 = pytest.mark.parametrize("sample", [*long_cases(*VERSIONS[1:-1]), VERSIONS[-1]], indirect=True)
SINCE_LEVEL_11 = pytest.mark.parametrize("sample", [*long_cases(*VERSIONS[2:-1]), VERSIONS[-1]], indirect=True)
SINCE_LEVEL_12 = pytest.mark.parametrize("sample", [*long_cases(*VERSIONS[3:-1]), VERSIONS[-1]], indirect=True)
NEEDS_FAKETIME = pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")


@dataclass
class Sample:
    folder: Path
    nodes: dict[str, Node]
    recorded: dict

    def check(self, role: str, *reports: Callable[[Node], dict], node: Node | None = None) -> None:
        """Asserts that the role's node, or `node` in its place, reports what it did under the release."""
        for report in reports:
            recorded = self.recorded[role][report.__name__]
            assert without_new_members(report(node or self.nodes[role]), recorded) == recorded

    def start_at_its_date(self, role: str) -> Node:
        return start_at(self.nodes[role], self.recorded["made_at"])


@pytest.fixture(params=[*long_cases(*VERSIONS[:-1]), VERSIONS[-1]])
def sample(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Sample]:
    unpack(FIXTURES / f"{request.param}.tar.xz", tmp_path)
    folder = tmp_path / "regions"
    with sample_nodes(folder) as nodes:
        yield Sample(folder, nodes, json.loads((folder / "told.json").read_text()))


def check_signing_keys(node: Node, calls: list[dict]) -> None:
    """Asserts that each key accepts what it signed under the release, and what it signs now."""
    kms = node.client(service="kms")
    for call in calls:
        member, create, verify = (
            ("Mac", kms.generate_mac, kms.verify_mac) if "Mac" in call else ("Signature", kms.sign, kms.verify)
        )
        members = {name: value for name, value in call.items() if name != member}
        for proof in (base64.b64decode(call[member]), create(**members)[member]):
            assert verify(**members, **{member: proof})[f"{member}Valid"]


def test_last_sample_has_rows_of_every_table_and_type(tmp_path: Path) -> None:
    unpack(FIXTURES / f"{VERSIONS[-1]}.tar.xz", tmp_path)
    check_coverage(tmp_path)


@pytest.mark.parametrize("role", ["primary", "standby", *long_cases("restored")])
def test_old_cluster_opens_with_all_its_data(sample: Sample, role: str) -> None:
    node = sample.nodes[role].start()
    sample.check(role, resources, settings)
    admin_output(node, "cluster", "verify")
    admin_output(node, "audit", "verify")
    if role == "primary":
        wait_for(lambda: findings_with_code(node, "value-not-rotated"), START_SECONDS, "the unrotated value", every=0.5)


def test_old_regions_deliver_pending_changes_and_switch_back(sample: Sample) -> None:
    standby, primary = (sample.nodes[role].start() for role in ("standby", "primary"))
    wait_for_value(standby, "prod/db", "undelivered")
    iam = standby.client(service="iam")
    wait_for(lambda: outcome(iam.get_user, UserName="undelivered") == "ok", ARRIVES_SECONDS, "the user")
    primary.client().create_secret(Name="prod/new", SecretString="new")
    wait_for_value(standby, "prod/new", "new")
    assert write_error(standby, "prod/db", "refused")

    if "key_users" in sample.recorded:
        # A switch-over refuses a replica whose primary's key is disabled.
        primary.client().delete_secret(SecretId=f"{RESTRICTED}disabled", ForceDeleteWithoutRecovery=True)
    # This rotation may have become due, and a switch-over would wait for it.
    primary.client().cancel_rotate_secret(SecretId="prod/scheduled/rotated")
    admin_output(primary, "region", "switch-over", "--to", standby.region)
    assert write_error(standby, "prod/db", "back") is None
    wait_for_value(primary, "prod/db", "back")


def test_old_continuous_backup_restores_the_latest_state_and_an_earlier_moment(sample: Sample) -> None:
    copy, original = sample.nodes["restored"], sample.nodes["primary"]
    restore(copy, original, sample.folder / "backup", "--at", "latest")
    sample.check("primary", resources, node=copy.start())
    copy.kill()
    restore(copy, original, sample.folder / "backup", "--at", sample.recorded["before_undelivered"])
    assert secret_value(copy.start(), "prod/db") == "third"


@NEEDS_FAKETIME
def test_old_standby_has_its_replaced_items_at_the_date_of_the_sample(sample: Sample) -> None:
    sample.start_at_its_date("standby")
    sample.check("standby", expiring)


@NEEDS_FAKETIME
def test_old_approval_sessions_and_receiver_work_at_the_date_of_the_sample(sample: Sample) -> None:
    recorded, folder = sample.recorded, sample.folder / "receiver"
    certificate = (folder / "server.pem", folder / "server.key")
    with running_receiver(folder, certificate, folder / "authority.pem", RECEIVER_PORT) as receiver:
        node = sample.start_at_its_date("primary")
        sample.check("primary", expiring)
        approved = recorded["approved"]
        assert [read_as(node, recorded["session"], name) for name in (approved, recorded["requested"])] == [
            "ok",
            DENIED,
        ]
        assert {read_as(node, session, approved) for session in recorded["ended_sessions"]} == {
            "UnrecognizedClientException"
        }
        admin_output(node, "notify", "test", "ops")
    post = receiver.posts[-1]
    key = base64.b64decode(recorded["receiver"]["signing_key"].removeprefix("whsec_"))
    signed = f"{post.headers['webhook-id']}.{post.headers['webhook-timestamp']}.".encode() + post.body
    assert post.headers["webhook-signature"] == "v1," + base64.b64encode(hmac.digest(key, signed, "sha256")).decode()
    assert post.path == recorded["receiver"]["path"]


@SINCE_LEVEL_10
def test_old_standby_enforces_its_copies_of_the_primarys_keys(sample: Sample) -> None:
    node = sample.nodes["standby"].start()
    assert restricted_reads(node, sample.recorded["key_users"]) == ["allowed reads restricted"]


@LONG
@SINCE_LEVEL_10
def test_old_file_still_manages_its_grants_provider_and_receiver(sample: Sample, tmp_path: Path) -> None:
    node, file = sample.nodes["primary"].start(), tmp_path / "access.yaml"

    def plan(**declared: object) -> dict:
        file.write_text(json.dumps(declared))
        return json.loads(run_admin(node, "apply", file, "--account", node.account, "--prune", "--dry-run").stdout)

    removed = [change["item"] for change in plan(name="sample", grants=[], receivers=[])["changes"]]
    assert removed == ["team managed: read managed/*", "user allowed: read managed/*", "receiver ops"]
    assert "only a file named 'sample' can remove provider" in plan(name="other", providers=[])["notes"][0]


@LONG
@NEEDS_FAKETIME
@SINCE_LEVEL_10
def test_old_replaced_value_is_a_finding_when_it_returns(sample: Sample) -> None:
    node, name = sample.start_at_its_date("primary"), sample.recorded["replaced_value"]
    assert not is_unrotated(node, name)
    known = node.call("GetSecretValue", {"SecretId": name, "VersionStage": "AWSPREVIOUS"}).json["SecretString"]
    members = {"SecretId": name, "SecretString": known, "ClientRequestToken": "0" * 32}
    assert node.call("PutSecretValue", members).status == 200
    wait_for(lambda: is_unrotated(node, name), START_SECONDS, "the finding", every=0.5)


@pytest.mark.parametrize("role", ["primary", *long_cases("restored")])
@SINCE_LEVEL_11
def test_old_signing_keys_verify_old_and_new_signatures(sample: Sample, role: str) -> None:
    calls = sample.recorded["signing_keys"]
    assert {call["Message"] for call in calls} >= {"RSA_4096", "ECC_NIST_EDWARDS25519", "HMAC_512"}
    check_signing_keys(sample.nodes[role].start(), calls)


@LONG
@SINCE_LEVEL_11
def test_old_revocations_keep_a_file_from_granting_again(sample: Sample, tmp_path: Path) -> None:
    node, file = sample.nodes["primary"].start(), tmp_path / "revoked.yaml"
    file.write_text(json.dumps(sample.recorded["revoked_file"]))
    plan = json.loads(run_admin(node, "apply", file, "--account", node.account, "--dry-run").stdout)
    assert plan["changes"] == [] and sum("was revoked by" in line for line in plan["drift"]) == 2


@LONG
@SINCE_LEVEL_12
def test_no_file_undoes_an_old_offboarding_or_the_removal_of_an_old_receiver(sample: Sample, tmp_path: Path) -> None:
    node, file = sample.nodes["primary"].start(), tmp_path / "access.yaml"
    admin_output(node, "notify", "remove", "ops")
    receivers = {"name": "other", "receivers": [{"name": "ops", "kind": "webhook"}]}
    for declared, reason in ((sample.recorded["offboarded_file"], "was offboarded"), (receivers, "removed by hand")):
        file.write_text(json.dumps(declared))
        plan = json.loads(run_admin(node, "apply", file, "--account", node.account, "--dry-run").stdout)
        assert all(change["action"] == "keep" for change in plan["changes"]), plan
        assert any(reason in line for line in plan["drift"]), plan


@LONG
@NEEDS_FAKETIME
@SINCE_LEVEL_11
def test_old_audit_grant_finds_the_teams_of_an_old_sign_in(sample: Sample) -> None:
    node = sample.start_at_its_date("primary")
    answer = call_as(node, sample.recorded["session"], "conclave", "Conclave.SearchAuditRecords", action="SignIn")
    assert answer.status == 200 and b"teams" in answer.body, answer.body


@LONG
@NEEDS_FAKETIME
@SINCE_LEVEL_11
def test_old_rotation_goes_on_with_its_revision(sample: Sample) -> None:
    node, recorded = sample.start_at_its_date("primary"), sample.recorded["revised_rotation"]
    (invocation,) = wait_for(lambda: receive(node, recorded["function"], wait=1), START_SECONDS, "the next step")
    event = json.loads(invocation["Payload"])
    assert (event["Step"], event["ClientRequestToken"]) == ("testSecret", recorded["revision"])


@LONG
@pytest.mark.parametrize("role", ["primary", "standby", "restored"])
def test_key_rotation_rewraps_every_old_row(sample: Sample, role: str) -> None:
    node = sample.nodes[role].start()
    admin_output(node, "cluster", "upgrade", "--activate")
    admin_output(node, "operator", "rotate-keys")
    admin_output(node, "cluster", "verify")
    sample.check(role, resources)
    if role != "standby":
        check_signing_keys(node, sample.recorded.get("signing_keys", []))
