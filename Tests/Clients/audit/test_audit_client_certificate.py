"""A node presents a client certificate to a real rsyslog that checks peer names, and to an HTTPS sink."""

from __future__ import annotations

import json
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from support.audit import AUDITED
from support.audit_sink import running_sink
from support.certificates import Authority
from support.company import create_certificate, free_port, is_listening, key_path
from support.debian import unpack_packages
from support.marks import LONG
from support.metrics import metrics
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")


@contextmanager
def rsyslog(folder: Path, root: Path, driver: str) -> Iterator[int]:
    """Runs an rsyslog that accepts only node.test and writes each message's host name and text to `received`."""
    programs = unpack_packages("rsyslog", "rsyslog-gnutls", "rsyslog-openssl", "libestr0", "libfastjson4")
    libraries = next(programs.glob("usr/lib/*/rsyslog/imtcp.so")).parents[1]
    certificate = create_certificate(folder, "rsyslog", root, hosts=["127.0.0.1"])
    port = free_port()
    (folder / "rsyslog.conf").write_text(f"""
        global(workDirectory="{folder}" maxMessageSize="128k" defaultNetstreamDriverCAFile="{root}"
               defaultNetstreamDriverCertFile="{certificate}" defaultNetstreamDriverKeyFile="{key_path(certificate)}")
        module(load="imtcp" streamDriver.name="{driver}" streamDriver.mode="1" streamDriver.authMode="x509/name" permittedPeer=["node.test"])
        template(name="line" type="string" string="%hostname% %msg%\\n")
        ruleset(name="audit") {{ action(type="omfile" file="{folder}/received" template="line") }}
        input(type="imtcp" address="127.0.0.1" port="{port}" ruleset="audit")
        action(type="omfile" file="{folder}/own")
    """)
    command = [
        programs / "usr/sbin/rsyslogd",
        "-n",
        "-f",
        folder / "rsyslog.conf",
        "-i",
        folder / "pid",
        "-M",
        libraries / "rsyslog",
    ]
    with subprocess.Popen(command, env={"LD_LIBRARY_PATH": str(libraries)}, stdin=subprocess.DEVNULL) as process:
        try:
            wait_for(lambda: is_listening(port), 30, "rsyslog")
            yield port
        finally:
            process.kill()


@LONG
@pytest.mark.parametrize("driver", ["gtls", pytest.param("ossl", marks=pytest.mark.real)])
def test_rsyslog_accepts_records_only_with_a_trusted_client_certificate(make_node, tmp_path: Path, driver: str) -> None:
    root = create_certificate(tmp_path, "root")
    received = tmp_path / "received"
    wrong = create_certificate(
        tmp_path, "other", create_certificate(tmp_path, "other-root"), hosts=["other.test"], usage="clientAuth"
    )
    right = create_certificate(tmp_path, "node", root, hosts=["node.test"], usage="clientAuth")
    with rsyslog(tmp_path, root, driver) as port:
        node = make_node(
            region="eu-west-1", options=[*AUDITED, "--audit-syslog", f"127.0.0.1:{port}", "--audit-ca-file", str(root)]
        ).start()
        wait_for(lambda: "set audit-certificate-file and audit-key-file" in node.log_tail(100), 30, "the advice")
        node.stop()
        node.start(options=["--audit-certificate-file", str(wrong), "--audit-key-file", str(key_path(wrong))])
        wait_for(lambda: "check that it accepts audit-certificate-file" in node.log_tail(100), 30, "the advice")
        assert not received.exists() and not (node.data / "audit" / "forwarded-syslog").exists()

        # Replace the certificate while the node is running.
        shutil.copy(right, wrong)
        shutil.copy(key_path(right), key_path(wrong))
        wait_for(
            lambda: metrics(node)['conclave_audit_unforwarded_records{to="syslog"}'] == 0, 60, "the records", every=0.2
        )
        host, text = wait_for(
            lambda: received.exists() and received.read_text().splitlines()[:-1], 30, "rsyslog's file"
        )[0].split(" ", 1)
    assert (host, json.loads(text)["conclave"]["record"]) == ("node-1.eu-west-1", 1)


def test_node_presents_its_client_certificate_to_the_sink(make_node, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    client = create_certificate(tmp_path, "node", hosts=["node.test"], usage="clientAuth")
    (tmp_path / "header").write_text("Bearer word")
    with running_sink(authority) as receiver:
        receiver.context.load_verify_locations(client)
        receiver.context.verify_mode = ssl.CERT_REQUIRED
        receiver.accepting.set()
        node = make_node(
            options=[
                *AUDITED,
                "--audit-sink",
                f"https://{receiver.address}/in",
                "--audit-sink-authorization-file",
                str(tmp_path / "header"),
                "--audit-ca-file",
                str(authority.file),
                "--audit-certificate-file",
                str(client),
            ]
        )
        serve = [
            "serve",
            "--data-dir",
            node.data,
            "--listen",
            "127.0.0.1:0",
            "--peer-listen",
            "127.0.0.1:0",
            *node.options,
        ]
        assert "needs both" in refusal(conclave(*serve))
        other_key = key_path(create_certificate(tmp_path, "other"))
        checked = conclave("operator", "check", *serve[1:], "--audit-key-file", other_key)
        assert checked.returncode == 1 and "belongs to another certificate" in checked.stderr
        node.start(options=["--audit-key-file", str(key_path(client))])
        wait_for(lambda: receiver.posted, 30, "the records")
