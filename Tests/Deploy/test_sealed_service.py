"""Seals under the packaged service's systemd sandbox, set up as docs/run/seals.md describes."""

from __future__ import annotations

import re
import textwrap
from pathlib import Path
from typing import Callable

import pytest

from installation import blocks
from machine import Machine
from support.marks import LONG
from support.node import REPOSITORY
from support.waiting import wait_for

pytestmark = pytest.mark.about("seals")

MANUAL = (REPOSITORY / "docs/run/seals.md").read_text()
# The machine has no TPM, so swtpm emulates one on the machine's loopback network.
SWTPM = """
mkdir -p /root/tpm /etc/systemd/system/conclave.service.d
systemd-run swtpm socket --tpm2 --tpmstate dir=/root/tpm --server type=tcp,port=2321 --ctrl type=tcp,port=2322 --flags not-need-init,startup-clear
printf '[Service]\\nEnvironment=TPM2OPENSSL_TCTI=swtpm:host=127.0.0.1,port=2321\\n' >/etc/systemd/system/conclave.service.d/swtpm.conf
"""


def setup_commands(heading: str) -> str:
    return textwrap.dedent(re.search(r"(?:^    .*\n)+", MANUAL.split(f"\n### {heading}\n")[1], flags=re.M)[0])


@LONG
def test_service_unseals_with_a_credential_a_tpm_and_shares(make_machine: Callable[[], Machine], package: Path) -> None:
    machine = make_machine()
    machine.install(package)
    machine.run(
        "apt-get",
        "install",
        "--yes",
        "--no-install-recommends",
        "openssl",
        "tpm2-openssl",
        "swtpm",
        "libtss2-tcti-swtpm0",
    )
    machine.boot()

    def operator(words: str, **options) -> str:
        return machine.run(
            "sudo", "--user=conclave", "conclave", "operator", *words.split(), "--data-dir=/var/lib/conclave", **options
        ).stdout

    def restart(script: str = "systemctl restart conclave", until: str = "address") -> None:
        machine.run("sh", "-ec", script)
        wait_for((machine.root / "var/lib/conclave" / until).exists, 60, f"the node's {until}")

    operator("init --region us-east-1 --seal-key-file /etc/conclave/seal.key")
    restart(setup_commands("A credential of systemd"))
    operator("seal add credential root")
    advice = "seal-key-on-data-disk"
    wait_for(
        lambda: advice in machine.run("sudo", "conclave", "status", check=False).stdout, 60, "the advice", every=0.5
    )
    restart(blocks("Replace the key file", "docs/run/seals.md")[0])
    assert advice not in machine.run("sudo", "conclave", "status", check=False).stdout
    restart(SWTPM + setup_commands("A TPM"))
    operator("seal add tpm")
    operator("seal remove credential")
    restart()
    operator("close")
    assert "is open" in operator("open")
    assert machine.run("systemctl", "show", "--property=NRestarts", "--value", "conclave").stdout.strip() == "0"

    shares = "\n".join(re.findall(r"conclave-share\S+", operator("seal add shares")))
    operator("seal remove tpm --shares", typed=shares)
    restart(until="admin.sock")
    assert "is open" in operator("open --shares", typed=shares)
