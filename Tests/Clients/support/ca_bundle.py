"""The ways in which a cluster hands out its CAs, and a pod that joins with them."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path

from support.admin import admin_output
from support.kubernetes_api import api_server
from support.node import START_SECONDS, Node
from support.waiting import wait_for


def printed_bundle(node: Node) -> str:
    return admin_output(node, "cluster", "authority")


def sign_in_offer(node: Node) -> dict[str, str]:
    """Returns the `certificates` and the `fingerprint` that `conclave login` and the console download."""
    with closing(HTTPSConnection("127.0.0.1", node.port, context=node.tls_context(), timeout=30)) as connection:
        connection.request("GET", "/v1/sign-in/ca")
        return dict(json.load(connection.getresponse()))


@contextmanager
def chart_release(folder: Path) -> Iterator[tuple[dict[str, str], dict[str, str]]]:
    """Yields the variables of a pod of the chart, and the data of the ConfigMap that its leader writes."""
    folder.mkdir()
    (folder / "token").touch(0o600)
    (folder / "token").write_text("token")
    data: dict[str, str] = {}
    objects: dict[str, dict] = {
        "conclave": {"metadata": {}, "spec": {"replicas": 1, "template": {"metadata": {}}}},
        "conclave-authority": {"metadata": {"resourceVersion": "1"}, "data": data},
    }
    with api_server(folder, objects) as url:
        plan = {"server": url, "credentials": str(folder), "namespace": "conclave", "name": "conclave", "steps": []}
        yield {"CONCLAVE_KUBERNETES": json.dumps(plan)}, data


def pod_trusts(member: Node, bundle: str) -> bool:
    """Whether a pod with this `join-authority-file` sends its token to the member, which admits no pods."""
    folder = Path(tempfile.mkdtemp(dir=member.directory))
    (folder / "ca.pem").write_text(bundle)
    (folder / "token").touch(0o600)
    (folder / "token").write_text("a.b.c")
    files = ["--join-identity-file", str(folder / "token"), "--join-authority-file", str(folder / "ca.pem")]
    pod = Node(folder, binary=member.binary)
    try:
        pod.start(options=["--join", member.peer_address, *files], skew=member.skew, wait=False)
        wait_for(
            lambda: "cannot join here" in pod.log.read_text() or not pod.is_running, START_SECONDS, "the pod's attempt"
        )
    finally:
        pod.kill()
    was_sent = "does not take this pod's token" in pod.log.read_text()
    assert was_sent or "the token was not sent" in pod.log.read_text(), pod.log.read_text()
    return was_sent
