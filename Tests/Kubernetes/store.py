"""SeaweedFS as the S3 server. It runs outside Kubernetes, so it survives the deletion of a namespace."""

from __future__ import annotations

import json
import secrets
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from release import Release
from support.certificates import Authority
from support.kubernetes import ADDRESS, Kubernetes
from support.s3 import KEY_ID, seaweedfs_command
from support.waiting import wait_for

PORTS = range(9000, 9009)
ENDPOINT = f"https://{ADDRESS}:{PORTS[0]}"
URL = "s3://backups/conclave"


class Store:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.authority = Authority(folder)
        self.secret = secrets.token_urlsafe(30)
        self.credentials = folder / "credentials"
        self.credentials.touch(0o600)
        self.credentials.write_text(f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {self.secret}\n")

    def install_credentials(self, release: Release) -> str:
        """Adds the store's credentials and CA to the namespace, and returns the Helm `--set` options for using the
        store.
        """
        release.kubectl(f"create secret generic store --from-file=credentials={self.credentials}")
        release.kubectl(f"create configmap store --from-file=ca.pem={self.authority.file}")
        values = {"url": URL, "endpoint": ENDPOINT, "credentialsSecret": "store", "caConfigMap": "store"}
        return " ".join(f"--set backups.s3.{name}={value}" for name, value in values.items())

    def snapshots(self, release: Release) -> list[dict]:
        """Lists the stored snapshots as a machine without a node would."""
        options = (
            f"--s3-endpoint-url {ENDPOINT} --s3-ca-file {self.authority.file} --s3-credentials-file {self.credentials}"
        )
        return json.loads(release.shell(f"conclave operator snapshot list {URL} {options} --format json"))["snapshots"]


@contextmanager
def running_store(kubernetes: Kubernetes, folder: Path) -> Iterator[Store]:
    store = Store(folder)
    command = seaweedfs_command(folder, ADDRESS, *store.authority.issue(hosts=f"IP:{ADDRESS}"), store.secret, PORTS)
    with kubernetes.background("weed", f"exec {shlex.join(command)}", folder) as process:

        def has_bucket() -> bool:
            assert process.poll() is None, (kubernetes.folder / "weed.log").read_text()[-3000:]
            script = (
                f"aws s3 mb s3://backups --endpoint-url {ENDPOINT} --region us-east-1 "
                f"--ca-bundle {store.authority.file} || true"
            )
            return "make_bucket: " in kubernetes.shell(script, AWS_SHARED_CREDENTIALS_FILE=str(store.credentials))

        wait_for(has_bucket, 120, "the S3 server", every=2)
        yield store
