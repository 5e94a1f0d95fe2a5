"""Renders the Helm chart with sample values, and looks up parts of the result."""

from __future__ import annotations

import functools
import json
import subprocess
from pathlib import Path

import yaml

from support.kubernetes import HELM
from support.node import REPOSITORY
from support.programs import conda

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
            "continuous": False,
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
