"""The Helm chart's bootstrap job, against a mock Kubernetes API server. Tests/Kubernetes covers the full
installation.
"""

from __future__ import annotations

import base64
import json
import secrets
import subprocess
from pathlib import Path

import pytest

from support.chart import containers, find_resource, render
from support.identity_provider import IdentityProvider
from support.kubernetes_api import api_server
from support.marks import LONG
from support.node import ACCESS_KEY_ID, Node, new_value
from support.operator import conclave
from support.snapshots import schedule, wait_until_shipped
from support.waiting import wait_for

pytestmark = pytest.mark.about("kubernetes")


@LONG
def test_the_issuer_is_registered_if_the_pods_token_has_several_audiences(own_node: Node, tmp_path: Path) -> None:
    """Pod tokens have several audiences on k3s, RKE2 and AKS."""
    provider = IdentityProvider(tmp_path, "kubernetes.test")
    client = own_node.client_environment()
    (tmp_path / "token").touch(0o600)
    (tmp_path / "token").write_text(provider.token(aud=[provider.url, "k3s"]))
    key = {
        name: base64.b64encode(client[name].encode()).decode()
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
    }
    record = {"metadata": {"resourceVersion": "1"}, "data": {"ca.pem": Path(client["AWS_CA_BUNDLE"]).read_text()}}
    with api_server(tmp_path, {"conclave-authority": record, "seal": {}, "admin": {"data": key}}) as url:
        plan = {"server": url, "credentials": str(tmp_path), "namespace": "conclave", "name": "conclave", "steps": []}
        done = conclave(
            "kubernetes",
            "bootstrap",
            "--nodes=1",
            "--seal-secret=seal",
            "--admin-secret=admin",
            "--register-issuer",
            "--endpoint-url",
            client["AWS_ENDPOINT_URL"],
            "--region",
            own_node.region,
            CONCLAVE_KUBERNETES=json.dumps(plan),
        )
    assert done.returncode == 0, done.stderr
    [registered] = own_node.client(service="iam").list_open_id_connect_providers()["OpenIDConnectProviderList"]
    assert registered["Arn"].endswith(f"oidc-provider/{provider.host}")


def run_prepare(folder: Path, values: dict, **variables: str) -> subprocess.CompletedProcess:
    """Runs the chart's `prepare` container as the first pod of a new cluster, with its node in `folder`/data."""
    folder.mkdir(exist_ok=True)
    (folder / "token").touch(0o600)
    (folder / "token").write_text("token")
    rendered = containers(find_resource(render(values), "StatefulSet"))[1]["args"]
    arguments = [
        word.replace("conclave-0.conclave-nodes", "127.0.0.1").replace("$(ADMIN_ACCESS_KEY_ID)", ACCESS_KEY_ID)
        for word in rendered
    ]
    record = {"metadata": {"resourceVersion": "1", "annotations": {"conclave/founding": "allowed"}}}
    with api_server(folder, {"conclave-authority": record}) as url:
        plan = {"server": url, "credentials": str(folder), "namespace": "conclave", "name": "conclave", "steps": []}
        pod = {"POD_NAME": "conclave-0", "CONCLAVE_DATA_DIR": str(folder / "data")}
        return conclave(*arguments, CONCLAVE_KUBERNETES=json.dumps(plan), **pod, **variables)


@LONG
def test_prepare_does_not_log_the_key_of_a_new_cluster(tmp_path: Path) -> None:
    done = run_prepare(tmp_path / "pod", {}, CONCLAVE_SECRET_ACCESS_KEY=secrets.token_hex(20))
    assert (done.returncode, done.stdout, done.stderr) == (0, "This pod has the first node of the cluster.\n", "")
    again = run_prepare(tmp_path / "pod", {})
    assert (again.returncode, again.stdout, again.stderr) == (0, "", "")


@LONG
def test_prepare_restores_shipped_changes_and_logs_the_report(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    store = tmp_path / "backups"
    store.mkdir()
    node = Node(tmp_path / "node", options=("--snapshot-directory", str(store)))
    request.addfinalizer(node.end)
    node.init()
    node.start()
    schedule(node, "--every", "6h")
    wait_for(lambda: schedule(node).get("saved_at"), 60, "the first snapshot", every=0.2)
    node.client().create_secret(Name="late", SecretString=new_value())
    wait_until_shipped(node)
    node.kill()

    def restore(pod: str, values: dict) -> subprocess.CompletedProcess:
        return run_prepare(tmp_path / pod, {"restore": values}, CONCLAVE_SEAL_KEY_FILE=str(node.data / "seal.key"))

    latest = restore("latest", {"from": f"{store}/"})
    assert "Restored the state of" in latest.stdout and ": 1 secret of" in latest.stdout, latest.stderr
    assert f"--data-dir '{tmp_path}/latest/data'" in latest.stdout and "data.new" not in latest.stdout
    report = latest.stdout.partition("The chart starts the node")[0]
    replaced = restore("latest", {"from": f"{store}/"})
    assert replaced.stdout == "Nothing is restored again. This is the report of the earlier restore:\n" + report
    (listed,) = json.loads(conclave("operator", "snapshot", "list", store, "--format", "json").stdout)["ranges"]
    earlier = restore("earlier", {"from": f"{store}/", "at": listed["from"]})
    assert f"Restored the state of {listed['from']}: 0 secrets" in earlier.stdout, earlier.stderr
    (snapshot,) = store.glob("*.snapshot")
    assert "the backup has later changes" in restore("snapshot", {"from": str(snapshot)}).stdout
    outside = restore("outside", {"from": f"{store}/", "at": "2001-01-01T00:00:00Z"})
    assert outside.returncode == 1 and "is outside the backup" in outside.stderr
    assert not (tmp_path / "outside/data").exists()
