"""Deploy/compose and Deploy/kubernetes, tested without containers: the executable runs with the manifests' arguments
and settings.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import boto3
import kubernetes_validate
import pytest
import yaml

from harness.network import free_ports
from support.hosts import can_change_hosts, with_hosts
from support.identity_provider import IdentityProvider
from support.marks import LONG
from support.node import REPOSITORY, executable, new_name, new_value, plain_environment
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "kubernetes")

COMPOSE = yaml.safe_load((REPOSITORY / "Deploy/compose/compose.yaml").read_text())["services"]
KUSTOMIZATION = yaml.safe_load((REPOSITORY / "Deploy/kubernetes/kustomization.yaml").read_text())
KUBERNETES = [
    resource
    for name in ("first-node.yaml", "runner.yaml", "outside.yaml", *KUSTOMIZATION["resources"])
    for resource in yaml.safe_load_all((REPOSITORY / "Deploy/kubernetes" / name).read_text())
]
PAGE = (REPOSITORY / "Deploy/compose/README.md").read_text()
API = 8443
PEERS = 8444
OPS = 9100


class Network:
    """Maps container host names and ports to free loopback ports."""

    def __init__(self, hosts: Path | None = None) -> None:
        """`hosts` is a hosts file that resolves the container names. If it is given, addresses keep those names."""
        self._ports: dict = {}
        self._keeps_names = hosts is not None
        self.through = with_hosts(hosts) if hosts else []

    def address(self, host: str, port: int, is_own: bool) -> str:
        if (host, port) not in self._ports:
            self._ports[host, port] = free_ports(1)[0]
        return f"{host if self._keeps_names and not is_own else '127.0.0.1'}:{self._ports[host, port]}"

    def add_alias(self, service: str, host: str, port: int) -> None:
        self._ports[service, port] = self._ports[host, port]


class Container:
    def __init__(self, network: Network, host: str, mounts: dict, variables: dict) -> None:
        """`mounts` maps container paths to local folders."""
        self.network = network
        self.host = host
        self.mounts = mounts
        self.environment = plain_environment(**{name: self._localize(text) for name, text in variables.items()})
        self.process: subprocess.Popen | None = None

    def _localize(self, text: str) -> str:
        text = re.sub(r"([\w.-]+):(\d+)", lambda found: self.address(int(found[2]), found[1]), text)
        for mount_path, folder in self.mounts.items():
            text = text.replace(mount_path, str(folder))
        return text

    def address(self, port: int, host: str = "0.0.0.0") -> str:
        is_own = host == "0.0.0.0"
        return self.network.address(self.host if is_own else host, port, is_own)

    def command(self, arguments: tuple) -> list:
        return [*self.network.through, executable(), *map(self._localize, arguments)]

    def run(self, *arguments: str) -> str:
        done = subprocess.run(
            self.command(arguments),
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def start(self) -> None:
        self.run("operator", "check")
        self.spawn("serve")

    def spawn(self, *arguments: str) -> None:
        self.process = subprocess.Popen(
            self.command(arguments), env=self.environment, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )

    def is_ok(self, path: str) -> bool:
        assert self.process is not None and self.process.poll() is None, "it ended"
        try:
            with urllib.request.urlopen(f"http://{self.address(OPS)}{path}", timeout=5) as answer:
                return answer.status == 200
        except (urllib.error.URLError, ConnectionError):
            return False

    def client(self, key: dict, authority: Path) -> object:
        return boto3.client(
            "secretsmanager",
            endpoint_url=f"https://{self.address(API)}",
            region_name="us-east-1",
            verify=str(authority),
            aws_access_key_id=key["access_key_id"],
            aws_secret_access_key=key["secret_access_key"],
        )


def assert_cluster_works(containers: list, key: dict, tmp_path: Path, losses: int = 1) -> None:
    """Writes a secret on one node, reads it on another, and waits until the cluster tolerates `losses` node
    failures.
    """
    authority = tmp_path / "ca.pem"
    authority.write_text(containers[0].run("cluster", "authority"))
    name = new_name()
    value = new_value()
    containers[0].client(key, authority).create_secret(Name=name, SecretString=value)
    assert containers[-1].client(key, authority).get_secret_value(SecretId=name)["SecretString"] == value
    wait_for(
        lambda: json.loads(containers[0].run("cluster", "members", "--format", "json"))["tolerated_losses"] == losses,
        60,
        "all to vote",
    )


def assert_runner_works(runner: Container, node: Container, host: str, key: dict, tmp_path: Path) -> None:
    """Has the runner run a function. `host` is the runner's name for the node. `key` is the root key, which these
    runners also use.
    """
    node.client(key, tmp_path / "ca.pem").create_secret(Name="token", SecretString=new_value())
    one_node = ("--endpoint-url", f"https://{host}:{API}")
    runner.run("function", "create", "generate", "--kind", "generated", "--secret", "token", *one_node)
    runner.run("rotation", "check", "token", "--function", "generate", *one_node)


@LONG
def test_compose_file_starts_a_cluster(containers: list, tmp_path: Path) -> None:
    network = Network()

    def add(host: str, token: str = "") -> Container:
        service = COMPOSE[host]
        folder = tmp_path / host
        folder.mkdir()
        (volume,) = service["volumes"]
        variables = {name: re.sub(r"\$\{TOKEN_\d:-\}", token, text) for name, text in service["environment"].items()}
        # The image sets this variable.
        variables["CONCLAVE_DATA_DIR"] = "/var/lib/conclave"
        containers.append(Container(network, host, {volume.partition(":")[2]: folder}, variables))
        return containers[-1]

    first = add("node-1")
    (command,) = re.findall(r"docker compose run --rm node-1 (.+)", PAGE)
    key = json.loads(first.run(*command.split(), "--format", "json"))
    first.start()
    wait_for(lambda: first.is_ok("/health"), 30, "the first node")
    for host in ("node-2", "node-3"):
        node = add(host, first.run("cluster", "token", "create").strip())
        node.start()
        wait_for(lambda node=node: node.is_ok("/health"), 30, host)
        assert node.run(*COMPOSE[host]["healthcheck"]["test"][2:])
    assert_cluster_works(containers, key, tmp_path)

    service = COMPOSE["runner"]
    mounts = {volume.split(":")[1]: tmp_path / volume.split(":")[0] for volume in service["volumes"]}
    variables = {
        name: re.sub(r"\$\{RUNNER_(\w+):-\}", lambda found: key[found[1].lower()], text)
        for name, text in service["environment"].items()
    }
    containers.append(Container(network, "runner", mounts, variables))
    containers[-1].spawn(*service["command"])
    assert_runner_works(containers[-1], first, "node-1", key, tmp_path)


@LONG
@pytest.mark.skipif(not can_change_hosts(), reason="giving pods names needs root")
def test_kubernetes_manifests_start_a_cluster(containers: list, tmp_path: Path) -> None:
    """Pods join with their service account tokens. A pod that lost its data rejoins by itself, and new pods join when
    the StatefulSet grows.
    """
    pods = [f"conclave-{number}" for number in range(5)]
    hosts = tmp_path / "hosts"
    hosts.write_text("".join(f"127.0.0.1 {pod}.conclave-nodes\n" for pod in pods) + "127.0.0.1 conclave\n")
    network = Network(hosts)
    resources = {resource["kind"]: resource for resource in KUBERNETES}
    kubernetes = IdentityProvider(tmp_path, "kubernetes.default.svc.cluster.local")

    def put(volume: str, name: str, content: bytes) -> None:
        """Mounts a secret as Kubernetes does: a symlink to a file that the pod's group can read."""
        (tmp_path / volume / "..data").mkdir(parents=True, exist_ok=True)
        file = tmp_path / volume / "..data" / name
        file.write_bytes(content)
        file.chmod(0o440)
        (tmp_path / volume / name).unlink(missing_ok=True)
        (tmp_path / volume / name).symlink_to(f"..data/{name}")

    def add(manifest: dict, pod: str) -> Container:
        """Builds a pod's container from its manifest."""
        fields = {"metadata.name": pod, "metadata.namespace": "conclave"}
        variables: dict = {}
        for variable in manifest["env"]:
            text = variable["value"] if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], text)
        folders = {"data": f"data-{pod}", "identity": f"identity-{pod}"}
        mounts = {
            mount["mountPath"]: tmp_path / folders.get(mount["name"], mount["name"])
            for mount in manifest["volumeMounts"]
        }
        # A new volume is owned by root and writable by the pod's group.
        (tmp_path / f"data-{pod}").mkdir(exist_ok=True)
        (tmp_path / f"data-{pod}").chmod(0o2775)
        return Container(network, f"{pod}.conclave-nodes", mounts, variables)

    template = resources["StatefulSet"]["spec"]["template"]["spec"]
    (manifest,) = template["containers"]
    (identity,) = [volume["projected"]["sources"] for volume in template["volumes"] if volume["name"] == "identity"]
    audience = identity[0]["serviceAccountToken"]["audience"]

    def start(pod: str, uid: str) -> Container:
        claims = {
            "namespace": "conclave",
            "pod": {"name": pod, "uid": uid},
            "serviceaccount": {"name": template["serviceAccountName"]},
        }
        subject = f"system:serviceaccount:conclave:{template['serviceAccountName']}"
        put(
            f"identity-{pod}",
            "token",
            kubernetes.token(aud=[audience], sub=subject, **{"kubernetes.io": claims}).encode(),
        )
        node = add(manifest, pod)
        containers.append(node)
        node.start()
        return node

    def wait_until_ready(node: Container) -> None:
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            wait_for(lambda path=manifest[probe]["httpGet"]["path"]: node.is_ok(path), 60, f"{probe} of {node.host}")

    def voters() -> list:
        return [
            node["id"]
            for node in json.loads(nodes[0].run("cluster", "members", "--format", "json"))["nodes"]
            if node["voter"]
        ]

    put("seal", "seal.key", os.urandom(32))
    job = resources["Job"]["spec"]["template"]["spec"]
    outputs = [add(step, "conclave-0").run(*step["args"]) for step in (*job["initContainers"], *job["containers"])]
    assert "secret" not in outputs[0]
    put("authority", "ca.pem", outputs[1].encode())

    # Start all pods at once. Those that cannot join yet wait.
    nodes = [start(pod, f"first-{pod}") for pod in pods[:3]]
    wait_until_ready(nodes[0])
    nodes[0].run("cluster", "pods", "trust", str(kubernetes.key_set))
    for node in nodes:
        wait_until_ready(node)
    (account,) = json.loads(nodes[0].run("operator", "account", "list", "--format", "json"))["accounts"]
    key = json.loads(nodes[0].run("operator", "account", "root-key", account["account"], "--format", "json"))
    assert_cluster_works(nodes, key, tmp_path)

    network.add_alias("conclave", nodes[0].host, API)
    put(
        "key",
        "credentials",
        "[default]\naws_access_key_id = {access_key_id}\naws_secret_access_key = {secret_access_key}\n".format(
            **key
        ).encode(),
    )
    (tmp_path / "work").mkdir()
    (runner,) = resources["Deployment"]["spec"]["template"]["spec"]["containers"]
    containers.append(add(runner, "runner"))
    containers[-1].spawn(*runner["args"])
    assert_runner_works(containers[-1], nodes[0], "conclave", key, tmp_path)

    lost = containers.pop(1).process
    assert lost is not None
    lost.kill()
    lost.wait()
    shutil.rmtree(tmp_path / "data-conclave-1")
    replacement = start("conclave-1", "second")
    wait_until_ready(replacement)
    assert_cluster_works([nodes[0], replacement], key, tmp_path)
    assert len(voters()) == 3, "the lost node is gone"

    more = [start(pod, f"first-{pod}") for pod in pods[3:]]
    for node in more:
        wait_until_ready(node)
    assert_cluster_works([nodes[0], *more], key, tmp_path, losses=2)
    assert len(voters()) == 5


@pytest.mark.parametrize(
    "resource", KUBERNETES, ids=lambda resource: f"{resource['kind']}-{resource['metadata']['name']}"
)
def test_manifests_match_kubernetes_schemas(resource: dict) -> None:
    kubernetes_validate.validate(resource, kubernetes_validate.latest_version(), strict=True)


def test_manifests_use_the_image_of_this_release() -> None:
    version = subprocess.run([executable(), "--version"], capture_output=True, text=True, check=True).stdout.strip()
    manifests = [
        path.read_text()
        for folder in ("compose", "kubernetes")
        for path in (REPOSITORY / "Deploy" / folder).glob("*.yaml")
    ]
    named = {name for text in manifests for name in re.findall(r"(?<!/)\bconclave(?:-runner)?:\d[\w.]*", text)}
    changed = {f"{image['newName']}:{image['newTag']}" for image in KUSTOMIZATION["images"]}
    assert named == changed == {f"conclave:{version}", f"conclave-runner:{version}"}
