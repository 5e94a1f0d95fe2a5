"""`--tls-certificate-file` and `--tls-key-file`: a certificate of the operator's own, as certbot, Kubernetes and Windows leave it."""
from __future__ import annotations

import os
import signal
import ssl

import pytest

from support.certificates import Authority, openssl
from support.marks import LONG
from support.node import Node
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

PASSPHRASE = "of this test"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def pair(authority):
    return authority.issue()


def options(certificate, key) -> list:
    return ["--tls-certificate-file", str(certificate), "--tls-key-file", str(key)]


def subject(node: Node, authority: Authority, **versions) -> str:
    """Whom a client meets that trusts this authority."""
    context = ssl.create_default_context(cafile=str(authority.file))
    for name, version in versions.items():
        setattr(context, name, version)
    with node.connect(context=context) as connection:
        assert connection.exchange(node.sign("GetRandomPassword", {}).render()).status == 200
        return connection.socket.getpeercert()["subject"][0][0][1]


def start(node: Node, certificate, key) -> Node:
    """Ready when the address file is there: the client of the tests trusts the node's own authority only."""
    node.start(wait=False, options=options(certificate, key))

    def address() -> str:
        assert node.is_running, node.log_tail()
        return (node.data / "address").read_text().strip() if (node.data / "address").exists() else ""

    node.port = int(wait_for(address, 60, "the node to serve").rpartition(":")[2])
    return node


@LONG
@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=["TLS 1.2", "TLS 1.3"])
@pytest.mark.parametrize(
    "key",
    [
        ("rsa:2048",), ("rsa-pss", "-pkeyopt", "rsa_keygen_bits:2048"),
        ("rsa-pss", "-pkeyopt", "rsa_keygen_bits:2048", "-pkeyopt", "rsa_pss_keygen_md:sha384"),
        ("ec", "-pkeyopt", "ec_paramgen_curve:P-521"), ("ed25519",),
    ],
    ids=["RSA", "RSA-PSS", "RSA-PSS with SHA-384", "P-521", "Ed25519"],
)
def test_every_kind_of_key_that_starts_serves(make_node, authority, key, version):
    node = start(make_node(), *authority.issue("kind", key))
    assert subject(node, authority, minimum_version=version, maximum_version=version) == "kind"


def test_a_key_that_no_client_could_use_is_refused_at_the_start(make_node, authority):
    certificate, key = authority.issue("odd", ("ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"))
    said = refusal(conclave("serve", "--data-dir", make_node().data, "--listen", "127.0.0.1:0", *options(certificate, key)))
    assert str(certificate) in said and "no client" in said


def test_links_are_followed_and_a_renewal_behind_them_is_seen(make_node, authority, tmp_path):
    """As Kubernetes mounts a Secret: tls.key -> ..data/tls.key, ..data -> ..2026, and a new folder takes the place of the old one."""
    for version in ("1", "2"):
        certificate, key = authority.issue(f"version {version}")
        (tmp_path / f"..{version}").mkdir()
        certificate.rename(tmp_path / f"..{version}" / "tls.crt")
        key.rename(tmp_path / f"..{version}" / "tls.key")
    (tmp_path / "..data").symlink_to("..1")
    for name in ("tls.crt", "tls.key"):
        (tmp_path / name).symlink_to(f"..data/{name}")
    node = start(make_node(), tmp_path / "tls.crt", tmp_path / "tls.key")
    assert subject(node, authority) == "version 1"
    (tmp_path / "..data_tmp").symlink_to("..2")
    os.rename(tmp_path / "..data_tmp", tmp_path / "..data")
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: subject(node, authority) == "version 2", 20, "the new certificate")


def as_saved_by(encoding: str, mark: bytes):
    def change(path):
        path.write_bytes(mark + path.read_text().replace("\n", "\r\n").encode(encoding))

    return change


@LONG
@pytest.mark.parametrize(
    "change", [as_saved_by("utf-8-sig", b""), as_saved_by("utf-16", b""), as_saved_by("latin-1", b"M\xfcller\r\n")],
    ids=["byte order mark", "UTF-16", "a name in Latin-1"],
)
def test_files_that_were_saved_on_windows(make_node, authority, change):
    certificate, key = authority.issue("windows")
    change(certificate)
    change(key)
    assert subject(start(make_node(), certificate, key), authority) == "windows"


# ---------------------------------------------------------------- what is wrong is named, and before a node joins anything


def locked(certificate, key, authority, *form):
    openssl("pkey", "-in", key, "-aes256", "-passout", f"pass:{PASSPHRASE}", *form, "-out", f"{key}.locked")
    os.replace(f"{key}.locked", key)
    return [key, "passphrase"]


def locked_in_the_old_form(certificate, key, authority):
    return locked(certificate, key, authority, "-traditional")


def in_the_wrong_order(certificate, key, authority):
    certificate.write_text(authority.file.read_text() + certificate.read_text())
    return [certificate, "must be the first"]


def of_another(certificate, key, authority):
    authority.issue("another")[1].replace(key)
    return [certificate, key, "another certificate"]


def without_a_certificate(certificate, key, authority):
    certificate.write_bytes(key.read_bytes())
    return [certificate, "no certificate"]


def the_wrong_way_round(certificate, key, authority):
    text = certificate.read_bytes()
    certificate.write_bytes(key.read_bytes())
    key.write_bytes(text)
    key.chmod(0o644)  # as certificates are
    return [certificate, "the wrong way round"]


def without_a_key(certificate, key, authority):
    key.write_bytes(certificate.read_bytes())
    return [key, "no private key"]


def open_to_all(certificate, key, authority):
    key.chmod(0o644)
    return [key, "chmod 600"]


HARMS = [
    locked, locked_in_the_old_form, in_the_wrong_order, of_another, without_a_certificate, the_wrong_way_round, without_a_key, open_to_all,
]


@pytest.mark.parametrize("harm", HARMS)
def test_a_certificate_that_cannot_be_used_is_refused_before_anything_is_made(authority, tmp_path, harm):
    certificate, key = authority.issue("harmed")
    expected = harm(certificate, key, authority)
    # With a token that would be looked at first, were the certificate not.
    done = conclave(
        "serve", "--data-dir", tmp_path / "data", "--join", "127.0.0.1:1", *options(certificate, key), CONCLAVE_JOIN_TOKEN="none")
    said = refusal(done)
    assert all(str(part) in said for part in expected), said
    assert "cannot be used for TLS" in said or harm is open_to_all
    assert not (tmp_path / "data").exists()
