"""The guides for audits, people, notifications and undo print what a node prints."""

from __future__ import annotations

import re

import pytest

from support.admin import admin_json
from support.audit import AUDITED
from support.clock import restart_on_day, shifted_executable
from support.exposure import enable_rotation
from support.grants import Person, access
from support.keys import SHORT
from support.manual import Terminal
from support.marks import LONG
from support.notifications import running_receiver
from support.regions import Regions
from support.runner import running_runner
from support.sign_in import ScriptedProvider, enable
from support.snapshots import schedule
from support.trail_gaps import prune_trail
from support.transcripts import ARN_SUFFIX, check, checks_transcripts, steps
from support.undo import moment
from support.waiting import wait_for

pytestmark = [pytest.mark.about("audit", "backups", "explain", "exposure", "notifications", "signin"), LONG]

SECONDS = 60


@pytest.fixture
def server(make_node, tmp_path):
    (tmp_path / "backups").mkdir()
    node = make_node(options=["--snapshot-directory", str(tmp_path / "backups"), *AUDITED, *SHORT]).start()
    for name in ("prod/shop/db", "prod/shop/API_KEY"):
        node.client().create_secret(Name=name, SecretString="first-value")
    node.client(service="ssm").put_parameter(Name="/prod/shop/url", Value="first-value", Type="SecureString")
    return node


@pytest.fixture
def provider(server, tmp_path):
    with ScriptedProvider(tmp_path) as made:
        enable(server, made)
        access(server, "grant", "--team", "shop", "--read", "prod/shop/*")
        yield made


@pytest.fixture
def terminal(server, tmp_path):
    """`conclave` calls the API as the root, and `sudo conclave` the node's socket."""
    made = Terminal(tmp_path / "home", **{k: v for k, v in server.client_environment().items() if k.startswith("AWS_")})
    clean = "".join(f" -u {name}" for name in made.environment if name.startswith("AWS_"))
    (made.programs / "sudo").write_text(f'#!/bin/sh\nexec env{clean} CONCLAVE_DATA_DIR={server.data} "$@"\n')
    return made


@checks_transcripts(
    "docs/run/offboard.md",
    "docs/run/sign-in.md#end-sessions",
    "docs/run/audit.md#find-records",
    "docs/run/audit.md#when-records-are-missing",
)
def test_a_person_is_found_in_the_trail_and_offboarded(server, provider, terminal, tmp_path):
    access(server, "grant", "--person", "alice@example.org", "--write", "dev/shop/*")
    alice, _ = (Person(server, provider, "shop", email=f"{name}@example.org") for name in ("alice", "bob"))
    assert [alice.read(name) for name in ("prod/shop/db", "prod/shop/API_KEY")] == ["ok"] * 2
    search, search_with_gap, _ = steps("docs/run/audit.md")
    check(terminal, search, retry_seconds=SECONDS)

    offboard, rotate, offboard_with_gap = steps("docs/run/offboard.md")
    with running_runner(server, tmp_path):
        enable_rotation(server, "prod/shop/db")
        check(terminal, offboard)
        check(terminal, rotate)

    prune_trail(server)
    check(terminal, search_with_gap, status=2, retry_seconds=SECONDS)
    check(terminal, offboard_with_gap, status=2, retry_seconds=SECONDS)
    for step in steps("docs/run/sign-in.md#end-sessions"):
        check(terminal, step)


@checks_transcripts("docs/run/audit.md#in-several-regions")
def test_a_read_in_another_region_is_named(tmp_path, request):
    regions = Regions(tmp_path, options=("--audit", "true"))
    request.addfinalizer(regions.end)
    regions.create_replicated("prod/shop/db", "first-value")
    regions.away.client().get_secret_value(SecretId="prod/shop/db")
    variables = {k: v for k, v in regions.home.client_environment().items() if k.startswith("AWS_")}
    (step,) = steps("docs/run/audit.md#in-several-regions")
    check(Terminal(tmp_path / "home", **variables), step.varying(ARN_SUFFIX), status=2)


@checks_transcripts("docs/run/sign-in.md#sign-in-and-identity-providers")
def test_sign_in_is_enabled(server, terminal, tmp_path):
    (step,) = steps("docs/run/sign-in.md#sign-in-and-identity-providers")
    with ScriptedProvider(tmp_path) as provider:

        def local(text: str) -> str:
            text = text.replace("https://login.example.org", f"{provider.url} --ca-file {provider.ca_file}")
            text = text.replace("--client-id conclave", f"--client-id {provider.client_id}")
            text = text.replace("secret.txt", str(provider.secret_file))
            return text.replace("https://conclave.example.org:8443", server.endpoint)

        check(terminal, step.rewritten(local))


@checks_transcripts("docs/run/access-review.md")
def test_an_auditor_gets_three_answers(server, provider, terminal, tmp_path):
    grant, have_read, can_read, are_old = steps("docs/run/access-review.md")
    check(terminal, grant)
    assert Person(server, provider, "shop", email="ann@example.org").read("prod/shop/db") == "ok"
    server.client(service="ssm").get_parameter(Name="/prod/shop/url", WithDecryption=True)
    check(terminal, have_read, retry_seconds=SECONDS)
    check(terminal, can_read, retry_seconds=SECONDS)

    restart_on_day([server], 100)
    (terminal.programs / "conclave").unlink()
    (terminal.programs / "conclave").symlink_to(shifted_executable(tmp_path, 100))
    terminal.run(f"export AWS_ENDPOINT_URL={server.endpoint}")
    check(terminal, are_old, retry_seconds=SECONDS)


@checks_transcripts("docs/run/undo.md", "docs/run/notifications.md")
def test_a_script_is_undone_and_a_receiver_added(server, terminal, tmp_path):
    schedule(server, "--every", "1h")
    listing = ("operator", "snapshot", "list", "--format", "json")
    wait_for(lambda: any(row.get("ranges") for row in admin_json(server, *listing)), SECONDS, "the backup")
    since = moment()
    server.client(service="ssm").put_parameter(Name="/prod/shop/url", Value="bad", Overwrite=True)
    server.client().delete_secret(SecretId="prod/shop/db", ForceDeleteWithoutRecovery=True)
    server.client().create_secret(Name="prod/shop/report", SecretString="x")
    for step in steps("docs/run/undo.md"):
        check(terminal, step.varying(ARN_SUFFIX).rewritten(lambda text: re.sub(r"\b(10m|2h)\b", since, text)))

    with running_receiver(tmp_path / "receiver") as receiver:
        (terminal.directory / "slack-url.txt").write_text(f"https://{receiver.host}{receiver.path}")

        def with_receiver(text):
            text = text.replace("slack-url.txt", f"slack-url.txt --ca-file {receiver.ca_file}")
            return text.replace("hooks.slack.com", receiver.host)

        for step in steps("docs/run/notifications.md"):
            check(terminal, step.rewritten(with_receiver))
        assert receiver.posts
