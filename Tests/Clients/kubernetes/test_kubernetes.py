"""Runs the commands of Deploy/kubernetes/README.md as written, on a real Kubernetes, with an image of the executable
under test.
"""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator

import pytest
import yaml

from support.kubernetes import run, running_cluster
from support.kubernetes_manual import PAGE, SECONDS, Installation, commands
from support.node import REPOSITORY, executable
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel", "kubernetes"), pytest.mark.real, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def installation(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installation]:
    folder = tmp_path_factory.mktemp("kubernetes")
    with running_cluster() as kubernetes:
        run(
            "env",
            "DPKG_DEB_COMPRESSOR_TYPE=none",
            f"CONCLAVE_BINARY={executable()}",
            REPOSITORY / "Deploy/build",
            folder / "dist",
        )
        kubernetes.load_image(*folder.glob("dist/conclave-[0-9]*-image-*.tar"))
        kubernetes.add_volumes(4)
        installed = Installation(kubernetes, shutil.copytree(REPOSITORY / "Deploy/kubernetes", folder / "manifests"))
        installed.wait_for_three_voters()
        yield installed


def test_documented_steps_create_a_service_and_leave_no_job(installation: Installation) -> None:
    assert installation.read("https://conclave.conclave.svc:8443") == "something to hide"
    assert [pod["metadata"]["name"] for pod in installation.kubernetes.get("pods")["items"]] == [
        "conclave-0",
        "conclave-1",
        "conclave-2",
    ]


def test_first_pod_rejoins_after_losing_its_volume_using_fetched_keys(installation: Installation) -> None:
    installation.shell(commands("**Kubernetes signs with new keys**"))
    assert json.loads(installation.shell("kubectl exec conclave-1 -- conclave cluster pods --format json"))[
        "keys_fetched"
    ]
    before = installation.voters()
    installation.shell(commands("**A volume is lost**"))
    wait_for(lambda: installation.voters() - before, SECONDS, "a new node to vote", every=1)
    installation.wait_for_three_voters()
    assert len(installation.voters() & before) == 2


def test_stale_reads_work_without_a_quorum(installation: Installation) -> None:
    def has_ready_address() -> bool:
        slices = installation.kubernetes.get("endpointslices --selector=kubernetes.io/service-name=conclave")["items"]
        return any(endpoint["conditions"]["ready"] for one in slices for endpoint in one["endpoints"] or [])

    # Scaling down keeps the pods' volumes.
    installation.shell("kubectl scale statefulset/conclave --replicas=1")
    try:
        wait_for(lambda: not has_ready_address(), SECONDS, "the last node to be unready", every=1)
        (url,) = re.findall(r"accept old data\S* call `(\S+)`", PAGE)
        assert wait_for(lambda: installation.read(url), 60, "an answer") == "something to hide"
    finally:
        installation.shell("kubectl scale statefulset/conclave --replicas=3")
    installation.wait_for_three_voters()


def test_mounted_ca_bundle_is_trusted_and_the_egress_policy_applies(installation: Installation) -> None:
    """The cluster's own CA stands in for a company CA, and a command run on a node stands in for any client that uses
    the system trust store.
    """
    folder = installation.folder
    call = "kubectl exec conclave-0 -- conclave rotation show a --endpoint-url https://conclave:8443 --region us-east-1"
    call += (
        " --role-arn arn:aws:iam::123456789012:role/none --web-identity-token-file "
        "/run/conclave/identity/token 2>&1 || true"
    )
    assert "certificate" in installation.shell(call)

    shutil.copy(folder / "ca.pem", folder / "company.pem")
    installation.shell(commands("**A company's certificate authority.**"))
    mount, volume = yaml.safe_load(commands("add the first line to `volumeMounts`"))
    resources = list(yaml.safe_load_all((folder / "nodes.yaml").read_text()))
    (pod,) = [resource["spec"]["template"]["spec"] for resource in resources if resource["kind"] == "StatefulSet"]
    pod["containers"][0]["volumeMounts"].append(mount)
    pod["volumes"].append(volume)
    (folder / "nodes.yaml").write_text(yaml.safe_dump_all(resources))
    installation.shell("sed -i 's/^resources: ./&outside.yaml, /' kustomization.yaml; kubectl apply -k .")
    installation.wait_for_three_voters()
    assert "InvalidIdentityToken" in installation.shell(call)
    assert installation.kubernetes.get("networkpolicy conclave-outside")["spec"]["egress"]
