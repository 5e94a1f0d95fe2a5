"""A node joining the cluster from a pod of the Helm chart. Tests/Kubernetes covers the full installation."""

import json

import pytest

from harness.network import free_ports
from support.certificates import Authority
from support.node import START_SECONDS, Node
from support.waiting import wait_for

pytestmark = pytest.mark.about("kubernetes")


def test_node_waits_until_the_ca_file_is_mounted(tmp_path, request):
    node = Node(tmp_path / "pod")
    token = tmp_path / "token"
    mounted = tmp_path / "ca.pem"
    request.addfinalizer(node.end)
    node.directory.mkdir(exist_ok=True)
    token.write_text("a.b.c")
    token.chmod(0o600)
    unused_address = f"127.0.0.1:{free_ports(1)[0]}"
    plan = {
        "server": f"https://{unused_address}",
        "credentials": str(tmp_path),
        "namespace": "conclave",
        "name": "conclave",
        "steps": [],
    }
    options = ["--join", unused_address, "--join-identity-file", str(token), "--join-authority-file", str(mounted)]
    node.start(options=options, environment={"CONCLAVE_KUBERNETES": json.dumps(plan)}, wait=False)

    def has_logged(words):
        assert node.is_running, node.log.read_text()
        return words in node.log.read_text()

    wait_for(lambda: has_logged("is not mounted yet"), START_SECONDS, "the node to wait for the file")
    Authority(tmp_path).file.rename(mounted)
    wait_for(lambda: has_logged("cannot join yet"), START_SECONDS, "the node to try the cluster")
    assert node.stop() == 0
