"""The static client as ./Deploy/build ships it, in root directories that have no libraries and no /proc."""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import socketserver
import struct
import subprocess
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from image_files import run_in_image, unpack_image
from machine import run
from support.app_tokens import create_token
from support.node import Node, executable, new_value
from support.running import running_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the root directory")

CLIENT = "/usr/bin/conclave-client"
VALUE = new_value()
# Guards against growth. The goal is 25 MB.
SIZE_MAX = 29_000_000
# resolv.conf cannot name a port, so the name server gets a loopback address of its own.
NAME_SERVER = "127.53.{}.{}".format(*divmod(os.getpid() % 65536, 256))
NAME_IN_HOSTS = "hosts.conclave.test"
NAME_IN_DNS = "dns.conclave.test"


class NameServer(socketserver.BaseRequestHandler):
    """Answers a query for the IPv4 address of NAME_IN_DNS with 127.0.0.1, and any other with no record (RFC 1035)."""

    def handle(self) -> None:
        query, server = self.request
        question = query[12 : query.index(0, 12) + 5]
        name = b"".join(bytes([len(label)]) + label for label in NAME_IN_DNS.encode().split(b"."))
        is_known = question == name + b"\0" + struct.pack("!HH", 1, 1)
        record = struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton("127.0.0.1")
        header = query[:2] + struct.pack("!5H", 0x8180, 1, is_known, 0, 0)
        server.sendto(header + question + record * is_known, self.client_address)


@pytest.fixture(scope="module")
def name_server() -> Iterator[str]:
    with socketserver.UDPServer((NAME_SERVER, 53), NameServer) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield NAME_SERVER
        server.shutdown()


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with running_node(
        tmp_path_factory.mktemp("node"), options=["--tls-names", f"{NAME_IN_HOSTS},{NAME_IN_DNS}"]
    ) as node:
        node.client().create_secret(Name="db", SecretString=VALUE)
        yield node


@pytest.fixture(scope="module")
def unpacked(files: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The contents of the client's tarball."""
    archives = list(files.glob("conclave-client-*.tar.gz"))
    assert archives, f"there is no conclave-client beside {executable()}; ./Tests/run --deploy builds it"
    folder = tmp_path_factory.mktemp("client")
    run("tar", "--extract", "--strip-components=1", "--file", *archives, "--directory", folder)
    return folder


class Root:
    """A root directory with the client and the settings for name resolution."""

    def __init__(self, path: Path, node: Node) -> None:
        self.path = path
        self.node = node

    def write(self, name: str, text: str) -> None:
        file = self.path / name.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o600)

    def trust_node(self, name: str = "/etc/ssl/certs/ca-certificates.crt") -> None:
        self.write(name, Path(self.node.ca_file).read_text())

    def run(
        self, *arguments: str, host: str = NAME_IN_HOSTS, check: bool = True, typed: str = "", **changes: str | None
    ) -> subprocess.CompletedProcess:
        """Runs the client. A variable that `changes` sets to None is removed."""
        variables = {
            "AWS_ENDPOINT_URL": f"https://{host}:{self.node.port}",
            "AWS_DEFAULT_REGION": self.node.region,
            "AWS_ACCESS_KEY_ID": self.node.access_key_id,
            "AWS_SECRET_ACCESS_KEY": self.node.secret_access_key,
            **changes,
        }
        environment = {name: value for name, value in variables.items() if value is not None}
        command = ("/usr/bin/unshare", f"--root={self.path}", CLIENT, *arguments)
        return run(*command, env=environment, check=check, typed=typed, timeout=60)

    def get(self, **options: str | None) -> str:
        return self.run("secret", "get", "db", **options).stdout.strip()


@pytest.fixture
def root(unpacked: Path, node: Node, name_server: str, tmp_path: Path) -> Root:
    root = Root(tmp_path / "root", node)
    shutil.copytree(unpacked / "bin", root.path / "usr/bin")
    root.write("/etc/hosts", f"127.0.0.1 {NAME_IN_HOSTS} other.conclave.test\n")
    root.write("/etc/resolv.conf", f"nameserver {name_server}\n")
    return root


@pytest.mark.parametrize("host", [NAME_IN_HOSTS, NAME_IN_DNS])
def test_reads_a_secret_over_tls_by_host_name(root: Root, host: str) -> None:
    root.trust_node()
    assert root.get(host=host) == VALUE


def test_never_crashes_for_lack_of_proc(root: Root) -> None:
    """libdispatch's thread monitor, which reads /proc, is active in about one run of fifty."""
    root.trust_node()
    assert {root.get() for _ in range(200)} == {VALUE}


@pytest.mark.parametrize(
    "bundle",
    [
        "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/etc/ssl/ca-bundle.pem",
        "/etc/ssl/cert.pem",
    ],
)
def test_finds_the_ca_bundle_of_each_distribution(root: Root, bundle: str) -> None:
    root.trust_node(bundle)
    assert root.get() == VALUE


def test_refuses_a_server_that_it_cannot_verify(root: Root) -> None:
    def is_refused(**options: str) -> bool:
        done = root.run("secret", "get", "db", check=False, **options)
        return done.returncode == 1 and "certificate" in done.stdout

    assert is_refused()
    root.trust_node("/company.pem")
    assert root.get(SSL_CERT_FILE="/company.pem") == root.get(AWS_CA_BUNDLE="/company.pem") == VALUE
    root.trust_node()
    assert is_refused(host="other.conclave.test")
    root.write("/public.pem", Path("/etc/ssl/certs/ca-certificates.crt").read_text())
    assert is_refused(SSL_CERT_FILE="/public.pem")


def test_ignores_settings_that_would_load_shared_libraries(root: Root) -> None:
    root.trust_node()
    root.write("/etc/nsswitch.conf", "hosts: resolve myhostname\npasswd: sss systemd\ngroup: sss systemd\n")
    root.write(
        "/usr/lib/ssl/openssl.cnf",
        "openssl_conf = init\nconfig_diagnostics = 1\n[init]\nproviders = providers\nalg_section = algorithms\n"
        "[providers]\nfips = fips\n[fips]\nactivate = 1\n[algorithms]\ndefault_properties = fips=yes\n",
    )
    assert root.get() == root.get(host=NAME_IN_DNS) == VALUE

    root.write("/etc/passwd", "app:x:1234:1234::/home/app:/sbin/nologin\n")
    root.write("/etc/group", "web:x:2345:\n")
    root.write("/run/agent.yaml", "listen: none\nsecrets:\n  - {name: db, path: /run/db, owner: 'app:web'}\n")
    root.run("agent", "--once", "--config", "/run/agent.yaml")
    file = root.path / "run/db"
    assert (file.read_text(), file.stat().st_uid, file.stat().st_gid) == (VALUE, 1234, 2345)


def test_finds_credentials_in_the_home_directory(root: Root, node: Node) -> None:
    root.trust_node()
    root.write(
        "/home/app/.aws/credentials",
        f"[default]\naws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n",
    )
    assert root.get(HOME="/home/app", AWS_ACCESS_KEY_ID=None, AWS_SECRET_ACCESS_KEY=None) == VALUE


def test_imports_renders_and_runs(root: Root) -> None:
    root.trust_node()
    root.write("/app.env", "TOKEN=imported\n")
    root.run("import", "env", "/app.env", "--prefix", "app/")
    root.write("/template", "token={{secret:app/TOKEN}}")
    assert root.run("render", "/template").stdout == "token=imported"
    for options in ([], ["--restart"]):
        program = (CLIENT, "secret", "get", "db")
        assert VALUE in root.run("run", "--env", "A=db", "--keep-credentials", *options, "--", *program).stdout


def test_needs_only_an_application_token(root: Root, node: Node) -> None:
    token = create_token(node, "--read", "db")
    shutil.rmtree(root.path / "etc")
    unset = dict.fromkeys(("AWS_ENDPOINT_URL", "AWS_DEFAULT_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
    assert root.get(**unset, CONCLAVE_APP_TOKEN=token) == VALUE
    nested = root.run(
        "run", "--env", "A=db", "--", CLIENT, "secret", "get", "db", check=False, **unset, CONCLAVE_APP_TOKEN=token
    )
    assert "no cluster to ask" in nested.stdout


def test_starts_a_tool_on_its_connection(root: Root) -> None:
    root.trust_node("/ca.pem")
    assert root.run("with", "--ca-bundle", "/ca.pem", CLIENT, "secret", "get", "db").stdout.strip() == VALUE


def test_help_errors_and_completion_use_the_installed_name(unpacked: Path, tmp_path: Path) -> None:
    (tmp_path / "conclave").symlink_to(unpacked / "bin/conclave-client")
    for program in (unpacked / "bin/conclave-client", tmp_path / "conclave"):
        name = program.name
        assert f"EXAMPLE:\n  {name} secret get" in run(program, "secret", "get", "--help").stdout
        assert f"Did you mean '{name} render'?" in run(program, "rendr", check=False).stdout
        script = (
            f'eval "$({program} completion bash)"; COMP_LINE="{name} ren"; COMP_POINT=${{#COMP_LINE}}; '
            f"COMP_WORDS=($COMP_LINE); COMP_CWORD=1; set -- $(complete -p {name}); "
            f'"${{@: -2:1}}" {name} ren {name} 2>/dev/null; echo "${{COMPREPLY[@]}}"'
        )
        assert run("bash", "-c", script).stdout == "render\n"


def test_is_small_and_static_and_has_no_server(unpacked: Path) -> None:
    client = unpacked / "bin/conclave-client"
    assert client.stat().st_size <= SIZE_MAX
    headers = run("readelf", "--file-header", "--program-headers", "--dynamic", "--wide", client).stdout
    assert "INTERP" not in headers and "NEEDED" not in headers
    assert re.search(r"Type: +DYN", headers), "the client must load at a random address"
    assert re.search(r"GNU_STACK.* RW ", headers) and "GNU_RELRO" in headers
    symbols = run("nm", "--defined-only", Path(executable()).with_name("conclave-client")).stdout
    # The descriptor of a type ends in Mn, and starts with its module's name.
    modules = {name[: int(length)] for length, name in re.findall(r" \$s(\d+)(\w+)Mn$", symbols, flags=re.M)}
    assert "Launcher" in modules
    assert not modules & {"Operator", "State", "LMDB", "Raft", "Foundation", "FoundationInternationalization"}
    assert not re.search(r" (mdb_env_open|uloc_\w+)$", symbols, flags=re.M)


def test_image_has_the_same_client(files: Path, unpacked: Path, tmp_path: Path) -> None:
    root = tmp_path / "root"
    config = unpack_image(files, "conclave-client", tmp_path, root)
    assert (root / CLIENT.lstrip("/")).read_bytes() == (unpacked / "bin/conclave-client").read_bytes()
    assert run_in_image(root, config, "--version") == run(executable(), "--version").stdout
    assert "BEGIN CERTIFICATE" in (root / "etc/ssl/certs/ca-certificates.crt").read_text()


def test_ships_the_licences_of_its_libraries(files: Path) -> None:
    (materials,) = files.glob("conclave-client-*.cdx.json")
    assert {"glibc", "openssl"} <= {part["name"] for part in json.loads(materials.read_text())["components"]}
    with tarfile.open(*files.glob("conclave-client-*.tar.gz")) as content:
        (name,) = [name for name in content.getnames() if name.endswith("/copyright")]
        licences = content.extractfile(name).read().decode()
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in licences and "The OpenSSL Project" in licences
