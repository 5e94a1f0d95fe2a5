"""An idle node commits a new value only after some seconds. Snapshots and power cuts meanwhile keep that value."""

import json
import os
import subprocess

import pytest

from support.disk import mounted
from support.marks import LONG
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


@LONG
@pytest.mark.skipif(os.geteuid() != 0, reason="mounting a file system needs root")
def test_a_power_cut_loses_no_value_that_waits_for_its_commit(tmp_path):
    """A copy of the disk lacks whatever the system still keeps in memory."""
    image, copy = tmp_path / "image", tmp_path / "copy"
    with image.open("wb") as file:
        file.truncate(1 << 30)
    subprocess.run(["mkfs.ext4", "-q", "-F", image], check=True)
    with mounted(tmp_path / "before", "-o", "loop", image) as disk:
        node = Node(tmp_path, data=disk / "data")
        try:
            node.init()
            secrets, parameters = node.start().client(), node.client(service="ssm")
            secrets.create_secret(Name="db", SecretString="old")
            for number in range(20):
                secrets.put_secret_value(SecretId="db", SecretString=str(number))
                parameters.put_parameter(Name="/db", Type="SecureString", Value=str(number), Overwrite=True)
            node.pause()
            subprocess.run(["cp", "--sparse=always", image, copy], check=True)
        finally:
            node.kill()
    with mounted(tmp_path / "after", "-o", "loop", copy) as disk:
        node.data = disk / "data"
        try:
            assert node.start().client().get_secret_value(SecretId="db")["SecretString"] == "19"
            parameter = node.client(service="ssm").get_parameter(Name="/db", WithDecryption=True)["Parameter"]
            assert (parameter["Value"], parameter["Version"]) == ("19", 20)
        finally:
            node.end()
