"""`conclave import vault` against a mock. test_import_real_vault.py tests against a real Vault."""

from __future__ import annotations

import json
import re
import ssl
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from support.company import create_certificate, key_path
from support.marks import LONG
from support.node import MARKER, Node, new_name
from support.operator import conclave
from support.stages import versions
from support.vault import DENIED, TOKEN, Import, Vault, running_vault

pytestmark = pytest.mark.about("import")

VALUE = {"password": MARKER, "port": 5432}
TEXT = f'{{"password":"{MARKER}","port":5432}}'
Importer = Callable[..., Import]


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return create_certificate(tmp_path_factory.mktemp("company"), "root")


@pytest.fixture(scope="module")
def certificate(root: Path) -> Path:
    return create_certificate(root.parent, "vault", root, hosts=["127.0.0.1"])


@pytest.fixture
def vault(certificate: Path) -> Iterator[Vault]:
    with running_vault(certificate) as server:
        server.secrets = {"app": [VALUE], "app/db": [VALUE], "app/web/key": [VALUE], "top": [VALUE]}
        yield server


@pytest.fixture
def prefix() -> str:
    return new_name() + "/"


@pytest.fixture
def importer(node: Node, prefix: str, vault: Vault, root: Path) -> Importer:
    return partial(Import, node, prefix, VAULT_ADDR=vault.url, VAULT_CACERT=root)


def uniform_outcome(result: str, vault: Vault) -> tuple[int, dict[str, str]]:
    return 0, dict.fromkeys(vault.secrets, result)


def test_values_and_tags_are_imported_and_failures_are_reported_by_name(
    importer: Importer, vault: Vault, sm, prefix: str
) -> None:
    vault.secrets |= {"a b": [VALUE], "closed/x": [VALUE]}
    vault.intercept = lambda path: DENIED if "/closed/" in path else None
    run = importer("--mount", "/kv/")
    assert run.status == 1 and [name for name, result in run.secrets.items() if result == "created"] == [
        "app",
        "app/db",
        "app/web/key",
        "top",
    ]
    assert "permission denied" in run.secrets["kv/closed/"] and "cannot be the name" in run.secrets["a b"]
    assert sm.get_secret_value(SecretId=prefix + "app/web/key")["SecretString"] == TEXT
    assert sm.describe_secret(SecretId=prefix + "top")["Tags"] == [{"Key": "owner", "Value": "ops"}]
    assert "permission denied" in importer(VAULT_TOKEN="wrong").secrets["kv/"]
    assert "without TLS" in importer(VAULT_ADDR=vault.url.replace("https", "http")).stderr


def test_import_from_a_kv_version_1_engine(importer: Importer, vault: Vault, sm, prefix: str) -> None:
    vault.secrets["data/x"] = [{"data": VALUE, "metadata": {"version": 7}}]
    assert importer("--mount", "old", "--history").outcome == uniform_outcome("created", vault)
    assert sm.get_secret_value(SecretId=prefix + "top")["SecretString"] == TEXT
    assert json.loads(sm.get_secret_value(SecretId=prefix + "data/x")["SecretString"]) == vault.secrets["data/x"][0]


def test_only_a_kv_engine_is_read(importer: Importer, vault: Vault) -> None:
    assert "an engine of type database" in importer("--mount", "db").stderr and vault.requests == [
        "/v1/sys/internal/ui/mounts/db"
    ]
    assert "give --mount kv --folder app" in importer("--mount", "kv/app").stderr
    # Simulate a gateway that passes only the engine's paths.
    vault.intercept = lambda path: (404, b"no such route") if "/sys/" in path else None
    assert importer().outcome == uniform_outcome("created", vault)


def test_deleted_keys_are_skipped(importer: Importer, vault: Vault) -> None:
    whole = uniform_outcome("created", vault)
    vault.secrets |= {"deleted": [VALUE, None], "only-metadata": []}
    run = importer()
    assert run.outcome == whole and "Skipped 2 of 6 keys" in run.stderr
    vault.intercept = lambda path: (404, b"<h1>Not Found</h1>") if path.endswith("/top") else None
    assert importer().secrets["top"] == "refused cannot be read there: status 404"


def test_folder_option_accepts_a_folder_a_secret_or_both(importer: Importer, vault: Vault) -> None:
    assert importer("--folder", "top").outcome == (0, {"top": "created"})
    assert importer("--folder", "app").outcome == (0, {"app": "created", "app/db": "created", "app/web/key": "created"})
    assert "has nothing in it" in importer("--folder", "none").secrets["kv/none/"]
    vault.intercept = lambda path: DENIED if path.endswith("/data/top") else None
    assert "permission denied" in importer("--folder", "top").secrets["top"]
    vault.intercept = lambda path: DENIED if path.endswith("/data/app") else None
    assert importer("--folder", "app").outcome == (0, {"app/db": "equal", "app/web/key": "equal"})
    vault.intercept = lambda path: DENIED if "list=true" in path else None
    run = importer("--folder", "app")
    assert (run.status, run.secrets["app"]) == (1, "equal") and "cannot be listed" in run.secrets["kv/app/"]


def test_newest_older_version_becomes_awsprevious(importer: Importer, vault: Vault, sm, prefix: str) -> None:
    vault.secrets = {"db": [{"n": 1}, {"n": 2}, None, {"n": 4}]}
    assert [importer("--history").secrets["db"] for _ in range(2)] == ["created", "equal"]
    found = versions(sm, prefix + "db", IncludeDeprecated=True)
    assert {id[-1]: version.get("VersionStages") for id, version in found.items()} == {
        "1": None,
        "2": ["AWSPREVIOUS"],
        "4": ["AWSCURRENT"],
    }
    assert sm.get_secret_value(SecretId=prefix + "db", VersionStage="AWSPREVIOUS")["SecretString"] == '{"n":2}'
    vault.secrets["db"].append({"n": 5})
    assert [importer("--history", "--overwrite").secrets["db"] for _ in range(2)] == ["overwritten", "equal"]
    assert sm.get_secret_value(SecretId=prefix + "db", VersionStage="AWSPREVIOUS")["SecretString"] == '{"n":4}'
    # Vault's previous version is now 6, but the cluster keeps its own previous version.
    vault.secrets["db"] += [{"n": 6}, {"n": 7}]
    assert [importer("--history", "--overwrite").secrets["db"] for _ in range(2)] == ["overwritten", "equal"]
    assert sm.get_secret_value(SecretId=prefix + "db", VersionStage="AWSPREVIOUS")["SecretString"] == '{"n":5}'


def test_a_dry_run_refuses_a_reserved_tag(importer: Importer, vault: Vault) -> None:
    vault.tags = {"AWS:owner": "ops"}
    for options in (["--dry-run"], []):
        run = importer(*options)
        assert run.status == 1 and run.secrets["top"].startswith("refused has the tag 'AWS:owner'")


def test_vault_address_may_include_a_path(importer: Importer, vault: Vault) -> None:
    vault.base = "/tools/vault"
    assert importer(VAULT_ADDR=f"{vault.url}/tools/vault/").outcome == uniform_outcome("created", vault)
    vault.intercept = lambda _: (200, b"<html>Sign in</html>")
    assert "is the address that of Vault's API?" in importer().secrets["kv/"]


def test_redirects_are_followed_only_to_https_and_the_same_secret(
    importer: Importer, vault: Vault, certificate: Path, tmp_path: Path
) -> None:
    vault.secrets["a@b"] = [VALUE]
    with (
        running_vault(certificate) as standby,
        running_vault(create_certificate(tmp_path, "stranger", hosts=["127.0.0.1"])) as stranger,
    ):

        def through(location: Callable[[str], str]) -> Import:
            standby.requests.clear()
            standby.intercept = lambda path: (307, b"", {"Location": location(path.replace("%40", "@"))})
            return importer(VAULT_ADDR=standby.url)

        assert through(lambda path: vault.url + path).outcome == uniform_outcome("created", vault)
        run = through(lambda path: vault.url + path.replace("/data/top", "/data/app"))
        assert run.secrets["top"].endswith("redirected to another path") and run.secrets["app"] == "equal"
        assert "only to https://" in through(lambda path: vault.url.replace("https", "http") + path).stderr
        assert "more than 5 times" in through(lambda path: path).stderr and len(standby.requests) == 6
        assert "is not trusted" in through(lambda path: stranger.url + path).stderr and not stranger.requests


def test_path_that_vault_normalizes_is_not_mistaken_for_another(importer: Importer, vault: Vault) -> None:
    vault.secrets = {"app//db": [VALUE], "app/db": [{"other": 1}], "app/../top": [VALUE]}
    vault.intercept = lambda path: (
        (301, b"", {"Location": clean}) if (clean := re.sub(r"/(app/\.\.)?/", "/", path)) != path else None
    )
    run = importer()
    assert (
        run.status == 1 and run.secrets.pop("app/db") == "created" and run.secrets.keys() == {"kv/app//", "kv/app/../"}
    )
    assert all(result.endswith("redirected to another path") for result in run.secrets.values())


@LONG
def test_import_waits_out_a_rate_limit_and_reports_progress(importer: Importer, vault: Vault) -> None:
    times: list[float] = []

    def limit(path: str) -> tuple | None:
        if not path.endswith("/data/app/db"):
            return None
        times.append(time.monotonic())
        # Send more 429s than the retry limit for broken connections, with and without Retry-After.
        return [(429, {}), *[(429, {}, {"Retry-After": seconds}) for seconds in "20111"], None][len(times) - 1]

    vault.intercept = limit
    run = importer()
    assert run.outcome == uniform_outcome("created", vault) and times[2] - times[1] >= 2
    assert (
        "limits the rate of requests; waiting 2 s" in run.stderr and "Read 2 of the 3 keys found so far" in run.stderr
    )


def test_second_run_imports_missing_secrets_first(importer: Importer, vault: Vault) -> None:
    def with_quota() -> Import:
        vault.requests.clear()
        vault.intercept = lambda _: (
            (429, {}, {"Retry-After": "86400"}) if sum("/data/" in path for path in vault.requests) > 2 else None
        )
        return importer()

    first = with_quota()
    assert first.outcome == (1, {"app": "created", "app/db": "created"}) and "lasts more than an hour" in first.stderr
    assert with_quota().outcome == (1, {"app/web/key": "created", "top": "created"})
    vault.intercept = lambda _: None
    vault.secrets["app"].append({"changed": True})
    assert [result.split()[0] for result in importer().secrets.values()] == ["different", "equal", "equal", "equal"]


def test_oversized_or_deeply_nested_secret_does_not_block_others(
    importer: Importer, vault: Vault, sm, prefix: str
) -> None:
    def nested(depth: int) -> str:
        return '{"a":' * depth + "1" * 40 + "}" * depth

    vault.secrets = {
        "deep": [json.loads(nested(60))],
        "deeper": [json.loads(nested(200))],
        "huge": [{"a": "x" * (17 << 20)}],
        "large": [{"a": "x" * (2 << 20)}],
        "small": [VALUE],
    }
    run = importer()
    assert (run.status, run.secrets["deep"], run.secrets["small"]) == (1, "created", "created")
    assert (
        "nested more than 100" in run.secrets["deeper"]
        and "larger than 16 MiB" in run.secrets["huge"]
        and "too long" in run.secrets["large"]
    )
    assert sm.get_secret_value(SecretId=prefix + "deep")["SecretString"] == nested(60)


def test_listing_larger_than_one_mebibyte_is_accepted(importer: Importer, vault: Vault) -> None:
    listing = json.dumps({"data": {"keys": ["top"]}}).encode() + b" " * (2 << 20)
    vault.intercept = lambda path: (200, listing) if "list=true" in path else None
    assert importer().outcome == (0, {"top": "created"})


def test_any_certificate_in_a_long_chain_can_be_the_trust_anchor(
    importer: Importer, root: Path, tmp_path: Path
) -> None:
    chain = [root]
    for number in range(5):
        chain.append(create_certificate(tmp_path, f"issuing-{number}", chain[-1]))
    leaf = create_certificate(tmp_path, "leaf", chain[-1], hosts=["127.0.0.1"])
    pinned = tmp_path / "pinned.pem"
    pinned.write_text(leaf.read_text())
    leaf.write_text("".join(file.read_text() for file in [leaf, *chain[:0:-1]]))
    with running_vault(leaf) as server:
        server.secrets = {"top": [VALUE]}
        for anchor in (root, chain[2], chain[-1], pinned):
            assert importer("--dry-run", VAULT_ADDR=server.url, VAULT_CACERT=anchor).outcome == (
                0,
                {"top": "created"},
            ), anchor.name
        # A certificate that merely shares an issuer with one in the chain is not a trust anchor.
        for other in (
            create_certificate(tmp_path, "sibling", root),
            create_certificate(tmp_path, "neighbour", chain[-1], hosts=["127.0.0.1"]),
        ):
            said = importer(VAULT_ADDR=server.url, VAULT_CACERT=other).stderr
            assert "is not trusted" in said and "VAULT_CACERT" in said and "tls/ca.pem" not in said
            assert "VAULT_SKIP_VERIFY" not in said
        said = importer(VAULT_ADDR=server.url, VAULT_CACERT=other, VAULT_SKIP_VERIFY="true").stderr
        assert "is not trusted" in said and "ignores VAULT_SKIP_VERIFY" in said
    with running_vault(create_certificate(tmp_path, "misnamed", root, hosts=["vault.test"])) as server:
        assert "a name that is in its certificate" in importer(VAULT_ADDR=server.url).stderr


def test_p521_server_key_works_with_tls_12(importer: Importer, root: Path, tmp_path: Path) -> None:
    with running_vault(create_certificate(tmp_path, "leaf", root, hosts=["127.0.0.1"], curve="P-521")) as server:
        server.secrets = {"top": [VALUE]}
        server.context.maximum_version = ssl.TLSVersion.TLSv1_2
        assert importer(VAULT_ADDR=server.url).outcome == (0, {"top": "created"})


def test_ca_certificates_are_loaded_from_a_directory(
    importer: Importer, vault: Vault, root: Path, tmp_path: Path
) -> None:
    (tmp_path / "README").write_text("no certificate")
    (tmp_path / "dangling.0").symlink_to("gone")
    assert "has no readable file with a PEM certificate" in importer(VAULT_CACERT="", VAULT_CAPATH=tmp_path).stderr
    create_certificate(tmp_path, "other")
    (tmp_path / "more").mkdir()
    (tmp_path / "more" / "company").symlink_to(root)
    assert importer(VAULT_CACERT="", VAULT_CAPATH=tmp_path).outcome == uniform_outcome("created", vault)
    (tmp_path / "link").symlink_to("more")
    assert importer("--from-ca-bundle", tmp_path / "link").outcome == uniform_outcome("equal", vault)


def test_client_certificate_is_validated_and_presented(
    importer: Importer, vault: Vault, root: Path, certificate: Path, tmp_path: Path
) -> None:
    vault.context.load_verify_locations(root)
    vault.context.verify_mode = ssl.CERT_REQUIRED
    client = create_certificate(tmp_path, "client", root, hosts=["client.test"], usage="clientAuth")
    assert "needs both" in importer(VAULT_CLIENT_CERT=client).stderr
    assert (
        "belongs to another certificate"
        in importer(VAULT_CLIENT_CERT=client, VAULT_CLIENT_KEY=key_path(certificate)).stderr
    )
    assert importer(VAULT_CLIENT_CERT=client, VAULT_CLIENT_KEY=key_path(client)).outcome == uniform_outcome(
        "created", vault
    )


def test_a_prefix_without_its_slash_is_refused(node: Node, vault: Vault, root: Path) -> None:
    variables = {**node.client_environment(), "VAULT_ADDR": vault.url, "VAULT_CACERT": root, "VAULT_TOKEN": TOKEN}
    done = conclave("import", "vault", "--mount", "kv", "--prefix", "prod", **variables)
    assert done.returncode == 1 and "for a folder, give --prefix prod/." in done.stderr and not done.stdout
