"""`conclave operator compact` shrinks the state file of a running node."""

from __future__ import annotations

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.state_file import StateFile
from support import findings
from support.marks import LONG
from support.operator import conclave

pytestmark = pytest.mark.about("kernel")


@LONG
def test_the_file_shrinks_under_writes_and_keeps_no_deleted_ciphertext(make_node):
    node = make_node(options=findings.WATCHED, log_level="info").start()
    client = node.client()
    names = [f"large/{number}" for number in range(300)]
    for name in names:
        assert (
            node.call(
                "CreateSecret", {"Name": name, "SecretString": "x" * 65_000, "ClientRequestToken": os.urandom(16).hex()}
            ).status
            == 200
        )
    client.list_secrets()
    file = StateFile(node.data)
    ciphertexts = [
        file.content[row.value_offset + 1_000 : row.value_offset + 1_032] for row in file.rows["values"][::10]
    ]
    for name in names:
        assert node.call("DeleteSecret", {"SecretId": name, "ForceDeleteWithoutRecovery": True}).status == 200
    advice = findings.wait_for_finding(node, "state-mostly-free", "node 1")
    assert advice["severity"] == "advice" and any(ciphertext in file.path.read_bytes() for ciphertext in ciphertexts)

    with ThreadPoolExecutor(1) as pool:
        compactions = pool.submit(
            lambda: [conclave("operator", "compact", "--data-dir", node.data, "--format", "json") for _ in range(3)]
        )
        count = 0
        while not compactions.done():
            count += 1
            client.create_secret(Name=f"small/{count}", SecretString=str(count))
            assert client.get_secret_value(SecretId=f"small/{count}")["SecretString"] == str(count)
    assert [done.stderr for done in compactions.result()] == [""] * 3
    report = json.loads(compactions.result()[0].stdout)
    assert report["bytes_before"] > 16 << 20 and report["bytes_after"] < 2 << 20 and file.path.stat().st_size < 2 << 20
    assert not any(ciphertext in file.path.read_bytes() for ciphertext in ciphertexts)
    assert sorted(os.listdir(file.path.parent)) == ["data.mdb", "lock.mdb"]
    findings.wait_for_no_finding(node, "state-mostly-free")

    node.kill()
    assert node.start().client().get_secret_value(SecretId=f"small/{count}")["SecretString"] == str(count)
    assert conclave("cluster", "verify", "--data-dir", node.data).returncode == 0
