"""Runs arm64 code in an emulator: the checksum always, and on request the executables (docs/develop/testing.md)."""

from __future__ import annotations

import os
import random
import re
import shutil
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from botocore.config import Config

from arm64_build import build_for_arm64, products
from harness.program import Refused
from machine import run
from support.cluster import Cluster
from support.contents import all_secrets
from support.copies import OldSnapshot, command_output
from support.metrics import metrics
from support.node import REPOSITORY, Node, executable, new_name, new_value
from support.snapshots import drill, schedule
from support.waiting import wait_for

# The first test waits for the build.
pytestmark = pytest.mark.timeout(3600)

SECONDS = 120
# An emulated node stalls long enough to drop requests and cause elections.
RETRYING = Config(retries={"mode": "standard", "total_max_attempts": 8}, proxies={})
# Debian 12's libc.a for arm64 reaches only 32 KiB from the start of the GOT's first page. lld does not check that, and
# an executable with a larger GOT crashes.
GOT_BYTES_MAX = (32 - 4) << 10
SOURCE = REPOSITORY / "Sources/Base/CChecksum"
# Prints the CRC register for every alignment and length. Every emulated CPU has the CRC extension, so WITHOUT_CRC hides
# it.
PROGRAM = r"""
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include "checksum.h"

unsigned long __real_getauxval(unsigned long type);
static unsigned long hidden;
unsigned long __wrap_getauxval(unsigned long type) { return __real_getauxval(type) & ~hidden; }

int main(int count, char **arguments) {
    if (getenv("WITHOUT_CRC")) hidden = HWCAP_CRC32;
    if (!checksum_has_crc32c()) return puts("tables") < 0;
    static unsigned char bytes[4096];
    size_t size = fread(bytes, 1, sizeof bytes, fopen(arguments[1], "rb"));
    for (size_t start = 0; start < 8; start++)
        for (size_t end = start; end <= size; end++) printf("%u\n", checksum_crc32c(~0u, bytes + start, end - start));
}
"""


def registers(content: bytes) -> list[int]:
    """Returns the CRC-32C register before the first byte and after each byte, as RFC 3720 defines it."""
    found = [0xFFFFFFFF]
    for byte in content:
        state = found[-1] ^ byte
        for _ in range(8):
            state = state >> 1 ^ 0x82F63B78 * (state & 1)
        found.append(state)
    return found


@pytest.mark.skipif(not shutil.which("qemu-aarch64"), reason="not installed: qemu-user")
def test_checksum_uses_crc_instructions_only_if_the_cpu_has_them(tmp_path: Path) -> None:
    assert registers(b"123456789")[-1] ^ 0xFFFFFFFF == 0xE3069283
    program = tmp_path / "program"
    content = random.Random(1).randbytes(1000)
    (tmp_path / "content").write_bytes(content)
    run(
        "clang",
        "--target=aarch64-linux-gnu",
        "-O2",
        "-Wall",
        "-Werror",
        "-static",
        "-fuse-ld=lld",
        "-Wl,--wrap=getauxval",
        f"-I{SOURCE}/include",
        "-o",
        program,
        SOURCE / "checksum.c",
        "-x",
        "c",
        "-",
        typed=PROGRAM,
    )
    emulated = ("qemu-aarch64", "-cpu", "cortex-a53", program, tmp_path / "content")
    assert run(*emulated).stdout.split() == [str(state) for start in range(8) for state in registers(content[start:])]
    assert run("env", "WITHOUT_CRC=1", *emulated).stdout == "tables\n"


@pytest.fixture(scope="module")
def build() -> Path:
    name = os.environ.get("CONCLAVE_ARM64") or pytest.skip("on request: set CONCLAVE_ARM64 to a folder for the build")
    folder = Path(name).resolve()
    build_for_arm64(folder)
    return folder


@pytest.fixture
def binaries(build: Path) -> dict[str, str]:
    return {"amd64": executable(), "arm64": str(build / "bin/conclave")}


@pytest.fixture
def node(tmp_path: Path, request: pytest.FixtureRequest) -> Node:
    """A node that is neither initialized nor started."""
    node = Node(tmp_path / "node", log_level="info")
    request.addfinalizer(node.end)
    return node


def test_the_tutorial_works(binaries: dict[str, str]) -> None:
    test = (sys.executable, "-m", "pytest", "manual/test_readme.py::test_the_tutorial_works_as_printed")
    run("env", f"CONCLAVE_BINARY={binaries['arm64']}", *test, cwd=REPOSITORY / "Tests/Clients")


def make_leader(cluster: Cluster, node: Node) -> None:
    def is_leader() -> bool:
        with suppress(Refused):
            cluster.program.transfer(node.data, cluster.number(node))
        return cluster.current_leader() is node

    wait_for(is_leader, SECONDS, "the transfer of leadership", every=1)


def write_and_read_through_each(nodes: list[Node]) -> None:
    for writer in nodes:
        name, value = new_name(), new_value("\u00e9\U0001f511")
        writer.client(config=RETRYING).create_secret(Name=name, SecretString=value)
        for reader in nodes:
            assert reader.client(config=RETRYING).get_secret_value(SecretId=name)["SecretString"] == value


def test_mixed_cluster_survives_the_loss_of_either_leader(
    binaries: dict[str, str], tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    cluster = Cluster(tmp_path)
    request.addfinalizer(cluster.end)
    amd64 = cluster.start(2).nodes[0]
    cluster.binary = binaries["arm64"]
    arm64 = cluster.join()
    cluster.wait_until_healthy(SECONDS)
    write_and_read_through_each(cluster.nodes)
    for leader in (amd64, arm64):
        make_leader(cluster, leader)
        write_and_read_through_each(cluster.nodes)
        make_leader(cluster, leader)
        leader.kill()
        write_and_read_through_each([node for node in cluster.nodes if node is not leader])
        leader.start(same_port=True)
        cluster.wait_until_healthy(SECONDS)

    def has_one_state() -> bool:
        status = cluster.status()
        hashes = {member.state_hash for member in status.members} if status else set()
        return len(hashes) == 1 and None not in hashes

    wait_for(has_one_state, SECONDS, "the same state hash on all nodes", every=1)
    assert all_secrets(arm64.client(config=RETRYING)) == all_secrets(amd64.client(config=RETRYING))
    cluster.program.verify_trails(amd64.data)


@pytest.mark.parametrize(("source", "target"), [("amd64", "arm64"), ("arm64", "amd64")])
def test_data_directory_and_snapshot_move_to_the_other_processor(
    source: str, target: str, binaries: dict[str, str], node: Node, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    node.binary = binaries[source]
    node.init()
    client = node.start().client(config=RETRYING)
    client.create_secret(Name="text", SecretString=new_value("\u00e9"), Tags=[{"Key": "team", "Value": "shop"}])
    client.put_secret_value(SecretId="text", SecretString=new_value())
    client.create_secret(Name="binary", SecretBinary=random.Random(1).randbytes(65536))
    contents = all_secrets(client)
    snapshot = OldSnapshot(node, tmp_path / "snapshot")
    request.addfinalizer(snapshot.end)
    node.kill()

    node.binary = binaries[target]
    for moved in (node, snapshot.restore(binaries[target])):
        assert all_secrets(moved.start().client(config=RETRYING)) == contents
        write_and_read_through_each([moved])
        command_output(moved, "audit", "verify")
        assert moved.stop() == 0


def test_node_compacts_and_drills_with_39_address_bits(binaries: dict[str, str], node: Node, tmp_path: Path) -> None:
    node.init()
    node.binary = binaries["arm64"]
    (tmp_path / "snapshots").mkdir()
    options = ["--ops-listen", "127.0.0.1:0", "--snapshot-directory", str(tmp_path / "snapshots")]
    node.start(options=options, environment={"QEMU_RESERVED_VA": str(1 << 39)})
    write_and_read_through_each([node])
    command_output(node, "operator", "compact")
    schedule(node, "--every", "1d")
    wait_for(lambda: drill(node).returncode == 0, SECONDS, "a drill", every=1)
    assert metrics(node)["conclave_state_map_bytes"] <= (1 << 39) / 8


def test_static_client_writes_reads_and_runs_a_program(build: Path, node: Node) -> None:
    node.init()
    environment = node.start().client_environment()
    client, value = build / "bin/conclave-client", new_value()
    run(client, "secret", "set", "app/TOKEN", typed=value, env=environment)
    assert value in run(client, "secret", "get", "app/TOKEN", env=environment).stdout
    assert value in run(client, "run", "--prefix", "app/", "--", "printenv", "TOKEN", env=environment).stdout


def test_static_client_fits_the_got_limit_of_debian_12(build: Path) -> None:
    sections = run("readelf", "--section-headers", "--wide", products(build) / "conclave-client").stdout
    (size,) = re.findall(r" \.got +PROGBITS +\w+ \w+ (\w+)", sections)
    assert int(size, 16) <= GOT_BYTES_MAX
