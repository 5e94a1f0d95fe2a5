"""The chart's optional values. The release is installed as Argo CD does it: rendered without cluster access, and
applied without hooks.
"""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from release import SECONDS, Release, log_progress
from support.certificates import Authority
from support.kubernetes import ADDRESS
from support.manual import blocks
from support.node import executable
from support.waiting import wait_for

KMS = f"https://{ADDRESS}:7443"
NAMES = "DNS:conclave.conclave.svc,DNS:conclave-nodes.conclave.svc"
SIGN_IN = {
    "issuer": f"https://{ADDRESS}:7445",
    "clientId": "conclave",
    "clientSecret": "sign-in",
    "publicUrl": "https://conclave.conclave.svc:8443",
}


@pytest.fixture(scope="class")
def values(release: Release) -> Iterator[dict]:
    """The chart values, which the tests modify in turn. A one-node Conclave cluster outside Kubernetes acts
    as the KMS.
    """
    place = f"--data-dir {release.folder}/kms --listen {ADDRESS}:7443 --peer-listen {ADDRESS}:7444"
    key = json.loads(release.shell(f"conclave operator init --region us-east-1 {place} --format json"))
    credentials = release.folder / "credentials"
    credentials.touch(0o600)
    credentials.write_text(
        "[default]\naws_access_key_id = {access_key_id}\naws_secret_access_key = {secret_access_key}\n".format(**key)
    )
    with release.kubernetes.background("kms", f"exec {shlex.quote(executable())} serve {place}"):
        wait_for((release.folder / "kms/address").exists, 60, "the KMS")
        create = (
            f"aws kms create-key --endpoint-url {KMS} --region us-east-1 --ca-bundle "
            "kms/tls/ca.pem --query KeyMetadata.Arn --output text"
        )
        arn = release.shell(create, AWS_SHARED_CREDENTIALS_FILE=str(credentials)).strip()
        release.kubectl("create secret generic kms --from-file=credentials")
        release.kubectl("create configmap kms --from-file=kms/tls/ca.pem")
        release.kubectl("create secret generic sign-in --from-file=client-secret=<(openssl rand -hex 16)")
        # All pods can mount a ReadWriteOnce claim, because they run on one machine.
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": spec}
        release.kubectl(f"create --filename=- <<<{shlex.quote(json.dumps(claim))}")
        yield {
            "seal": {
                "kms": {
                    "endpoint": KMS,
                    "region": "us-east-1",
                    "keyId": arn,
                    "credentialsSecret": "kms",
                    "caConfigMap": "kms",
                }
            },
            "tls": {"existingSecret": "certificate"},
            "signIn": SIGN_IN,
            "backups": {"existingClaim": "backups", "continuous": False},
        }


@pytest.fixture(scope="class")
def corporate_ca(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("company"))


def issue(release: Release, company: Authority) -> Path:
    """Issues a certificate and stores it in a Secret, as cert-manager does."""
    certificate, key = company.issue(hosts=NAMES)
    files = f"--from-file=tls.crt={certificate} --from-file=tls.key={key} --from-file=ca.crt={company.file}"
    release.kubectl(
        f"create secret generic certificate {files} --dry-run=client --output=yaml | kubectl apply --filename=-"
    )
    return certificate


def sync(release: Release, values: dict) -> None:
    (release.folder / "values.json").write_text(json.dumps(values))
    release.helm(f"template conclave {release.chart} --skip-tests --values=values.json >rendered.yaml")
    release.kubectl("apply --filename=rendered.yaml")
    release.kubectl(f"rollout status --timeout={SECONDS}s statefulset/conclave")
    release.kubectl(f"wait --for=condition=complete --timeout={SECONDS}s job --all")


def wait_for_kms_only_seal(release: Release) -> None:
    for pod in release.pods():

        def kinds(pod: str = pod) -> list[str]:
            return [seal["kind"] for seal in release.run_json("operator seal list", pod)]

        wait_for(lambda: kinds() == ["kms"], 60, f"the seals of {pod}", every=1)


def has_step(release: Release, name: str) -> bool:
    return f"conclave/step-{name}" in release.find("configmap conclave-authority")["metadata"]["annotations"]


def is_sign_in_enabled(release: Release) -> bool:
    return SIGN_IN["issuer"] in json.dumps(release.run_json("operator provider list"))


class TestValues:
    def test_install_with_a_kms_a_certificate_and_sign_in(
        self, release: Release, values: dict, corporate_ca: Authority
    ) -> None:
        issue(release, corporate_ca)
        sync(release, values)
        release.wait_for_nodes(3)
        wait_for_kms_only_seal(release)
        release.sign_in()
        release.client_settings["AWS_CA_BUNDLE"] = str(corporate_ca.file)
        release.check_secrets()
        assert "oidc-provider/kubernetes" in release.shell("aws iam list-open-id-connect-providers")
        assert is_sign_in_enabled(release)
        assert release.run_json("operator snapshot schedule")["continuous"] is False

    def test_second_sync_changes_nothing(self, release: Release, values: dict) -> None:
        def versions() -> tuple:
            return release.pods(), release.kubectl(
                "get secrets,configmaps,jobs --output=jsonpath='{.items[*].metadata.resourceVersion}'"
            )

        before = versions()
        sync(release, values)
        assert versions() == before

    def test_a_renewed_certificate_is_served_and_a_new_ca_is_published(
        self, release: Release, corporate_ca: Authority
    ) -> None:
        pods = release.pods()
        certificate = issue(release, corporate_ca).read_text()
        # Annotating a pod makes the kubelet refresh its mounts immediately.
        release.kubectl("annotate pods --all renewed=true")
        for pod in pods:
            show = f"openssl s_client -connect {pod}.conclave-nodes.conclave.svc:8443 </dev/null 2>/dev/null || true"
            wait_for(
                lambda show=show: certificate in release.shell(show), SECONDS, f"the new certificate of {pod}", every=1
            )
        assert release.pods() == pods

        release.kubectl("exec conclave-0 -- conclave operator rotate-authority")
        wait_for(
            lambda: release.find("configmap conclave-authority")["data"]["ca.pem"].count("BEGIN") == 2,
            30,
            "both CAs",
            every=1,
        )
        release.kubectl("exec conclave-0 -- conclave operator rotate-authority --finish")

    def test_scaling_to_one_node_and_back_keeps_all_secrets(self, release: Release, values: dict) -> None:
        """The pods that are removed form a majority and include the leader."""
        three = release.wait_for_nodes(3)
        release.kubectl(f"exec conclave-0 -- conclave cluster transfer-leader --to {max(three)}")
        sync(release, values | {"replicas": 1})
        one = release.wait_for_nodes(1)
        release.check_secrets()
        sync(release, values)
        again = release.wait_for_nodes(3)
        assert again & three == one
        wait_for_kms_only_seal(release)
        release.check_secrets()
        log_progress(f"nodes {sorted(three)}, then {sorted(one)}, then {sorted(again)}")

    def test_kubectl_scale_removes_no_node(self, release: Release) -> None:
        nodes = release.wait_for_nodes(3)
        for count in (2, 0):
            release.kubectl(f"scale statefulset/conclave --replicas={count}")
            wait_for(lambda count=count: len(release.pods()) == count, SECONDS, f"{count} pods", every=1)
        release.kubectl("scale statefulset/conclave --replicas=3")
        assert release.wait_for_nodes(3) == nodes

    def test_shipping_can_be_switched_on_again(self, release: Release, values: dict) -> None:
        del values["backups"]["continuous"]
        sync(release, values)
        wait_for(lambda: release.run_json("operator snapshot schedule").get("continuous"), 60, "shipping", every=1)

    def test_invalid_value_is_a_finding_and_sign_in_can_be_disabled(self, release: Release, values: dict) -> None:
        del values["signIn"]
        sync(release, values | {"backups": values["backups"] | {"every": "99999d"}})
        wait_for(lambda: not has_step(release, "sign-in"), 60, "the end of sign-in", every=1)
        assert not is_sign_in_enabled(release)

        def findings() -> list[dict]:
            return [
                finding
                for finding in release.run_json("status").get("findings", [])
                if finding["code"] == "chart-not-applied"
            ]

        (finding,) = wait_for(findings, 60, "the finding", every=2)
        assert finding["subject"] == "backups" and "--every" in finding["text"]

    def test_a_restore_needs_only_the_kms(self, release: Release, values: dict) -> None:
        release.kubectl("exec conclave-0 -- conclave operator snapshot save /mnt/backups/last")
        release.kubectl("delete --filename=rendered.yaml --cascade=foreground")
        release.kubectl("delete jobs --all")
        release.kubectl("delete secret/conclave-seal secret/conclave-admin pvc/data-conclave-{0,1,2}")
        sync(release, values | {"restore": {"from": "/mnt/backups/last"}})
        release.wait_for_nodes(3)
        wait_for_kms_only_seal(release)
        release.check_secrets()
        assert not release.find("secret conclave-admin") and has_step(release, "backups")

        accounts, create = blocks("docs/run/kubernetes.md", "Restore a backup")[1].split("\n", 1)
        (account,) = [word for word in release.shell(accounts).split() if len(word) == 12 and word.isdigit()]
        release.shell(create.replace("ACCOUNT", account))
        release.client_settings |= {name: value.decode() for name, value in release.secret("conclave-admin").items()}
        release.check_secrets()
