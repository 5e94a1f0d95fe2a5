"""Interrupted installs and lost pods or volumes must not lose a secret, replace the seal key, or create a second
cluster.
"""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from images import node_image
from release import NODES, SECONDS, Release, log_progress
from support.kubernetes import run
from support.kubernetes_manual import Installation
from support.manual import blocks
from support.node import REPOSITORY, executable
from support.waiting import wait_for


def progress(release: Release) -> str:
    """Returns, as text, the ConfigMap in which the bootstrap job and the pods record the install's progress."""
    return str(release.find("configmap conclave-authority"))


def has_second_node(release: Release) -> bool:
    return len(release.run_json("cluster members").get("nodes", [])) > 1


# Install steps with their conditions. Each condition stays true once its step is reached.
STEPS: dict[str, Callable[[Release], object]] = {
    "the pods exist": lambda release: release.pods(),
    "a pod has reported its empty volume": lambda release: (
        "conclave/empty-" in progress(release) or release.secret("conclave-seal")
    ),
    "the seal key exists": lambda release: release.secret("conclave-seal"),
    "the first node may be made": lambda release: (
        "conclave/founding" in progress(release) or "ca.pem" in progress(release)
    ),
    "the first node leads": lambda release: "ca.pem" in progress(release),
    "another node joins": has_second_node,
}


def identity(release: Release) -> tuple[str, ...]:
    """Returns what must be created only once: the UIDs of the Secrets, and the CA. An entry is empty if it does not
    exist yet.
    """
    secrets = [
        release.find(f"secret {name}").get("metadata", {}).get("uid", "")
        for name in ("conclave-seal", "conclave-admin")
    ]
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
    def test_install_succeeds_after_helm_is_killed_at_each_step(self, release: Release) -> None:
        seen = []
        for step, is_reached in STEPS.items():
            with release.kubernetes.background(
                "helm", f"exec helm --namespace=conclave install conclave {release.chart} --wait"
            ):
                # Wait for the StatefulSet first: a Secret from the previous round may satisfy the condition before Helm
                # has a release to uninstall.
                wait_for(lambda: release.find("statefulset conclave"), SECONDS, "the StatefulSet", every=0.2)
                wait_for(lambda is_reached=is_reached: is_reached(release), SECONDS, step, every=0.2)
            seen.append(identity(release))
            release.helm("uninstall conclave")
            kill_all_pods(release)
            log_progress(f"interrupted when {step}")
        release.install()
        check_one_cluster(release, seen)


class TestLosses:
    def test_install_survives_stopping_helm_and_killing_all_pods_at_each_step(self, release: Release) -> None:
        seen = []
        with release.kubernetes.background(
            "helm", f"exec helm --namespace=conclave install conclave {release.chart} --wait"
        ) as helm:
            wait_for(release.pods, SECONDS, "the pods", every=0.2)
            helm.terminate()
            assert helm.wait(60) != 0
        for step, is_reached in STEPS.items():
            wait_for(lambda is_reached=is_reached: is_reached(release), SECONDS, step, every=0.2)
            kill_all_pods(release)
            seen.append(identity(release))
            log_progress(f"killed when {step}")
        release.upgrade("--install")
        check_one_cluster(release, seen)
        release.check_secrets()

    def test_cluster_survives_deleting_all_pods_at_once(self, release: Release) -> None:
        nodes = release.wait_for_nodes(3)
        release.kubectl(f"delete pods {NODES}")
        assert release.wait_for_nodes(3) == nodes
        release.check_secrets()

    def test_first_pod_rejoins_after_losing_its_volume(self, release: Release) -> None:
        nodes = release.wait_for_nodes(3)
        before = identity(release)
        release.lose_volume("conclave-0")
        wait_for(lambda: release.wait_for_nodes(3) != nodes, SECONDS, "a new node")
        assert len(release.wait_for_nodes(3) & nodes) == 2 and identity(release) == before
        release.check_secrets()

    def test_reinstall_keeps_the_cluster(self, release: Release) -> None:
        nodes = release.wait_for_nodes(3)
        before = identity(release)
        release.uninstall()
        assert len(release.find("pvc")["items"]) == 3 and identity(release)[:2] == before[:2]
        release.install()
        assert release.wait_for_nodes(3) == nodes and identity(release) == before
        release.check_secrets()

    def test_reinstall_without_the_first_volume_and_seal_key_waits_for_the_key(self, release: Release) -> None:
        """The first pod then looks like that of a new install. The job must wait for the key to be restored from a
        copy.
        """
        nodes = release.wait_for_nodes(3)
        before = identity(release)
        (release.folder / "seal.key").write_bytes(release.secret("conclave-seal")["seal.key"])
        release.uninstall()
        release.kubectl("delete pvc/data-conclave-0 secret/conclave-seal")
        release.helm(f"install conclave {release.chart}")
        log = "logs --selector=app.kubernetes.io/name=conclave-bootstrap 2>&1 || true"
        wait_for(
            lambda: "conclave/empty-0" in progress(release) and "from your copy" in release.kubectl(log),
            SECONDS,
            "the job's advice",
            every=1,
        )
        assert not release.find("secret conclave-seal") and "conclave/founding" not in progress(release)

        release.kubectl("create secret generic conclave-seal --from-file=seal.key")
        # Restart the pods, because the kubelet could otherwise take up to two minutes to mount the Secret.
        release.kubectl(f"delete pods {NODES}")
        assert len(release.wait_for_nodes(3) & nodes) == 2 and identity(release)[1:] == before[1:]
        release.check_secrets()


class TestAdoption:
    def test_chart_adopts_and_upgrades_a_plain_manifest_cluster_under_load(
        self, release: Release, tmp_path: Path
    ) -> None:
        """The adopted cluster runs the previous release, if that executable is available."""
        last = (
            subprocess.run([REPOSITORY / "Cluster/previous"], capture_output=True, text=True).stdout.strip()
            or executable()
        )
        release.kubernetes.load_image(node_image(tmp_path, "conclave:last", Path(last)))
        manifests = shutil.copytree(REPOSITORY / "Deploy/kubernetes", tmp_path / "manifests")
        run(
            "sed",
            "-i",
            "-E",
            "s/(image conclave:|newTag: )[0-9.]+/\\1last/",
            "first-node.yaml",
            "kustomization.yaml",
            cwd=manifests,
        )
        # The manual's steps create the namespace themselves.
        release.delete_namespace()
        release.trust(Installation(release.kubernetes, manifests).key)
        release.stored["my/first"] = "something to hide"
        nodes = release.wait_for_nodes(3)
        before = identity(release)
        release.check_secrets()

        (adopt,) = blocks("docs/run/kubernetes.md", "Adopt the plain manifests")
        (release.folder / "my-values.yaml").write_text("region: us-east-1\n")
        # The old pods stop without draining, so the Service briefly routes to a closed port. boto3 makes five attempts
        # by default.
        with release.load(attempts=5):
            release.shell(adopt.replace("Deploy/helm/conclave", str(release.chart)))
            assert release.wait_for_nodes(3) == nodes
        assert identity(release) == before
        release.check_secrets()
        versions = [run(program, "--version").strip() for program in (last, executable())]
        assert {release.kubectl(f"exec {pod} -- conclave --version").strip() for pod in release.pods()} == {versions[1]}

        # Check that a pod with a new volume can still join.
        release.lose_volume("conclave-2")
        wait_for(lambda: release.wait_for_nodes(3) != nodes, SECONDS, "a new node")
        log_progress(f"from release {versions[0]} to {versions[1]}, with the same nodes, seal key and CA")
