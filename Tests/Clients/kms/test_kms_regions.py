"""The manual's ways to keep the data of sops and the Encryption SDK readable when a region is lost."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.network import free_ports
from support.ca_bundle import printed_bundle
from support.copies import command_output
from support.keys import make_key
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, START_SECONDS
from support.programs import conda
from support.regions import AWAY, HOME, Regions
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kms", "replicas"), LONG]
PAGE = "docs/use/kms.md"
PLAINTEXT = "password: hunter2\n"


@pytest.fixture
def terminal(regions: Regions, tmp_path: Path) -> Iterator[Terminal]:
    # The recipe needs AWS_ENDPOINT_URL unset. This proxy refuses every call that would then leave the machine.
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))
        made = Terminal(
            tmp_path / "laptop",
            HTTPS_PROXY=f"http://127.0.0.1:{proxy.getsockname()[1]}",
            NO_PROXY="127.0.0.1",
            SOPS_DISABLE_VERSION_CHECK="1",
            AWS_MAX_ATTEMPTS="1",
        )
        for name in ("AWS_ENDPOINT_URL", "https_proxy", "no_proxy"):
            made.environment.pop(name, None)
        (made.programs / "sops").symlink_to(conda("go-sops=3.13.1") / "bin/sops")
        (made.directory / "ca.pem").write_text(printed_bundle(regions.home))
        (made.directory / "settings.yaml").write_text(PLAINTEXT)
        yield made


def filled(heading: str, replacements: dict[str, object]) -> list[str]:
    texts = blocks(PAGE, heading)
    for old, new in replacements.items():
        assert any(old in text for text in texts), old
        texts = [text.replace(old, str(new)) for text in texts]
    return texts


def python(program: str) -> str:
    return f"python - <<'END'\n{program}\nEND\n"


def test_data_that_is_encrypted_for_both_regions_opens_with_either(regions: Regions, terminal: Terminal) -> None:
    home, away = regions.nodes
    config, rules, commands, program = filled(
        "Encrypt for both regions",
        {
            "https://us.example.org:8443": home.endpoint,
            "https://eu.example.org:8443": away.endpoint,
            "/etc/conclave/ca.pem": terminal.directory / "ca.pem",
            f"arn:aws:kms:{HOME}:{ACCOUNT}:key/US_KEY_ID": make_key(home),
            f"arn:aws:kms:{AWAY}:{ACCOUNT}:key/EU_KEY_ID": make_key(away),
        },
    )
    key = f"aws_access_key_id = {home.access_key_id}\naws_secret_access_key = {home.secret_access_key}\n"
    (terminal.directory / ".aws").mkdir()
    (terminal.directory / ".aws/config").write_text(config)
    (terminal.directory / ".aws/credentials").write_text(f"[conclave-us]\n{key}[conclave-eu]\n{key}")
    (terminal.directory / "older.yaml").write_text(PLAINTEXT)
    terminal.run(f"sops encrypt --in-place --kms {make_key(home)} --aws-profile conclave-us older.yaml")
    (terminal.directory / ".sops.yaml").write_text(rules)
    terminal.run(commands)
    encrypt = python(f"{program}print(encrypt(b'data'))")
    message = terminal.run(encrypt)

    for lost in (away, home):
        lost.kill()
        for file in ("settings.yaml", "older.yaml"):
            assert "hunter2" not in (terminal.directory / file).read_text()
            assert terminal.run(f"sops decrypt {file}") == PLAINTEXT
        assert terminal.run(python(f"{program}print(decrypt({message}))")) == "b'data'\n"
        assert terminal.attempt(encrypt).returncode
        assert terminal.attempt("echo 'a: b' >new.yaml; sops encrypt new.yaml").returncode
        regions.start(lost)


def test_a_restored_copy_decrypts_what_the_standby_cannot(regions: Regions, terminal: Terminal, tmp_path: Path) -> None:
    home, away = regions.nodes
    key = make_key(home)
    terminal.environment |= {name: text for name, text in home.client_environment().items() if name.startswith("AWS_")}
    terminal.environment["AWS_CA_BUNDLE"] = str(terminal.directory / "ca.pem")
    terminal.run(f"sops encrypt --in-place --kms {key} settings.yaml")

    def sdk(operation: str, source: str) -> str:
        return python(
            f"import aws_encryption_sdk as sdk\nkeys = sdk.StrictAwsKmsMasterKeyProvider(key_ids=[{key!r}])\n"
            f"print(sdk.EncryptionSDKClient().{operation}(source={source}, key_provider=keys)[0])"
        )

    decrypt = sdk("decrypt", terminal.run(sdk("encrypt", "b'data'")))
    command_output(home, "operator", "snapshot", "save", tmp_path / "snapshot")
    home.kill()
    regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    terminal.run(f"export AWS_ENDPOINT_URL={away.endpoint}")
    assert terminal.attempt("sops decrypt settings.yaml").returncode and terminal.attempt(decrypt).returncode

    port, peer_port = free_ports(2)
    start, use = filled(
        "Decrypt from a restored copy",
        {
            ":9443": f":{port}",
            ":9444": f":{peer_port}",
            "/mnt/conclave/ --at latest": tmp_path / "snapshot",
            "/etc/conclave/seal.key": home.data / "seal.key",
        },
    )
    terminal.run(f"{start.rstrip()} >copy.log 2>&1 &\ncopy_pid=$!")
    try:
        wait_for(lambda: terminal.attempt(use).stdout == PLAINTEXT, START_SECONDS, "the copy to decrypt", every=0.5)
        assert terminal.run(decrypt) == "b'data'\n"
        away.client().create_secret(Name="after", SecretString="value")
    finally:
        terminal.run("kill -9 $copy_pid")
