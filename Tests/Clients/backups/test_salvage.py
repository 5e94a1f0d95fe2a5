"""`snapshot restore --salvage` recovers the readable data from the only copy, and never grants access that a lost row
denied.
"""

from __future__ import annotations

import json
import random
import shutil

import pytest

from harness.state_file import PAGE_BYTES, StateFile
from support.contents import all_secrets, without_deleted_secrets
from support.damage import OTHERS, VALUE, AccessFixture, create_access_fixture, hide_resource_policy
from support.grants import OnRequest, node_with_sign_in
from support.keys import make_key, outcome
from support.marks import IS_LONG, LONG
from support.node import Node
from support.operator import conclave, refusal
from support.release import FIXTURES, unpack
from support.samples.single_node import rotate
from support.sign_in import ScriptedProvider

pytestmark = pytest.mark.about("backups")


@pytest.fixture(scope="module")
def original_node(tmp_path_factory):
    """A stopped node with test data, and a snapshot in its directory."""
    node = Node(tmp_path_factory.mktemp("original"))
    node.init()
    try:
        guarded = create_access_fixture(node.start())
        node.client().create_secret(Name="under-a-key", SecretString="keyed", KmsKeyId=make_key(node))
        rotate(node)
        assert (
            conclave("operator", "snapshot", "save", node.directory / "snapshot", "--data-dir", node.data).returncode
            == 0
        )
    finally:
        node.end()
    return node, guarded


@pytest.fixture
def copy(original_node, tmp_path):
    node = Node(tmp_path / "copy")
    node.secret_access_key = original_node[0].secret_access_key
    shutil.copytree(original_node[0].data, node.data)
    yield node
    node.end()


@pytest.fixture
def salvage(tmp_path):
    """Returns a function that salvages a source. It returns the new node, not yet started, and the loss messages by
    subject.
    """
    made = []

    def run(source, of):
        node = Node(tmp_path / f"new-{len(made)}", options=["--seal-key-file", str(of.data / "seal.key")])
        made.append(node)
        node.secret_access_key = of.secret_access_key
        done = conclave(
            "operator",
            "snapshot",
            "restore",
            "--salvage",
            source,
            "--data-dir",
            node.data,
            *node.options,
            "--format",
            "json",
        )
        assert done.returncode == 0, done.stderr
        return node, {loss["subject"]: loss["text"] for loss in json.loads(done.stdout)["lost"]}

    yield run
    for node in made:
        node.end()


def losses_about(losses, part):
    return [text for subject, text in losses.items() if part in subject]


@LONG
def test_salvage_corrects_a_flipped_bit_and_replays_the_log(original_node, copy, salvage):
    copy.start()
    assert "stop it first" in refusal(
        conclave("operator", "snapshot", "restore", "--salvage", copy.data, "--data-dir", copy.directory / "new")
    )
    copy.client().create_secret(Name="latest", SecretString="only in the log")
    copy.kill()
    shutil.copy(original_node[0].data / "state" / "data.mdb", copy.data / "state" / "data.mdb")
    hide_resource_policy(copy)
    assert "add --salvage" in refusal(
        conclave("operator", "snapshot", "restore", copy.data, "--data-dir", copy.directory / "new")
    )
    node, losses = salvage(copy.data, copy)
    guarded = original_node[1]
    assert losses == {}
    guarded.check(node.start())
    assert [guarded.answer(node, guarded.root, name) for name in ("latest", "under-a-key", "rotated")] == [
        "only in the log",
        "keyed",
        "after",
    ]
    assert conclave("cluster", "verify", "--data-dir", node.data).returncode == 0


@LONG
def test_lost_access_request_is_reported(tmp_path, salvage):
    with ScriptedProvider(tmp_path) as provider, node_with_sign_in(tmp_path / "damaged", provider) as node:
        OnRequest(node, provider).approved()
        assert node.stop() == 0
        file = StateFile(node.data)
        file.corrupt_value(file.row("accessRequests", b""))
        assert "is lost" in salvage(node.data, node)[1]["access requests"]


def test_secrets_and_users_that_lost_a_policy_group_or_boundary_are_locked(original_node, copy, salvage):
    guarded = original_node[1]
    file = StateFile(copy.data)
    for table, part in [
        ("policies", b""),
        ("identities", b"outsiders"),
        ("identities", b"no-values"),
        ("identities", b"only-lists"),
        ("secrets", b"other/07"),
        ("values", (12).to_bytes(8, "big")),
        ("parameterVersions", b""),
        ("keyMaterial", b""),
    ]:
        file.corrupt_value(file.row(table, part))
    node, losses = salvage(copy.data, copy)
    node.start()
    assert "only the account's root" in losses_about(losses, "secret:guarded")[0]
    assert [guarded.answer(node, signer) for signer in (guarded.root, guarded.reader)] == [
        VALUE,
        "AccessDeniedException",
    ]
    for user in ("by-group", "by-managed", "by-boundary"):
        assert "is disabled" in losses_about(losses, f"user/{user}")[0]
        assert guarded.answer(node, guarded.denied[user], "other/00") == "AccessDeniedException"
    assert guarded.answer(node, guarded.reader, "other/00") == "value 0"
    assert (
        losses_about(losses, "other/07") == ["is lost"]
        and losses_about(losses, "group outsiders") == ["is lost"]
        and losses_about(losses, ":key/")
    )
    assert any("(AWSCURRENT) is lost" in text for text in losses_about(losses, "secret:other/"))
    assert "(AWSCURRENT) is lost" in losses_about(losses, "secret:under-a-key")[0]
    assert node.client().put_secret_value(SecretId="under-a-key", SecretString="again")
    assert len(node.client().list_secrets(MaxResults=100)["SecretList"]) == OTHERS + 2
    ssm = node.client(service="ssm")
    assert losses_about(losses, "/app/setting") == ["version 1 is lost"]
    assert [
        version["Value"]
        for version in ssm.get_parameter_history(Name="/app/setting", WithDecryption=True)["Parameters"]
    ] == ["two", "three"]
    assert outcome(ssm.get_parameter, Name="/app/setting:1") != "ok"
    # Root can restore the permissions, and no leftover damage blocks a key rotation.
    node.client().delete_resource_policy(SecretId="guarded")
    assert guarded.answer(node, guarded.reader) == VALUE
    assert conclave("operator", "rotate-keys", "--data-dir", node.data).returncode == 0


def test_corrupt_snapshot_is_salvaged(original_node, salvage, tmp_path):
    node, guarded = original_node
    content = bytearray((node.directory / "snapshot").read_bytes())
    offset = content.index(b"conclave-snapshot\n") + 3_000
    content[offset : offset + 4] = bytes(byte ^ 0xFF for byte in content[offset : offset + 4])
    (tmp_path / "altered").write_bytes(content)
    done = conclave(
        "operator",
        "snapshot",
        "restore",
        tmp_path / "altered",
        "--data-dir",
        tmp_path / "x",
        "--seal-key-file",
        node.data / "seal.key",
    )
    assert "altered" in refusal(done)
    new, losses = salvage(tmp_path / "altered", node)
    assert len(losses) == 1 and losses_about(losses, "other/") == ["is lost"], losses
    assert [guarded.answer(new.start(), guarded.denied["by-resource"]), guarded.answer(new, guarded.reader)] == [
        "AccessDeniedException",
        VALUE,
    ]


@LONG
def test_damage_in_a_snapshot_of_0_9_0_is_reported_and_salvaged(stored_case, salvage):
    case = stored_case("without-checksums")
    (old,) = case.nodes
    guarded = AccessFixture.from_keys(old, case.recorded["keys"])
    snapshot = old.directory / "damaged-snapshot"
    done = conclave(
        "operator",
        "snapshot",
        "restore",
        snapshot,
        "--data-dir",
        old.directory / "x",
        "--seal-key-file",
        old.data / "seal.key",
    )
    assert 'of the table "policies" does not decrypt' in refusal(done) and "--salvage" in done.stderr
    node, losses = salvage(snapshot, old)
    assert losses_about(losses, "secret:guarded")
    node.start()
    assert [guarded.answer(node, signer) for signer in (guarded.root, guarded.denied["by-resource"])] == [
        VALUE,
        "AccessDeniedException",
    ]


@LONG
def test_a_damaged_table_name_in_a_file_without_checksums_locks_the_secrets(stored_case, salvage):
    case = stored_case("without-checksums")
    (old,) = case.nodes
    guarded = AccessFixture.from_keys(old, case.recorded["keys"])
    file = StateFile(old.data)
    file.flip(file.content.index(b"policies", file.pages[""][0] * PAGE_BYTES) + 7)
    node, losses = salvage(old.data, old)
    assert losses_about(losses, "secret:guarded")
    assert guarded.answer(node.start(), guarded.denied["by-resource"]) == "AccessDeniedException"


@pytest.mark.timeout(900)
def test_after_any_zeroed_page_no_denied_caller_gets_the_value(original_node, copy, salvage):
    guarded = original_node[1]
    file = StateFile(copy.data)
    pages = [(table, page) for table, pages in file.pages.items() for page in pages]
    for table, page in pages if IS_LONG else random.Random(1).sample(pages, 3):
        file.path.write_bytes(file.content)
        file.zero(page)
        node, losses = salvage(copy.data, copy)
        node.start(wait=False)
        # Wait for the address file instead of the usual readiness call, which needs the root key that may be lost.
        node.wait_for_start((node.data / "address").exists)
        node.port = int((node.data / "address").read_text().rpartition(":")[2])
        assert VALUE not in [guarded.answer(node, signer) for signer in guarded.denied.values()], table
        assert guarded.answer(node, guarded.reader) == VALUE or losses, table
        node.end()


@pytest.mark.parametrize(
    "release",
    [pytest.param(file, marks=LONG) for file in sorted(FIXTURES.glob("*.tar.xz"))],
    ids=lambda file: file.name,
)
def test_salvaging_an_intact_directory_of_any_release_loses_nothing(release, salvage, tmp_path):
    recorded = unpack(release, tmp_path)
    old = Node(tmp_path)
    old.secret_access_key = (tmp_path / "access-key").read_text()
    node, losses = salvage(old.data, old)
    assert losses == {} and without_deleted_secrets(all_secrets(node.start().client())) == without_deleted_secrets(
        recorded["contents"]
    )
