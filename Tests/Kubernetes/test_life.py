"""One cluster's life cycle, from `helm install` to a restore from S3. Commands come from the manual wherever it has
them.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from images import application_image, node_image
from release import SECONDS, Release, log_progress
from store import URL, Store, running_store
from support.kubernetes import Kubernetes, run
from support.manual import blocks
from support.node import executable, new_value
from support.waiting import wait_for

PODS = "docs/use/pods.md"
METHODS = ("sdk", "run", "agent")
# Prints a digest of the password, whether it comes from the environment, the SDK or the agent's file.
APPLICATION = """
import hashlib, json, os, pathlib, signal, sys, time
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
while True:
    if "DB_PASSWORD" in os.environ:
        password = os.environ["DB_PASSWORD"]
    elif "AWS_ROLE_ARN" in os.environ:
        exec({sdk!r})
        password = json.loads(value)["password"]
    else:
        password = pathlib.Path("/run/agent/password").read_text()
    print(hashlib.sha256(password.encode()).hexdigest())
    time.sleep(2)
"""


@pytest.fixture(scope="module")
def store(cluster: Kubernetes, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    with running_store(cluster, tmp_path_factory.mktemp("store")) as made:
        yield made


def version() -> str:
    return run(executable(), "--version").strip()


def follow_notes(release: Release) -> None:
    """Runs the commands in the chart's release notes, which copy the seal key to seal.key and store a first secret."""
    commands = "".join(re.findall(r"^    (.+\n)", release.helm("get notes conclave"), flags=re.M))
    # Wait for the port-forward to open; a person typing the commands would be slow enough not to need this.
    wait = "trap 'kill $!' EXIT; until (: </dev/tcp/127.0.0.1/8443) 2>/dev/null; do kill -0 $!; sleep 0.2; done"
    release.shell(commands.replace(" &\n", f" &\n{wait}\n"))
    release.stored["my/first"] = "something to hide"


def start_applications(release: Release) -> None:
    """Starts the example pods from docs/use/pods.md, one for each method of reading a secret."""
    ((plain, _), (command,), (sidecar,)) = (
        blocks(PODS, title) for title in ("With an SDK", "With `conclave run`", "With the agent")
    )
    for method, text in zip(METHODS, (plain, plain, sidecar)):
        text = text.replace("registry.example.org/app", "app:1").replace(
            "registry.example.org/conclave", f"conclave:{version()}"
        )
        pod = yaml.safe_load(text)
        pod["metadata"]["name"] = method
        pod["spec"]["containers"][0] |= yaml.safe_load(command) if method == "run" else {}
        release.shell(f"kubectl create --filename=- <<<{shlex.quote(json.dumps(pod))}")


def wait_for_password(release: Release, password: str) -> None:
    digest = run("sha256sum", typed=password).split()[0]
    for method in METHODS:
        log = f"kubectl --namespace=shop logs {method} --container=app --tail=1 2>/dev/null || true"
        wait_for(
            lambda log=log: release.shell(log).strip() == digest, 120, f"the password in the pod '{method}'", every=1
        )


def set_password(release: Release) -> str:
    password = new_value()
    release.stored["prod/shop/db"] = json.dumps({"password": password})
    release.shell('printf %s "$VALUE" | conclave secret set prod/shop/db', VALUE=release.stored["prod/shop/db"])
    return password


class TestLife:
    def test_install_passes_helm_test(self, release: Release) -> None:
        (commands,) = [block for block in blocks("README.md", "Install") if "helm install" in block]
        printed = release.shell(
            commands.replace("Deploy/helm/conclave", str(release.chart)).replace("registry.example.org/", "")
        )
        assert re.search(r"Phase:\s+Succeeded", printed)
        nodes = release.wait_for_nodes(3)
        follow_notes(release)
        release.sign_in()
        release.check_secrets()
        assert "CreateSecret" in release.kubectl("exec conclave-1 -- conclave audit search --secret my/first")
        assert json.loads(release.shell("aws iam list-roles"))["Roles"] == []
        log_progress(
            f"nodes {sorted(nodes)} serve under the level `restricted`, with TLS and "
            "the audit trail; `helm test` has passed"
        )

    def test_only_the_bootstrap_job_may_write_secrets(self, release: Release) -> None:
        def may(account: str, verb: str) -> bool:
            return (
                release.kubectl(
                    f"auth can-i {verb} secrets --as=system:serviceaccount:conclave:{account} || true"
                ).strip()
                == "yes"
            )

        accounts = [account["metadata"]["name"] for account in release.find("serviceaccounts")["items"]]
        rights = {
            (account, verb)
            for account in accounts
            for verb in ("create", "update", "patch", "delete")
            if may(account, verb)
        }
        assert rights == {("conclave-bootstrap", "create")}

    def test_pods_read_a_secret_with_their_own_identity(self, release: Release, tmp_path: Path) -> None:
        program = APPLICATION.format(sdk=blocks(PODS, "With an SDK")[1])
        release.kubernetes.load_image(application_image(tmp_path, "app:1", Path(executable()), program))
        release.shell("\n".join(["kubectl create namespace shop", *blocks(PODS, "Create a role")]))
        password = set_password(release)
        start_applications(release)
        wait_for_password(release, password)
        wait_for_password(release, set_password(release))
        log_progress("by boto3, by `conclave run` and by the agent; each has followed a change")

        other_token = "kubectl --namespace=shop create token default --audience=sts.amazonaws.com >token"
        assume = (
            "aws sts assume-role-with-web-identity --role-session-name other "
            "--web-identity-token file://token --role-arn"
        )
        role = release.shell("aws iam get-role --role-name app --query Role.Arn --output text").strip()
        assert "AccessDenied" in release.shell(f"{other_token}; {assume} {role} 2>&1 || true")
        release.shell("kubectl --namespace=shop delete pods --all --wait=false")

    def test_scaling_to_five_nodes_and_back_fails_no_request(self, release: Release) -> None:
        three = release.wait_for_nodes(3)
        with release.load():
            release.upgrade("--set replicas=5")
            five = release.wait_for_nodes(5)
            release.upgrade("--set replicas=3")
            assert release.wait_for_nodes(3) == three < five
            log_progress(f"nodes {sorted(three)}, then {sorted(five)}, then {sorted(three)}")
        release.check_secrets()

    def test_node_with_a_lost_volume_is_replaced(self, release: Release) -> None:
        before = release.wait_for_nodes(3)
        release.lose_volume("conclave-1")
        wait_for(lambda: release.wait_for_nodes(3) != before, SECONDS, "a new node")
        after = release.wait_for_nodes(3)
        assert len(after & before) == 2
        release.check_secrets()
        log_progress(f"node {min(after - before)} has replaced node {min(before - after)}")

    def test_upgrade_under_load_fails_no_request(self, release: Release, store: Store, tmp_path: Path) -> None:
        """Upgrades to another image of the same release, and enables backups. test_bad_weather.py upgrades from the
        previous release.
        """
        release.kubernetes.load_image(node_image(tmp_path, "conclave:next", Path(executable())))
        nodes = release.wait_for_nodes(3)
        pods = release.pods()
        key = release.secret("conclave-seal")
        with release.load():
            release.upgrade(f"--set image.tag=next {store.install_credentials(release)}")
            assert release.wait_for_nodes(3) == nodes
        assert set(release.pods().values()).isdisjoint(pods.values())
        is_same_key = release.secret("conclave-seal") == key
        assert is_same_key
        release.check_secrets()

    def test_restore_from_s3_needs_only_the_seal_key(self, release: Release, store: Store) -> None:
        def schedule() -> dict:
            return release.run_json("operator snapshot schedule")

        wait_for(lambda: schedule().get("saved_at"), SECONDS, "the first snapshot", every=2)
        snapshots = store.snapshots(release)
        password = set_password(release)
        wait_for(lambda: schedule().get("lag", {}).get("seconds") == 0, SECONDS, "a backup without lag", every=1)
        volumes = {claim["spec"]["volumeName"] for claim in release.find("pvc")["items"]}
        release.delete_namespace()
        assert store.snapshots(release) == snapshots, "only the shipped changes may have the last password"
        log_progress(f"the namespace is gone; the last write is in no snapshot of {URL}")

        release.make_namespace()
        release.kubectl("create secret generic conclave-seal --from-file=seal.key")
        release.install(f"--set restore.from={URL}/ {store.install_credentials(release)}")
        nodes = release.wait_for_nodes(3)
        assert volumes.isdisjoint(claim["spec"]["volumeName"] for claim in release.find("pvc")["items"])
        assert "Restored the state of" in release.kubectl("logs conclave-0 -c prepare")
        # Clients still use their old CA and access key, and pods their old role.
        release.check_secrets()
        start_applications(release)
        wait_for_password(release, password)
        release.shell("kubectl delete namespace shop --wait=false")
        log_progress(f"nodes {sorted(nodes)} on new volumes serve all secrets, to the old access key and to the pods")
