"""`--tls-certificate-file` and `--tls-key-file`: operator-supplied certificates, as certbot, Kubernetes and Windows
write them.
"""

from __future__ import annotations

import os
import signal
import ssl

import pytest

from support.certificates import Authority, openssl
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding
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


def served_subject(node: Node, authority: Authority, **versions) -> str:
    """Connects as a client that trusts this CA, and returns the subject name of the node's certificate."""
    context = ssl.create_default_context(cafile=str(authority.file))
    for name, version in versions.items():
        setattr(context, name, version)
    with node.connect(context=context) as connection:
        assert connection.exchange(node.sign("GetRandomPassword", {}).render()).status == 200
        return connection.socket.getpeercert()["subject"][0][0][1]


def start_with_certificate(node: Node, certificate, key) -> Node:
    """Starts the node and waits for its address file, since the usual test client trusts only the node's own CA."""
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
        ("rsa:2048",),
        ("rsa-pss", "-pkeyopt", "rsa_keygen_bits:2048"),
        ("rsa-pss", "-pkeyopt", "rsa_keygen_bits:2048", "-pkeyopt", "rsa_pss_keygen_md:sha384"),
        ("ec", "-pkeyopt", "ec_paramgen_curve:P-521"),
        ("ed25519",),
    ],
    ids=["RSA", "RSA-PSS", "RSA-PSS with SHA-384", "P-521", "Ed25519"],
)
def test_every_accepted_key_type_serves_tls(make_node, authority, key, version):
    node = start_with_certificate(make_node(), *authority.issue("kind", key))
    assert served_subject(node, authority, minimum_version=version, maximum_version=version) == "kind"


def test_key_that_no_client_supports_is_refused_at_startup(make_node, authority):
    certificate, key = authority.issue("odd", ("ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"))
    error = refusal(
        conclave("serve", "--data-dir", make_node().data, "--listen", "127.0.0.1:0", *options(certificate, key))
    )
    assert str(certificate) in error and "no client" in error


def test_symlinks_are_followed_and_a_renewed_target_is_reloaded(make_node, authority, tmp_path):
    """Mimics a Kubernetes Secret mount: tls.key -> ..data/tls.key and ..data -> ..2026. A renewal points ..data at a
    new directory.
    """
    for version in ("1", "2"):
        certificate, key = authority.issue(f"version {version}")
        (tmp_path / f"..{version}").mkdir()
        certificate.rename(tmp_path / f"..{version}" / "tls.crt")
        key.rename(tmp_path / f"..{version}" / "tls.key")
    (tmp_path / "..data").symlink_to("..1")
    for name in ("tls.crt", "tls.key"):
        (tmp_path / name).symlink_to(f"..data/{name}")
    node = start_with_certificate(make_node(), tmp_path / "tls.crt", tmp_path / "tls.key")
    assert served_subject(node, authority) == "version 1"
    (tmp_path / "..data_tmp").symlink_to("..2")
    os.rename(tmp_path / "..data_tmp", tmp_path / "..data")
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: served_subject(node, authority) == "version 2", 20, "the new certificate")


def reencoder(encoding: str, heading: str = ""):
    def change(path):
        path.write_bytes((heading + path.read_text()).replace("\n", "\r\n").encode(encoding))

    return change


@LONG
@pytest.mark.parametrize(
    "change",
    [reencoder("utf-8-sig"), reencoder("utf-16", "friendlyName: Müller\n"), reencoder("latin-1", "Müller\n")],
    ids=["byte order mark", "a name in UTF-16", "a name in Latin-1"],
)
def test_files_saved_on_windows_are_accepted(make_node, authority, change):
    certificate, key = authority.issue("windows")
    change(certificate)
    change(key)
    assert served_subject(start_with_certificate(make_node(), certificate, key), authority) == "windows"


# ---------------------------------------------------------------- bad files are reported before the node joins a
# cluster


# Each of these functions makes the files unusable in one way, and returns the parts that the error message must
# contain.
def encrypted_key(certificate, key, authority, *form):
    openssl("pkey", "-in", key, "-aes256", "-passout", f"pass:{PASSPHRASE}", *form, "-out", f"{key}.locked")
    os.replace(f"{key}.locked", key)
    return [key, "passphrase"]


def encrypted_key_in_traditional_format(certificate, key, authority):
    return encrypted_key(certificate, key, authority, "-traditional")


def chain_in_wrong_order(certificate, key, authority):
    certificate.write_text(authority.file.read_text() + certificate.read_text())
    return [certificate, "must be the first"]


def mismatched_key(certificate, key, authority):
    authority.issue("another")[1].replace(key)
    return [certificate, key, "another certificate"]


def missing_certificate(certificate, key, authority):
    certificate.write_bytes(key.read_bytes())
    return [certificate, "no certificate"]


def swapped_files(certificate, key, authority):
    text = certificate.read_bytes()
    certificate.write_bytes(key.read_bytes())
    key.write_bytes(text)
    key.chmod(0o644)  # the usual mode of a certificate file
    return [certificate, "the wrong way round"]


def missing_key(certificate, key, authority):
    key.write_bytes(certificate.read_bytes())
    return [key, "no private key"]


def world_readable_key(certificate, key, authority):
    key.chmod(0o644)
    return [key, "chmod 600"]


DEFECTS = [
    encrypted_key,
    encrypted_key_in_traditional_format,
    chain_in_wrong_order,
    mismatched_key,
    missing_certificate,
    swapped_files,
    missing_key,
    world_readable_key,
]


@pytest.mark.parametrize("harm", DEFECTS)
def test_unusable_certificate_is_refused_before_any_data_is_created(authority, tmp_path, harm):
    certificate, key = authority.issue("harmed")
    expected = harm(certificate, key, authority)
    # The join token is invalid too, which proves that the certificate is checked first.
    done = conclave(
        "serve",
        "--data-dir",
        tmp_path / "data",
        "--join",
        "127.0.0.1:1",
        *options(certificate, key),
        CONCLAVE_JOIN_TOKEN="none",
    )
    error = refusal(done)
    assert all(str(part) in error for part in expected), error
    assert "cannot be used for TLS" in error or harm is world_readable_key
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize(
    "host, is_covered",
    [("NODE.example.org", True), ("[fd00:0::1]", True), ("a.node.example.org", False), ("127.0.0.1", False)],
)
def test_check_fails_if_the_certificate_lacks_the_advertised_name(node, authority, host, is_covered):
    files = authority.issue("wildcard", hosts="DNS:*.example.org,IP:fd00::1")
    done = conclave("operator", "check", "--data-dir", node.data, "--api-advertise", f"{host}:1", *options(*files))
    assert done.returncode == ("lacks its advertised name" in done.stderr) == (not is_covered), done.stderr


@LONG
def test_missing_name_is_a_finding_that_follows_each_reload(make_node, authority):
    code = "api-certificate-name-missing"
    node = start_with_certificate(make_node(options=WATCHED), *authority.issue("public", hosts="DNS:a.example.org"))
    assert "127.0.0.1" in wait_for_finding(node, code, "node 1")["text"]
    for hosts, wait in (("IP:127.0.0.1", wait_for_no_finding), ("DNS:a.example.org", wait_for_finding)):
        authority.issue("public", hosts=hosts)
        node.process.send_signal(signal.SIGHUP)
        wait(node, code)


@LONG
def test_client_recommends_the_clusters_ca_only_if_that_is_the_issuer(node, make_node, authority, pair):
    own = start_with_certificate(make_node(), *pair)
    error = conclave("secret", "list", **own.client_environment()).stderr
    assert "its issuer is '/CN=Test'" in error and "ca.pem" not in error
    wrong_bundle = {**node.client_environment(), "AWS_CA_BUNDLE": str(authority.file)}
    assert "tls/ca.pem" in conclave("secret", "list", **wrong_bundle).stderr
