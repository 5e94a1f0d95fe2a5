"""Installs Conclave on Kubernetes with the commands of Deploy/kubernetes/README.md."""

from __future__ import annotations

import json
import re
import shlex
import textwrap
from pathlib import Path

from support.kubernetes import Kubernetes
from support.node import REPOSITORY
from support.waiting import wait_for

PAGE = (REPOSITORY / "Deploy/kubernetes/README.md").read_text()
SECONDS = 300
READ = """
import boto3, botocore.config, sys
client_config = botocore.config.Config(connect_timeout=2, retries={"max_attempts": 2})
client = boto3.client("secretsmanager", endpoint_url=sys.argv[1], verify="ca.pem", region_name="us-east-1", config=client_config)
client.meta.events.register("before-sign", lambda request, **_: request.headers.add_header("x-conclave-consistency", "stale"))
print(client.get_secret_value(SecretId="my/first")["SecretString"])
"""


def commands(after: str) -> str:
    """Returns the first command block that follows the text `after` in the manual."""
    return textwrap.dedent(re.search(r"(?:^    .*\n)+", PAGE[PAGE.index(after) :], flags=re.M)[0])


class Installation:
    """A three-node installation with one secret."""

    def __init__(self, kubernetes: Kubernetes, folder: Path) -> None:
        self.kubernetes = kubernetes
        self.folder = folder
        self.key: dict = {}
        for step in ("1. Make a namespace", "2. Make the first node", "3. Tell the cluster"):
            self.shell(commands(step))
        accounts, make_key, forward, *client = commands("4. Make the root access key").splitlines()
        account = re.search(r"\d{12}", self.shell(accounts))[0]
        key = json.loads(self.shell(f"{make_key.replace('ACCOUNT', account)} --format json"))
        self.key = {f"AWS_{name.upper()}": key[name] for name in ("access_key_id", "secret_access_key")}
        # Do what a reader of the manual does: paste the key, and continue only once the forwarded port is open.
        wait = (
            "trap 'kill $!' EXIT; until (: </dev/tcp/127.0.0.1/8443) 2>/dev/null && kill "
            "-0 $!; do kill -0 $!; sleep 0.2; done"
        )
        self.shell("\n".join([forward, wait, *(line for line in client if "=..." not in line)]))

    def shell(self, script: str) -> str:
        try:
            return self.kubernetes.shell(script, self.folder, **self.key)
        except AssertionError:
            print(
                self.kubernetes.shell(
                    "kubectl get pods,events || true; kubectl logs job/conclave-first-node --all-containers || true"
                )
            )
            raise

    def read(self, url: str) -> str:
        """Reads the secret with stale reads allowed. Returns an empty string if the call fails."""
        return self.shell(f"python -c {shlex.quote(READ)} {url} || true").strip()

    def voters(self) -> set:
        members = json.loads(self.shell("kubectl exec conclave-1 -- conclave cluster members --format json"))
        return {node["id"] for node in members["nodes"] if node["voter"]}

    def wait_for_three_voters(self) -> None:
        self.shell(f"kubectl rollout status --timeout={SECONDS}s statefulset/conclave")
        wait_for(lambda: len(self.voters()) == 3, SECONDS, "three voters", every=1)
