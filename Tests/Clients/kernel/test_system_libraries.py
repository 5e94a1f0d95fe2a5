"""The executable under real system libraries that differ from the usual: FIPS mode, newer OpenSSL, LMDB 1.0, and a
small address space.
"""

from __future__ import annotations

import ctypes
import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from harness.network import free_ports
from support.agent import Agent, wait_for_content
from support.certificates import Authority
from support.libraries import OpenSSL35, lmdb_1
from support.marks import LONG, long_cases
from support.metrics import metrics
from support.node import REPOSITORY, Node, executable
from support.operator import conclave, refusal
from support.programs import conda, system_program
from support.snapshots import drill
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel"), LONG]

# The commands that create or open a node's keys or state, with their required arguments.
NODE_COMMANDS = {
    "serve": "--listen 127.0.0.1:0 --peer-listen 127.0.0.1:0",
    "check": "",
    "dev": "",
    "cluster recover": "",
    "kubernetes prepare": "",
    "operator init": "--region us-east-1",
    "operator check": "",
    "operator undo": "--since 10m --prefix prod/",
    "operator snapshot save": "file",
    "operator snapshot inspect": "file",
    "operator snapshot restore": "file",
    "operator snapshot restore-secret": "name --from file",
}
FIPS_SENTENCE = "OpenSSL is in FIPS mode, which a node does not support"


@pytest.fixture(scope="module")
def openssl(tmp_path_factory) -> OpenSSL35:
    return OpenSSL35(tmp_path_factory.mktemp("openssl"))


@pytest.fixture(params=["system", "3.5"])
def fips(request, openssl, monkeypatch) -> dict:
    """The variables of FIPS mode. Commands run with the system's OpenSSL, and then with 3.5."""
    if request.param == "3.5":
        monkeypatch.setenv("CONCLAVE_BINARY", openssl.wrap(executable()))
    return openssl.fips_variables


def succeed(*arguments: object, **variables: str) -> str:
    done = conclave(*arguments, **variables)
    assert done.returncode == 0, (arguments, done.stderr)
    return done.stdout


@pytest.fixture
def assert_node_commands_refuse(tmp_path, monkeypatch):
    def check(sentence: str, **variables: str) -> None:
        monkeypatch.chdir(tmp_path)
        variables.update(HOME=str(tmp_path), CONCLAVE_DATA_DIR=str(tmp_path / "data"))
        for command, arguments in NODE_COMMANDS.items():
            assert sentence in refusal(conclave(*command.split(), *arguments.split(), **variables)), command
            assert not list(tmp_path.iterdir()), command

    return check


def test_every_command_that_takes_a_seal_key_is_a_node_command() -> None:
    def paths(command: dict, *path: str):
        if any(
            name["name"] == "seal-key-file" for one in command.get("arguments", []) for name in one.get("names", [])
        ):
            yield " ".join(path)
        for child in command.get("subcommands", []):
            yield from paths(child, *path, child["commandName"])

    found = set(paths(json.loads(succeed("--experimental-dump-help"))["command"]))
    # setup only passes the file on to `operator snapshot restore`.
    assert found - {"setup"} == set(NODE_COMMANDS) - {"dev", "kubernetes prepare"}


def test_node_commands_refuse_fips_mode(fips, assert_node_commands_refuse) -> None:
    assert_node_commands_refuse(FIPS_SENTENCE, **fips)


def test_node_commands_warn_of_a_fips_mode_that_has_x25519(tmp_path) -> None:
    # Simulates OpenSSL 3.0's FIPS provider, which has X25519.
    library = tmp_path / "fips.so"
    source = b"int EVP_default_properties_is_fips_enabled(void *context) { return 1; }"
    subprocess.run([system_program("cc", "gcc"), "-shared", "-xc", "-o", library, "-"], input=source, check=True)
    init = ["operator", "init", "--data-dir", tmp_path / "data", "--region", "us-east-1"]
    done = conclave(*init, LD_PRELOAD=str(library))
    assert done.returncode == 0 and f"Warning: {FIPS_SENTENCE}" in done.stderr, done.stderr


def test_openssl_stays_usable_until_the_process_has_ended(tmp_path) -> None:
    # A library's destructor runs after all exit handlers, as the last step of another thread may.
    library = tmp_path / "late.so"
    source = b"""#include <openssl/crypto.h>
        #include <unistd.h>
        __attribute__((destructor)) static void late(void) { if (!OPENSSL_init_crypto(0, NULL)) _exit(9); }"""
    command = [system_program("cc", "gcc"), "-shared", "-fPIC", "-xc", "-o", library, "-", "-lcrypto"]
    subprocess.run(command, input=source, check=True)
    done = conclave(
        "operator", "init", "--data-dir", tmp_path / "data", "--region", "us-east-1", LD_PRELOAD=str(library)
    )
    assert done.returncode == 0, done.stderr


def test_admin_commands_work_in_fips_mode_unless_they_handle_shares(own_node, fips, tmp_path) -> None:
    data = ["--data-dir", own_node.data]
    for command in ("cluster status", "cluster verify", "cluster token create", "operator seal list", "audit verify"):
        succeed(*command.split(), *data, **fips)
    add = ["operator", "seal", "add", "shares", "--count", "2", "--threshold", "2", "--format", "json"]
    assert FIPS_SENTENCE in refusal(conclave(*add, *data, **fips))
    seal = json.loads(succeed(*add, *data))
    shares = []
    for number, share in enumerate(seal["shares"]):
        (tmp_path / str(number)).touch(0o600)
        (tmp_path / str(number)).write_text(share)
        shares += ["--share-file", tmp_path / str(number)]
    for command in (["check"], ["remove", seal["name"]]):
        assert FIPS_SENTENCE in refusal(conclave("operator", "seal", *command, *shares, *data, **fips))
    succeed("operator", "close", *data, **fips)
    wait_for(lambda: FIPS_SENTENCE in conclave("operator", "open", *shares, *data, **fips).stderr, 30, "the refusal")


def test_clients_work_in_fips_mode(node, fips, secret, name, value, tmp_path) -> None:
    variables = {**node.client_environment(), **fips}
    assert succeed("secret", "get", name, **variables) == value
    assert name in succeed("secret", "list", **variables)
    assert node.account in succeed("whoami", **variables)
    assert succeed("run", "--env", f"A={name}", "--", "printenv", "A", **variables) == value + "\n"
    agent = Agent(tmp_path, variables, "--secret", f"{name}={tmp_path}/file")
    try:
        wait_for_content(tmp_path / "file", value)
        succeed("secret", "set", name, "--generate", **variables)
        wait_for_content(tmp_path / "file", node.client().get_secret_value(SecretId=name)["SecretString"])
    finally:
        agent.stop()


def test_a_missing_fips_provider_is_named(node, tmp_path) -> None:
    config = tmp_path / "openssl.cnf"
    config.write_text("openssl_conf = init\n[init]\nalg_section = all\n[all]\ndefault_properties = fips=yes\n")
    variables = {**node.client_environment(), "OPENSSL_CONF": str(config)}
    for command in (
        ["secret", "list"],
        ["agent", "--listen", "127.0.0.1:0", "--token-file", tmp_path / "token"],
        ["operator", "check", "--data-dir", tmp_path],
    ):
        assert "its FIPS provider does not load" in refusal(conclave(*command, **variables)), command


def test_listeners_prefer_post_quantum_key_exchange(openssl, tmp_path, monkeypatch) -> None:
    peer = f"127.0.0.1:{free_ports(1)[0]}"
    node = Node(tmp_path, binary=openssl.wrap(executable()), peer_address=peer)
    node.init("--peer-listen", peer)

    def group(address: str, *options: str) -> str:
        command = [openssl.openssl, "s_client", "-connect", address, "-alpn", "http/1.1,conclave-join/1", *options]
        output = subprocess.run(command, input="", capture_output=True, text=True, timeout=30).stdout
        return re.findall(r"(?:Negotiated TLS1.3 group|Peer Temp Key): (?:ECDH, )?(\w+)", output)[0]

    try:
        node.start()
        for address in (node.host, peer):
            for offered in ("X25519MLKEM768", "X25519:X25519MLKEM768", "X25519", "prime256v1", "secp384r1"):
                assert group(address, "-groups", offered) == offered.split(":")[-1]
        assert group(node.host, "-tls1_2", "-groups", "X25519:P-256") == "X25519"
        monkeypatch.setenv("CONCLAVE_BINARY", node.binary)
        succeed("whoami", **{**node.client_environment(), **openssl.fips_variables})
    finally:
        node.end()


@pytest.mark.parametrize("group", ["X25519MLKEM768", "X25519"])
def test_client_needs_one_hello_for_new_and_old_servers(node, openssl, group, tmp_path) -> None:
    authority = Authority(tmp_path)
    certificate, key = authority.issue()
    address = f"127.0.0.1:{free_ports(1)[0]}"
    log = tmp_path / "log"
    serve = [openssl.openssl, "s_server", "-accept", address, "-cert", certificate, "-key", key, "-groups", group]
    variables = {"AWS_ENDPOINT_URL": f"https://{address}", "AWS_CA_BUNDLE": str(authority.file)}
    with open(log, "w") as output:
        processes = [subprocess.Popen([*serve, "-msg"], stdin=subprocess.PIPE, stdout=output)]
    try:
        wait_for(lambda: "ACCEPT" in log.read_text(), 30, "the server")
        client = [openssl.wrap(executable()), "secret", "list"]
        processes.append(subprocess.Popen(client, env={**node.client_environment(), **variables}))
        wait_for(lambda: "POST /" in log.read_text(), 15, "the request")
        assert log.read_text().count("ClientHello") == 1
    finally:
        for process in processes:
            process.kill()
            process.wait()


def compiler_errors(source: Path, *folders: Path) -> str:
    command = [system_program("cc", "gcc"), "-fsyntax-only", *(f"-I{folder}" for folder in folders), source]
    return subprocess.run(command, capture_output=True, text=True, timeout=60).stderr


def test_openssl_4_deprecates_no_function_that_swift_calls(tmp_path) -> None:
    headers = conda("openssl=4.0") / "include"
    sources = [
        text for file in REPOSITORY.glob("Sources/**/*.swift") if "import COpenSSL" in (text := file.read_text())
    ]
    # A name without lower-case letters is a macro or a struct.
    functions = set(re.findall(r"\b((?:[A-Z][A-Z0-9]+|d2i|i2d|a2i)_\w*[a-z]\w*)\(", "".join(sources)))
    assert "SSL_do_handshake" in functions
    uses = "".join(f"(void){function};\n" for function in sorted(functions))
    (tmp_path / "uses.c").write_text(f'#include "shim.h"\nvoid use(void) {{\n{uses}}}\n')
    assert compiler_errors(tmp_path / "uses.c", headers, REPOSITORY / "Sources/Base/COpenSSL/include") == ""


def test_node_commands_and_the_build_refuse_lmdb_1(node, assert_node_commands_refuse) -> None:
    preload = {"LD_PRELOAD": str(lmdb_1() / "liblmdb.so")}
    # The optimized executable contains its LMDB, which no other library can replace.
    if "liblmdb" in subprocess.check_output(["ldd", executable()], text=True):
        assert_node_commands_refuse("LMDB 1.0.2 is not supported", **preload)
    succeed("whoami", **node.client_environment(), **preload)
    module = REPOSITORY / "Sources/Base/CLMDB"
    assert "LMDB 1.0 is not supported" in compiler_errors(module / "shim.c", lmdb_1(), module / "include")


def test_a_state_file_of_lmdb_1_is_named(own_node, tmp_path) -> None:
    library = ctypes.CDLL(str(lmdb_1() / "liblmdb.so"))
    environment = ctypes.c_void_p()
    assert library.mdb_env_create(ctypes.byref(environment)) == 0
    assert library.mdb_env_open(environment, os.fsencode(tmp_path), 0, 0o600) == 0
    library.mdb_env_close(environment)
    own_node.stop()
    shutil.copy(tmp_path / "data.mdb", own_node.data / "state")
    own_node.start(wait=False)
    wait_for(lambda: "it was written by LMDB 1.0" in own_node.log.read_text(), 20, "the cause in the log")


@pytest.mark.parametrize("gibibytes", [64, *long_cases(8, 512)])
def test_a_node_moves_to_a_small_address_space(own_node, gibibytes, name, value, tmp_path, monkeypatch) -> None:
    own_node.client().create_secret(Name=name, SecretString=value)
    own_node.stop()
    limited = tmp_path / "conclave"
    limited.write_text(f'#!/bin/sh\nulimit -v {gibibytes << 20}\nexec {shlex.quote(executable())} "$@"\n')
    limited.chmod(0o755)
    monkeypatch.setenv("CONCLAVE_BINARY", str(limited))
    own_node.binary = str(limited)
    snapshots = tmp_path / "snapshots"
    snapshots.mkdir()
    own_node.start(options=["--ops-listen", "127.0.0.1:0", "--snapshot-directory", str(snapshots)])
    data = ["--data-dir", own_node.data]
    succeed("operator", "compact", *data)
    succeed("operator", "snapshot", "schedule", "--every", "1d", *data)
    wait_for(lambda: drill(own_node).returncode == 0, 30, "a drill", every=0.3)
    assert metrics(own_node)["conclave_state_map_bytes"] == (gibibytes << 30) / 8
    assert own_node.client().get_secret_value(SecretId=name)["SecretString"] == value
    Node(tmp_path / "new").init()
