"""Administers the Helm release `conclave` in the namespace `conclave`."""

from __future__ import annotations

import base64
import json
import shlex
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from support.kubernetes import Kubernetes
from support.node import executable, new_name, new_value
from support.waiting import wait_for

SECONDS = 300
NODES = "--selector=app.kubernetes.io/name=conclave"


def log_progress(text: str) -> None:
    """Prints a timestamped progress line to the test output."""
    print(f"\n    {time.strftime('%T')}  {text}", end=" ", flush=True)


class Release:
    def __init__(self, kubernetes: Kubernetes, chart: Path, folder: Path) -> None:
        self.kubernetes = kubernetes
        self.chart = chart
        self.folder = folder
        # The secret values that the cluster has acknowledged, by name.
        self.stored: dict[str, str] = {}
        self.client_settings: dict[str, str] = {}

    # -- Kubernetes

    def shell(self, script: str, **variables: str) -> str:
        """Runs a shell script with `conclave` available, and with the administrator's key once `sign_in` has
        loaded it.
        """
        program = f'conclave() {{ {shlex.quote(executable())} "$@"; }}'
        return self.kubernetes.shell(f"{program}\n{script}", self.folder, **self.client_settings, **variables)

    def kubectl(self, arguments: str) -> str:
        return self.shell(f"kubectl --namespace=conclave {arguments}")

    def helm(self, arguments: str) -> str:
        return self.shell(f"helm --namespace=conclave {arguments}")

    def find(self, what: str) -> dict:
        """Returns a Kubernetes object as JSON, or an empty dict if it does not exist."""
        return json.loads(self.kubectl(f"get {what} --ignore-not-found --output=json") or "{}")

    def secret(self, name: str) -> dict[str, bytes]:
        return {key: base64.b64decode(value) for key, value in self.find(f"secret {name}").get("data", {}).items()}

    def pods(self) -> dict[str, str]:
        """Returns the UIDs of the nodes' pods, by pod name."""
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in self.find(f"pods {NODES}").get("items", [])}

    def make_namespace(self) -> None:
        self.shell(
            "kubectl create namespace conclave; kubectl label namespace conclave "
            "pod-security.kubernetes.io/enforce=restricted"
        )

    def delete_namespace(self) -> None:
        # Delete the pods first: while a namespace has pods, Kubernetes rechecks it only after half their grace period.
        self.kubectl("delete statefulsets,jobs --all")
        self.kubectl("delete pods --all")
        self.shell(f"kubectl delete namespace conclave --ignore-not-found --timeout={SECONDS}s")

    def install(self, options: str = "") -> str:
        """Installs the chart, and returns Helm's output with the release notes."""
        return self.helm(f"install conclave {self.chart} --wait --wait-for-jobs --timeout={SECONDS}s {options}")

    def upgrade(self, options: str) -> None:
        self.helm(f"upgrade conclave {self.chart} --reuse-values --wait --wait-for-jobs --timeout={SECONDS}s {options}")

    def uninstall(self) -> None:
        # No --wait: Helm 4 treats a resource that it has not checked yet as deleted, and then fails because it still
        # exists.
        self.helm("uninstall conclave")
        wait_for(lambda: not self.pods(), SECONDS, "the pods to end", every=1)

    def lose_volume(self, pod: str) -> None:
        self.kubectl(f"delete pvc data-{pod} --wait=false")
        self.kubectl(f"delete pod {pod} --ignore-not-found")

    def report(self) -> str:
        """Returns pod states, events and logs for diagnosing a failed test."""
        return self.kubernetes.shell("""
            kubectl get pods --all-namespaces; kubectl --namespace=conclave get pvc,jobs,events | tail -n 40
            for namespace in conclave shop; do for pod in $(kubectl --namespace=$namespace get pods --output=name); do
                kubectl --namespace=$namespace logs $pod --all-containers --ignore-errors --prefix --tail=25 2>&1 || true
            done; done""")

    # -- Conclave

    def sign_in(self) -> None:
        self.trust({name: value.decode() for name, value in self.secret("conclave-admin").items()})

    def trust(self, key: dict[str, str]) -> None:
        """Saves the cluster's CA and this access key for later client calls."""
        (self.folder / "authority.pem").write_text(self.find("configmap conclave-authority")["data"]["ca.pem"])
        place = {
            "AWS_ENDPOINT_URL": "https://conclave.conclave.svc:8443",
            "AWS_REGION": "us-east-1",
            "AWS_DEFAULT_REGION": "us-east-1",
        }
        self.client_settings = {**place, "AWS_CA_BUNDLE": str(self.folder / "authority.pem"), **key}

    def run_json(self, command: str, pod: str = "conclave-0") -> dict:
        """Runs a `conclave` command in a pod and returns its JSON output, or an empty dict while the node does not
        respond.
        """
        return json.loads(
            self.kubectl(f"exec {pod} --container=conclave -- conclave {command} --format json 2>/dev/null || true")
            or "{}"
        )

    def wait_for_nodes(self, count: int) -> set[int]:
        """Waits until `count` pods are ready and the cluster has exactly `count` members, all reachable voters. Returns
        their IDs.
        """

        def voters() -> set[int]:
            if len(self.pods()) != count or self.find("statefulset conclave")["status"].get("readyReplicas") != count:
                return set()
            members = self.run_json("cluster status").get("nodes", [])
            serving = {node["id"] for node in members if node["voter"] and node["role"] != "unreachable"}
            return serving if len(serving) == len(members) == count else set()

        return wait_for(voters, SECONDS, f"{count} voters", every=2)

    def check_secrets(self) -> None:
        """Stores one more secret, and checks that every secret stored so far is readable."""
        name = new_name("kept/")
        value = new_value()
        self.shell(f'printf %s "$VALUE" | conclave secret set {name}', VALUE=value)
        self.stored[name] = value
        wrong = [
            name
            for name, value in self.stored.items()
            if self.shell(f"conclave secret get {name}").rstrip("\n") != value
        ]
        assert not wrong, wrong

    @contextmanager
    def load(self, attempts: int = 1) -> Iterator[None]:
        """Runs client load during the `with` block, and fails if any request fails. `attempts` is the SDK's maximum per
        request.
        """
        stop, result = (self.folder / name for name in ("stop", "load.json"))
        for file in (stop, result):
            file.unlink(missing_ok=True)
        command = f"exec '{sys.executable}' '{Path(__file__).with_name('load.py')}' {stop} {result}"
        with self.kubernetes.background(
            "load", command, **self.client_settings, AWS_MAX_ATTEMPTS=str(attempts)
        ) as process:
            wait_for(lambda: result.exists() or process.poll() is not None, 60, "the load to begin")
            yield
            stop.touch()
            assert process.wait(90) == 0, (self.kubernetes.folder / "load.log").read_text()
        seen = json.loads(result.read_text())
        retries = "with" if attempts > 1 else "without"
        log_progress(
            f"{seen['requests']} requests {retries} retries, {len(seen['failures'])} failed; "
            f"slowest write and read: {seen['slowest']:.1f} s"
        )
        assert not seen["failures"], seen["failures"]
