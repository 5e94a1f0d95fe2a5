"""The Helm chart as rendered by `helm template`, which is also all that Argo CD sees. Tests/Kubernetes tests the
installation.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator

import kubernetes_validate
import pytest
import yaml

from support.chart import (
    CHART,
    VALUES,
    containers,
    find_resource,
    plan,
    pod,
    render,
    render_preset,
    steps,
    variables,
)
from support.node import REPOSITORY, executable, plain_environment

pytestmark = pytest.mark.about("kubernetes")

# Custom resource kinds, which Kubernetes' built-in schemas do not cover.
CUSTOM_KINDS = {"Certificate", "TLSRoute", "ServiceMonitor", "PrometheusRule"}


def test_rendered_resources_match_kubernetes_schemas() -> None:
    distinct = {
        json.dumps(resource): resource for name in ("default", "all", "restore") for resource in render_preset(name)
    }
    for resource in distinct.values():
        if resource["kind"] not in CUSTOM_KINDS:
            kubernetes_validate.validate(resource, kubernetes_validate.latest_version(), strict=True)
    assert {resource["kind"] for resource in render_preset("all")} >= CUSTOM_KINDS | {"Ingress", "Deployment"}


@pytest.mark.parametrize("name", VALUES)
def test_pods_are_restricted_and_mount_the_files_they_reference(name: str) -> None:
    for resource in (find_resource(render_preset(name), kind) for kind in ("StatefulSet", "Job", "Pod")):
        context = pod(resource)["securityContext"]
        volumes = {volume["name"]: volume for volume in pod(resource)["volumes"]}
        assert context["runAsNonRoot"] and context["seccompProfile"] == {"type": "RuntimeDefault"}
        assert all(
            set(volume) <= {"name", "configMap", "emptyDir", "persistentVolumeClaim", "projected", "secret"}
            for volume in volumes.values()
        )
        for container in containers(resource):
            assert container["securityContext"]["capabilities"] == {"drop": ["ALL"]}
            assert container["securityContext"]["allowPrivilegeEscalation"] is False
            assert {mount["name"] for mount in container["volumeMounts"]} <= {"data", *volumes}
            text = json.dumps(
                [
                    container.get("args"),
                    container.get("env"),
                    steps(render_preset(name)) if resource["kind"] == "StatefulSet" else "",
                ]
            )
            folders = {
                "/run/conclave/" + rest.replace("\\", "/").replace('"', "/").split("/")[0]
                for rest in text.split("/run/conclave/")[1:]
            }
            assert folders <= {mount["mountPath"] for mount in container["volumeMounts"]}


@pytest.mark.parametrize("name", VALUES)
def test_executable_accepts_the_charts_commands_and_settings(name: str) -> None:
    resources = render_preset(name)
    first, job, test = (containers(find_resource(resources, kind)) for kind in ("StatefulSet", "Job", "Pod"))
    prepare = first[1]["args"]
    commands = [first[0]["args"], prepare, prepare[prepare.index("--") + 1 :], job[0]["args"], test[0]["args"]]
    commands += [
        first[2]["lifecycle"]["preStop"]["exec"]["command"][1:],
        *(one for step in steps(resources).values() for one in step["commands"]),
    ]
    for command in commands:
        # Without a data directory or a plan, each command exits after parsing its arguments. A parse error would give
        # status 64.
        done = subprocess.run([executable(), *command], capture_output=True, text=True, env=plain_environment())
        assert done.returncode == 1, (command, done.stderr)
    flags = (
        subprocess.run([executable(), "serve", "--help"], capture_output=True, text=True, check=True)
        .stdout.replace(",", " ")
        .split()
    )
    for variable in set(variables(first[2])) - {"POD_NAME", "CONCLAVE_KUBERNETES"}:
        assert "--" + variable.removeprefix("CONCLAVE_").lower().replace("_", "-") in flags


def test_only_the_job_can_create_secrets_and_it_cannot_replace_them() -> None:
    resources = render_preset("all")
    assert not {resource["kind"] for resource in resources} & {
        "Secret",
        "PersistentVolumeClaim",
        "ClusterRole",
        "ClusterRoleBinding",
    }
    rights = {
        (subject["name"], verb)
        for binding in resources
        if binding["kind"] == "RoleBinding"
        for subject in binding["subjects"]
        for rule in find_resource(resources, "Role", binding["roleRef"]["name"])["rules"]
        if {"secrets", "*"} & set(rule["resources"])
        for verb in rule["verbs"]
    }
    assert rights == {("conclave-bootstrap", "get"), ("conclave-bootstrap", "create")}
    accounts = {
        kind: pod(find_resource(resources, kind)).get("serviceAccountName")
        for kind in ("Job", "StatefulSet", "Pod", "Deployment")
    }
    assert accounts == {
        "Job": "conclave-bootstrap",
        "StatefulSet": "conclave",
        "Pod": None,
        "Deployment": "conclave-runner",
    }


def test_rendering_is_deterministic_and_has_no_install_hooks_for_argo_cd() -> None:
    resources = render_preset("default")
    assert render({}) == resources
    assert not any("lookup" in path.read_text() for path in (CHART / "templates").iterdir())
    assert [resource["metadata"].get("annotations", {}).get("helm.sh/hook") for resource in resources].count(
        None
    ) == len(resources) - 1
    assert find_resource(resources, "Pod")["metadata"]["annotations"]["helm.sh/hook"] == "test"
    assert "data" not in find_resource(resources, "ConfigMap", "conclave-authority")
    assert "persistentVolumeClaimRetentionPolicy" not in find_resource(resources, "StatefulSet")["spec"]


def test_plan_contains_the_immutable_region_and_account() -> None:
    planned = [
        (plan(render_preset(name))["region"], plan(render_preset(name))["account"]) for name in ("all", "restore")
    ]
    assert planned == [("eu-west-1", "000000000042"), ("us-east-1", "")]


def test_chart_contains_no_symlinks() -> None:
    # Helm warns about symbolic links in a chart.
    assert not [path for path in CHART.rglob("*") if path.is_symlink()]


def test_network_policies_have_numeric_ports_and_allow_openshifts_dns() -> None:
    """OVN-Kubernetes treats a named port as all ports."""

    def ports(policy: dict, direction: str) -> set:
        return {
            (port["port"], port.get("protocol", "TCP"))
            for rule in policy["spec"].get(direction, [])
            for port in rule.get("ports", [])
        }

    plain = [
        resource
        for file in (REPOSITORY / "Deploy/kubernetes").glob("*.yaml")
        for resource in yaml.safe_load_all(file.read_text())
    ]
    for resources in (render_preset("all"), plain):
        policies = [resource for resource in resources if resource["kind"] == "NetworkPolicy"]
        assert all(
            isinstance(port, int)
            for policy in policies
            for port, _ in ports(policy, "ingress") | ports(policy, "egress")
        )
        policy = find_resource(policies, "NetworkPolicy", "conclave")
        node = pod(find_resource(resources, "StatefulSet"))["containers"][0]
        assert ports(policy, "ingress") == {(port["containerPort"], "TCP") for port in node["ports"]}
        assert ports(policy, "egress") >= {(5353, "UDP"), (5353, "TCP")}


def test_configmap_digest_cannot_confirm_a_guessed_client_secret() -> None:
    """The ConfigMap, which clients read for the CA, holds a digest of each step's commands and files. So the files must
    include the seal key.
    """
    assert {"/run/conclave/sign-in/client-secret", "/run/conclave/seal/seal.key"} <= set(
        steps(render_preset("all"))["sign-in"]["files"]
    )


def test_a_setting_that_leaves_the_values_ends() -> None:
    found = steps(render_preset("all"))
    assert ["--reset=all" in one for name in ("pods", "sign-in") for one in found[name]["commands"]] == [True] * 3


def test_certificate_rules_and_dashboard_are_complete() -> None:
    resources = render_preset("all")
    names = {
        "conclave.conclave.svc",
        "conclave-nodes.conclave.svc",
        "conclave-0.conclave-nodes",
        "conclave-2.conclave-nodes",
        "localhost",
        "a.example.org",
        "b.example.org",
        "*.example.org",
    }
    assert set(find_resource(resources, "Certificate")["spec"]["dnsNames"]) >= names
    rules = find_resource(resources, "PrometheusRule")
    assert rules["spec"] == yaml.safe_load((REPOSITORY / "Deploy/watch/alerts.yaml").read_text())
    assert rules["metadata"]["labels"]["release"] == "prometheus"
    assert (
        find_resource(resources, "ConfigMap", "conclave-dashboard")["data"]["conclave.json"]
        == (REPOSITORY / "Deploy/watch/dashboard.json").read_text()
    )
    monitor = find_resource(resources, "ServiceMonitor")["spec"]
    service = find_resource(resources, "Service", "conclave-nodes")
    assert monitor["selector"]["matchLabels"].items() <= service["metadata"]["labels"].items()
    assert monitor["endpoints"][0]["port"] in [port["name"] for port in service["spec"]["ports"]]
    assert service["spec"]["publishNotReadyAddresses"], "for metrics and old data without a majority"


def differences(plain: object, chart: object, path: str) -> Iterator[str]:
    """Yields the paths at which the chart does not match the plain manifest. List items are matched by content, or else
    by name.
    """
    if isinstance(plain, dict) and isinstance(chart, dict):
        for key, value in plain.items():
            yield from differences(value, chart.get(key), f"{path}.{key}")
    elif isinstance(plain, list) and isinstance(chart, list):
        for index, item in enumerate(plain):
            if not any(not list(differences(item, other, "")) for other in chart):
                name = item.get("name", index) if isinstance(item, dict) else index
                same_name_item = next(
                    (other for other in chart if isinstance(other, dict) and other.get("name") == name), None
                )
                yield from differences(item, same_name_item, f"{path}.{name}")
    elif plain != chart:
        yield path


def test_plain_manifests_match_the_chart() -> None:
    resources = render({"runner": {"enabled": True}})
    found = set()
    for name in ("nodes", "services", "network", "runner"):
        text = (REPOSITORY / f"Deploy/kubernetes/{name}.yaml").read_text().replace("$(POD_NAMESPACE)", "conclave")
        for plain in yaml.safe_load_all(text):
            found |= set(
                differences(plain, find_resource(resources, plain["kind"], plain["metadata"]["name"]), plain["kind"])
            )
            if plain["kind"] == "StatefulSet":
                # Kubernetes does not allow these fields to change when the chart adopts an existing StatefulSet.
                for key in ("selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"):
                    assert plain["spec"][key] == find_resource(resources, "StatefulSet")["spec"][key]
    assert {path.replace(".spec.template.spec", "") for path in found} == {
        # The chart has the namespace at render time, and on scale-down its nodes wait until they are removed.
        "StatefulSet.containers.conclave.env.POD_NAMESPACE",
        "StatefulSet.terminationGracePeriodSeconds",
        # The chart's runner is in another namespace, and has the CA in its Secret.
        "Deployment.containers.runner.env.AWS_ENDPOINT_URL.value",
        "Deployment.containers.runner.env.AWS_CA_BUNDLE.value",
        "Deployment.containers.runner.volumeMounts.authority",
        "Deployment.volumes.authority",
    }


def test_nodes_that_fail_their_health_check_keep_running_and_stay_reachable() -> None:
    resources = render_preset("all")
    node = pod(find_resource(resources, "StatefulSet"))["containers"][0]
    assert [name for name in node if name.endswith("Probe") and node[name]["httpGet"]["path"] == "/health"] == [
        "readinessProbe"
    ]
    service = find_resource(resources, "Service", "conclave-nodes")["spec"]
    assert service["publishNotReadyAddresses"] and {port["name"] for port in service["ports"]} >= {"api", "nodes"}
    runner = variables(pod(find_resource(resources, "Deployment"))["containers"][0])
    assert runner["CONCLAVE_ENDPOINTS"] == runner["AWS_ENDPOINT_URL"] + ",https://conclave-nodes.conclave.svc:8443"


def test_chart_version_matches_the_executable() -> None:
    version = subprocess.run([executable(), "--version"], capture_output=True, text=True, check=True).stdout.strip()
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == version
