"""How the Helm chart's values change what it renders, and which values it rejects."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from support.chart import (
    CHART,
    ODD,
    PEERS,
    VALUES,
    containers,
    find_resource,
    helm,
    pod,
    render,
    render_preset,
    steps,
    variables,
)
from support.marks import LONG

pytestmark = pytest.mark.about("kubernetes")


def test_changing_the_replica_count_restarts_no_node() -> None:
    three = render_preset("default")
    five = render({"replicas": 5})
    assert (
        find_resource(three, "StatefulSet")["spec"]["template"]
        == find_resource(five, "StatefulSet")["spec"]["template"]
    )
    assert find_resource(five, "StatefulSet")["metadata"]["annotations"] == {"conclave/nodes": "5"}
    assert find_resource(three, "Job")["metadata"]["name"] != find_resource(five, "Job")["metadata"]["name"], (
        "a Job cannot be changed"
    )


def test_job_creates_only_the_keys_that_are_needed() -> None:
    def create_flags(name: str) -> list:
        return [
            word
            for word in containers(find_resource(render_preset(name), "Job"))[0]["args"]
            if word.startswith("--create-")
        ]

    assert create_flags("default") == ["--create-seal-key", "--create-admin-key"]
    assert create_flags("restore") == []
    assert create_flags("small") == ["--create-seal-key"], "the KMS opens the snapshot, and pods join with the key"


@pytest.mark.parametrize(
    ("restore", "options"),
    [
        ({"from": "s3://bucket/prefix/"}, ["--at=latest"]),
        ({"from": "s3://bucket"}, ["--at=latest"]),
        ({"from": "/mnt/backups", "at": None}, ["--at=latest"]),
        ({"from": "/mnt/backups/monday"}, []),
        ({"from": "s3://bucket/monday"}, []),
        ({"from": "s3://bucket/prefix", "at": "2026-01-31T12:00:00+01:00"}, ["--at=2026-01-31T12:00:00+01:00"]),
    ],
)
def test_restore_replays_changes_unless_given_one_snapshot(restore: dict, options: list) -> None:
    arguments = containers(find_resource(render({"restore": restore}), "StatefulSet"))[1]["args"]
    assert [word for word in arguments if word.startswith("--at")] == options


def test_a_restore_declares_a_succession_only_if_asked() -> None:
    def commands(**restore: object) -> list | None:
        return steps(render({"restore": {"from": "/a/", **restore}})).get("succession", {}).get("commands")

    resume = ["operator", "resume", "--yes", "--once", "--no-wait"]
    assert commands() is None
    assert commands(successor=True) == [resume]
    assert commands(successor=True, at="2026-01-31T12:00:00Z") == [[*resume, "--keep-restored"]]


def test_shipping_is_switched_on_only_after_the_chart_switched_it_off() -> None:
    def backup_steps(**backups: object) -> tuple:
        found = steps(render({"backups": backups}))
        marker = found["backups-continuous"]
        return found["backups"]["commands"][0][3:], marker["reverts"], [words[3:] for words in marker["commands"]]

    schedule = ["--every=6h", "--keep=28"]
    assert backup_steps(existingClaim="a") == (schedule, True, [["--continuous"]])
    assert backup_steps(existingClaim="a", continuous=None) == backup_steps(existingClaim="a"), "as with --reuse-values"
    assert backup_steps(existingClaim="a", continuous=False) == ([*schedule, "--no-continuous"], False, [])
    assert backup_steps(continuous=False) == (["--disable"], True, [])


def test_each_feature_opens_its_egress() -> None:
    def ports(name: str) -> dict:
        return {
            port["port"]: rule.get("to")
            for rule in find_resource(render_preset(name), "NetworkPolicy", "conclave")["spec"]["egress"]
            for port in rule["ports"]
        }

    assert set(ports("default")) == {8444, 53, 5353, 443, 6443}
    more = {port: peers for port, peers in ports("all").items() if port not in ports("default")}
    assert more == {4599: None, 9443: None, 9444: None, 8333: PEERS, 8334: PEERS, 6514: None}


def test_openshift_may_assign_the_user_and_groups() -> None:
    ids = ("runAsUser", "runAsGroup", "fsGroup")
    resources = render({"podSecurityContext": dict.fromkeys(ids)})
    assert not [name for name in ids if f'"{name}"' in json.dumps(resources)]
    assert all(
        pod(find_resource(resources, kind))["securityContext"]["runAsNonRoot"] for kind in ("StatefulSet", "Job", "Pod")
    )


def test_env_replaces_the_charts_variables() -> None:
    """Server-side apply rejects duplicate names, and Kubernetes expands only variables that are defined earlier."""
    given = [
        {"name": "CONCLAVE_OPS_LISTEN", "value": "[::]:9100"},
        {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
        {"name": "CONCLAVE_LISTEN", "value": "[$(POD_IP)]:8443"},
        {"name": "ADMIN_ACCESS_KEY_ID", "value": "0123"},
        {"name": "POD_NAME", "valueFrom": {"fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.name"}}},
    ]
    replaced, default = (
        containers(find_resource(resources, "StatefulSet"))
        for resources in (render({"env": given}), render_preset("default"))
    )
    for container, original in zip(replaced, default):
        kept = [variable for variable in original["env"] if variable["name"] not in variables({"env": given})]
        assert sorted(container["env"], key=lambda variable: variable["name"]) == sorted(
            kept + given, key=lambda variable: variable["name"]
        )
        for names in (list(variables(container)), list(variables(original))):
            assert names.index("POD_NAME") < names.index("CONCLAVE_PEER_ADVERTISE")
        assert list(variables(container)).index("POD_IP") < list(variables(container)).index("CONCLAVE_LISTEN")


def test_env_may_be_null() -> None:
    assert find_resource(render({"env": None}), "StatefulSet") == find_resource(render_preset("default"), "StatefulSet")


def test_a_parent_chart_may_switch_the_chart_on_and_off(tmp_path: Path) -> None:
    shutil.copytree(CHART, tmp_path / "charts/conclave")
    dependency = {"name": "conclave", "version": "*", "condition": "conclave.enabled"}
    (tmp_path / "Chart.yaml").write_text(
        json.dumps({"apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [dependency]})
    )
    assert find_resource(render({"conclave": {"enabled": True}}, chart=tmp_path), "StatefulSet") == find_resource(
        render_preset("default"), "StatefulSet"
    )
    assert render({"conclave": {"enabled": False}}, chart=tmp_path) == []


def test_special_characters_in_values_are_escaped() -> None:
    resources = render_preset("all")
    assert f"--client-id={ODD}\nx: y" in steps(resources)["sign-in"]["commands"][0]
    assert variables(containers(find_resource(resources, "StatefulSet"))[2])[
        "CONCLAVE_SNAPSHOT_URL"
    ] == f"s3://bucket/{ODD}".replace("$", "$$")
    assert "--keep=1000000" in steps(resources)["backups"]["commands"][0]
    # Unquoted, YAML would read the release name "no" as false.
    assert "false" not in json.dumps([resource["metadata"] for resource in render({}, "no")])


def test_the_runner_is_off_or_in_its_own_namespace() -> None:
    assert "runner" not in json.dumps(render_preset("default"))
    runner = [
        resource
        for resource in render_preset("all")
        if resource["metadata"]["name"] == "conclave-runner" and resource["kind"] != "Namespace"
    ]
    assert (
        {resource["metadata"]["namespace"] for resource in runner}
        == {find_resource(render_preset("all"), "Namespace")["metadata"]["name"]}
        != {"conclave"}
    )


@LONG
@pytest.mark.parametrize(
    ("values", "words"),
    [
        ({"replicas": 4}, "replicas"),
        ({"replica": 5}, "replica"),
        ({"account": 123456789012}, "account"),
        ({"region": "a\nb"}, "region"),
        ({"backups": {"s3": {"endpoint": "http://s3"}}}, "endpoint"),
        ({"backups": {"existingClaim": "a", "s3": {"url": "s3://b"}}}, "not both"),
        ({"restore": {"successor": True}}, "needs restore.from"),
        ({"restore": {"at": "latest"}}, "needs restore.from"),
        ({"restore": {"from": "/a/", "at": "10m"}}, "a time with its zone"),
        ({"seal": {"kms": {"keyId": "a"}}}, "needs all of seal.kms"),
        ({"signIn": {"clientId": "a"}}, "needs all of signIn"),
        ({"gateway": {"host": "a"}}, "gateway.parentRefs"),
        ({"runner": {"enabled": True, "namespace": "conclave"}}, "runner.namespace"),
        ({"podAnnotations": {"conclave/plan": "{}"}}, "conclave/plan"),
        ({"signIn": VALUES["all"]["signIn"] | {"clientId": "a\u007f"}}, "control character"),
    ],
    ids=lambda part: part if isinstance(part, str) else "",
)
def test_invalid_values_are_rejected(values: dict, words: str) -> None:
    done = helm(values)
    assert done.returncode != 0 and words in done.stderr
