"""What must not cost a secret, replace the seal key, or make a second cluster."""
from __future__ import annotations

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from images import node_image
from release import NODES, SECONDS, Release, say
from support.kubernetes import run
from support.manual import blocks
from support.node import REPOSITORY, executable
from support.waiting import wait_for
from test_kubernetes import Installation


def record(release: Release) -> str:
    """The ConfigMap in which the job and the pods note how far the install is."""
    return str(release.find("configmap conclave-authority"))


def joined(release: Release) -> bool:
    return len(release.ask("cluster members").get("nodes", [])) > 1


# Each holds from that step on.
STEPS: dict[str, Callable[[Release], object]] = {
    "the pods exist": lambda release: release.pods(),
    "a pod has reported its empty volume": lambda release: "conclave/empty-" in record(release) or release.secret("conclave-seal"),
    "the seal key exists": lambda release: release.secret("conclave-seal"),
    "the first node may be made": lambda release: "conclave/founding" in record(release) or "ca.pem" in record(release),
    "the first node leads": lambda release: "ca.pem" in record(release),
    "another node joins": joined,
}


def identity(release: Release) -> tuple[str, ...]:
    """Of what must be made only once: the ids of the Secrets, and the CA. Empty for what does not exist yet."""
    secrets = [release.find(f"secret {name}").get("metadata", {}).get("uid", "") for name in ("conclave-seal", "conclave-admin")]
    return (*secrets, release.find("configmap conclave-authority").get("data", {}).get("ca.pem", "").strip())


def kill_all_pods(release: Release) -> None:
    release.kubectl("delete pods --all --grace-period=1")


def check_one_cluster(release: Release, seen: list[tuple[str, ...]]) -> None:
    release.wait_for_nodes(3)
    assert [len(set(values) - {""}) for values in zip(*seen, identity(release))] == [1, 1, 1]
    release.helm("test conclave")
    release.sign_in()
    assert "oidc-provider/kubernetes" in release.shell("aws iam list-open-id-connect-providers")


class TestInterruptedInstall:
    def test_helm_is_killed_at_each_step_and_the_install_is_repeated(self, release: Release) -> None:
        seen = []
        for step, is_reached in STEPS.items():
            with release.kubernetes.background("helm", f"exec helm --namespace=conclave install conclave {release.chart} --wait"):
                # A Secret of the last round may meet the condition before Helm has a release to uninstall.
                wait_for(lambda: release.find("statefulset conclave"), SECONDS, "the StatefulSet", every=0.2)
                wait_for(lambda is_reached=is_reached: is_reached(release), SECONDS, step, every=0.2)
            seen.append(identity(release))
            release.helm("uninstall conclave")
            kill_all_pods(release)
            say(f"interrupted when {step}")
        release.install()
        check_one_cluster(release, seen)


class TestLosses:
    def test_helm_is_stopped_and_all_pods_are_killed_at_each_step_of_the_install(self, release: Release) -> None:
        seen = []
        with release.kubernetes.background("helm", f"exec helm --namespace=conclave install conclave {release.chart} --wait") as helm:
            wait_for(release.pods, SECONDS, "the pods", every=0.2)
            helm.terminate()
            assert helm.wait(60) != 0
        for step, is_reached in STEPS.items():
            wait_for(lambda is_reached=is_reached: is_reached(release), SECONDS, step, every=0.2)
            kill_all_pods(release)
            seen.append(identity(release))
            say(f"killed when {step}")
        release.upgrade("--install")
        check_one_cluster(release, seen)
        release.check_secrets()

    def test_all_pods_are_deleted_at_once(self, release: Release) -> None:
        nodes = release.wait_for_nodes(3)
        release.kubectl(f"delete pods {NODES}")
        assert release.wait_for_nodes(3) == nodes
        release.check_secrets()

    def test_the_first_pod_loses_its_volume(self, release: Release) -> None:
        nodes, before = release.wait_for_nodes(3), identity(release)
        release.lose_volume("conclave-0")
        wait_for(lambda: release.wait_for_nodes(3) != nodes, SECONDS, "a new node")
        assert len(release.wait_for_nodes(3) & nodes) == 2 and identity(release) == before
        release.check_secrets()

    def test_uninstall_and_install_again(self, release: Release) -> None:
        nodes, before = release.wait_for_nodes(3), identity(release)
        release.uninstall()
        assert len(release.find("pvc")["items"]) == 3 and identity(release)[:2] == before[:2]
        release.install()
        assert release.wait_for_nodes(3) == nodes and identity(release) == before
        release.check_secrets()

    def test_the_first_volume_and_the_seal_key_are_lost_between_uninstall_and_install(self, release: Release) -> None:
        """The first pod then looks as it does in a new install. The job must wait for the copy of the key."""
        nodes, before = release.wait_for_nodes(3), identity(release)
        (release.folder / "seal.key").write_bytes(release.secret("conclave-seal")["seal.key"])
        release.uninstall()
        release.kubectl("delete pvc/data-conclave-0 secret/conclave-seal")
        release.helm(f"install conclave {release.chart}")
        log = "logs --selector=app.kubernetes.io/name=conclave-bootstrap 2>&1 || true"
        wait_for(lambda: "conclave/empty-0" in record(release) and "from your copy" in release.kubectl(log), SECONDS, "the job's advice", every=1)
        assert not release.find("secret conclave-seal") and "conclave/founding" not in record(release)

        release.kubectl("create secret generic conclave-seal --from-file=seal.key")
        # Or else the kubelet mounts the Secret within two minutes.
        release.kubectl(f"delete pods {NODES}")
        assert len(release.wait_for_nodes(3) & nodes) == 2 and identity(release)[1:] == before[1:]
        release.check_secrets()


class TestAdoption:
    def test_the_chart_adopts_and_upgrades_a_cluster_of_the_plain_manifests_under_load(self, release: Release, tmp_path: Path) -> None:
        """The cluster runs the last release, if its executable is at hand."""
        last = subprocess.run([REPOSITORY / "Cluster/previous", "--last"], capture_output=True, text=True).stdout.strip() or executable()
        release.kubernetes.load_image(node_image(tmp_path, "conclave:last", Path(last)))
        manifests = shutil.copytree(REPOSITORY / "Deploy/kubernetes", tmp_path / "manifests")
        run("sed", "-i", "-E", "s/(image conclave:|newTag: )[0-9.]+/\\1last/", "first-node.yaml", "kustomization.yaml", cwd=manifests)
        # The manual's steps create it.
        release.delete_namespace()
        release.trust(Installation(release.kubernetes, manifests).key)
        release.stored["my/first"] = "something to hide"
        nodes, before = release.wait_for_nodes(3), identity(release)
        release.check_secrets()

        (adopt,) = blocks("docs/run/kubernetes.md", "Adopt the plain manifests")
        (release.folder / "my-values.yaml").write_text("region: us-east-1\n")
        # The old pods stop without draining, so the Service leads to a closed port for a moment. boto3 makes five attempts by default.
        with release.load(attempts=5):
            release.shell(adopt.replace("Deploy/helm/conclave", str(release.chart)))
            assert release.wait_for_nodes(3) == nodes
        assert identity(release) == before
        release.check_secrets()
        versions = [run(program, "--version").strip() for program in (last, executable())]
        assert {release.kubectl(f"exec {pod} -- conclave --version").strip() for pod in release.pods()} == {versions[1]}

        # Pods can still join.
        release.lose_volume("conclave-2")
        wait_for(lambda: release.wait_for_nodes(3) != nodes, SECONDS, "a new node")
        say(f"from release {versions[0]} to {versions[1]}, with the same nodes, seal key and CA")
