"""An idle node commits a new value only after some seconds. What an operator asks for meanwhile has that value."""

import json

import pytest

from support.node import Node
from support.operator import conclave

pytestmark = pytest.mark.about("kernel", "backups")


def test_a_local_snapshot_has_the_value_that_was_just_written(tmp_path, request):
    node = Node(tmp_path)
    request.addfinalizer(node.end)
    node.init()
    client = node.start().client()
    client.create_secret(Name="db", SecretString="old")
    client.get_secret_value(SecretId="db")
    client.put_secret_value(SecretId="db", SecretString="new")
    file = tmp_path / "snapshot"
    saved = conclave("operator", "snapshot", "save", file, "--data-dir", node.data, "--local", "--format", "json")
    assert saved.returncode == 0, saved.stderr
    assert json.loads(saved.stdout)["versions"] == 2
