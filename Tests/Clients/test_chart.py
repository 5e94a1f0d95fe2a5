"""The Helm chart as rendered by `helm template`, which is also all that Argo CD sees. Tests/Kubernetes tests the
installation.
"""

from __future__ import annotations

import functools
import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import kubernetes_validate
import pytest
import yaml

from support.kubernetes import HELM
from support.node import REPOSITORY, executable, plain_environment
from support.programs import conda

pytestmark = pytest.mark.about("kubernetes")

CHART = REPOSITORY / "Deploy/helm/conclave"
# If left unescaped, this text would end a YAML string, add a key and make Kubernetes expand a variable.
ODD = "a\"b'c#{{.x}}:$(POD_NAME)\\"
KMS = {
    "keyId": "alias/conclave",
    "endpoint": "https://kms.example.org:4599",
    "region": "eu-west-1",
    "credentialsSecret": "kms",
    "caConfigMap": "ca",
}
PEERS = [{"ipBlock": {"cidr": "192.0.2.0/24"}}]
VALUES: dict = {
    "default": {},
    "all": {
        "image": {"repository": "registry.example.org:5000/conclave", "tag": "1", "pullSecrets": ["pull"]},
        "replicas": 5,
        "account": "000000000042",
        "region": "eu-west-1",
        "storage": {"size": "20Gi", "className": "fast"},
        "seal": {"kms": KMS},
        "trust": {"configMap": "trust"},
        "tls": {"names": ["*.example.org"], "certManager": {"name": "company", "kind": "ClusterIssuer"}},
        "service": {"type": "LoadBalancer", "annotations": {"a": ODD}},
        "ingress": {"host": "a.example.org", "className": "nginx", "tlsSecret": "a"},
        "gateway": {"host": "b.example.org", "parentRefs": [{"name": "edge", "sectionName": "tls"}]},
        "signIn": {
            "issuer": "https://login.example.org:9443/realm",
            "clientId": ODD + "\nx: y",
            "clientSecret": "client",
            "caConfigMap": "ca",
            "publicUrl": "https://a.example.org",
            "allowHosts": ["keys.example.org:9444"],
            "options": ["--groups-claim=roles"],
        },
        "backups": {
            "every": "1h",
            "keep": 1000000,
            "s3": {
                "url": f"s3://bucket/{ODD}",
                "auditUrl": "s3://bucket/audit",
                "endpoint": "https://s3.example.org:8333",
                "region": "eu-west-1",
                "caConfigMap": "ca",
                "roleArn": "arn:aws:iam::123456789012:role/backups",
                "stsEndpoint": "https://sts.example.org:8334",
            },
        },
        "networkPolicy": {
            "clients": PEERS,
            "egress": {"s3": PEERS},
            "extraEgress": [{"ports": [{"port": 6514}]}],
            "extraIngress": [{"from": PEERS}],
        },
        "monitoring": {"serviceMonitor": True, "rules": True, "dashboard": True, "labels": {"release": "prometheus"}},
        "runner": {"enabled": True, "options": ["--python=/opt/python/bin/python"]},
        "env": [{"name": "CONCLAVE_LOG_LEVEL", "value": "debug"}],
        "volumes": [{"name": "more", "emptyDir": {}}],
        "volumeMounts": [{"name": "more", "mountPath": "/more"}],
        "podAnnotations": {"a": ODD},
        "podLabels": {"team": "1"},
        "serviceAccountAnnotations": {"a": "b"},
        "priorityClassName": "high",
        "spread": "DoNotSchedule",
        "nodeSelector": {"a": "b"},
        "tolerations": [{"operator": "Exists"}],
        "affinity": {"nodeAffinity": {}},
    },
    "restore": {
        "seal": {"existingSecret": "mine"},
        "tls": {"existingSecret": "certificate"},
        "restore": {"from": "s3://bucket/prefix/"},
        "backups": {"s3": {"credentialsSecret": "s3"}},
        "signIn": {"issuer": "https://a.example.org", "clientId": "1", "publicUrl": "https://b"},
    },
    "small": {
        "replicas": 1,
        "networkPolicy": {"enabled": False},
        "webIdentity": {"enabled": False},
        "backups": {"existingClaim": "shared"},
        "seal": {"kms": KMS},
        "restore": {"from": "/mnt/backups/monday"},
        "runner": {"enabled": True, "namespace": "n", "createNamespace": False},
    },
}
# Custom resource kinds, which Kubernetes' built-in schemas do not cover.
CUSTOM_KINDS = {"Certificate", "TLSRoute", "ServiceMonitor", "PrometheusRule"}


def helm(values: dict, release: str = "conclave", chart: Path = CHART) -> subprocess.CompletedProcess:
    command = [conda(HELM) / "bin/helm", "template", release, chart, "--namespace=conclave", "--values=-"]
    return subprocess.run(
        command, input=json.dumps(values), capture_output=True, text=True, env={"KUBECONFIG": "/dev/null"}
    )


def render(values: dict, release: str = "conclave", chart: Path = CHART) -> list:
    done = helm(values, release, chart)
    assert done.returncode == 0, done.stderr
    return [
        resource for resource in yaml.load_all(done.stdout, getattr(yaml, "CSafeLoader", yaml.SafeLoader)) if resource
    ]


@functools.cache
def render_preset(name: str) -> list:
    return render(VALUES[name])


def find_resource(resources: list, kind: str, name: str = "") -> dict:
    (found,) = [
        resource for resource in resources if resource["kind"] == kind and name in ("", resource["metadata"]["name"])
    ]
    return found


def pod(resource: dict) -> dict:
    return resource["spec"] if resource["kind"] == "Pod" else resource["spec"]["template"]["spec"]


def containers(resource: dict) -> list:
    return pod(resource).get("initContainers", []) + pod(resource)["containers"]


def variables(container: dict) -> dict:
    return {variable["name"]: variable.get("value") for variable in container.get("env", [])}


def plan(resources: list) -> dict:
    return json.loads(
        find_resource(resources, "StatefulSet")["spec"]["template"]["metadata"]["annotations"]["conclave/plan"]
    )


def steps(resources: list) -> dict:
    return {step["name"]: step for step in plan(resources)["steps"]}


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


def test_plan_contains_the_immutable_region_and_account() -> None:
    planned = [
        (plan(render_preset(name))["region"], plan(render_preset(name))["account"]) for name in ("all", "restore")
    ]
    assert planned == [("eu-west-1", "000000000042"), ("us-east-1", "")]


def test_chart_contains_no_symlinks() -> None:
    # Helm warns about symbolic links in a chart.
    assert not [path for path in CHART.rglob("*") if path.is_symlink()]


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


def test_configmap_digest_cannot_confirm_a_guessed_client_secret() -> None:
    """The ConfigMap, which clients read for the CA, holds a digest of each step's commands and files. So the files must
    include the seal key.
    """
    assert {"/run/conclave/sign-in/client-secret", "/run/conclave/seal/seal.key"} <= set(
        steps(render_preset("all"))["sign-in"]["files"]
    )


def test_certificate_rules_and_dashboard_are_complete() -> None:
    resources = render_preset("all")
    names = {
        "conclave.conclave.svc",
        "conclave-nodes.conclave.svc",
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


@pytest.mark.parametrize(
    ("values", "words"),
    [
        ({"replicas": 4}, "replicas"),
        ({"replica": 5}, "replica"),
        ({"account": 123456789012}, "account"),
        ({"region": "a\nb"}, "region"),
        ({"backups": {"s3": {"endpoint": "http://s3"}}}, "endpoint"),
        ({"backups": {"existingClaim": "a", "s3": {"url": "s3://b"}}}, "not both"),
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


def test_chart_version_matches_the_executable() -> None:
    version = subprocess.run([executable(), "--version"], capture_output=True, text=True, check=True).stdout.strip()
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == version
