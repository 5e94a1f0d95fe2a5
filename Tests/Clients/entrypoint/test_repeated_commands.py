"""A repeated command keeps the terms that it does not name, and `--reset` returns each to its default.

A new command fails `test_every_command_is_classified` until it is listed here, and so does a new option of a command
that keeps terms.
"""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from support.admin import admin_json, admin_output, run_admin
from support.audit import AUDITED, records
from support.exposure import enable_rotation
from support.functions import call, command
from support.identity_provider import IdentityProvider
from support.marks import LONG, long_cases
from support.node import REPOSITORY, Node, new_name, plain_environment
from support.operator import conclave, refusal
from support.release import previous_executable
from support.runner import running_runner
from support.running import running_cluster, running_node
from support.sign_in import ScriptedProvider, enable
from support.sign_in_flow import check
from support.waiting import wait_for

pytestmark = pytest.mark.about("entrypoint", "signin", "providers", "backups", "kubernetes", "accessgrants")

# For each command that keeps terms, its arguments that are none: they say what the command is about, or how it runs.
KEEP_TERMS = {
    "sign-in enable": "issuer client-id client-secret-file public-client public-url force",
    "sign-in grant": "group email domain role dry-run",
    "operator provider allow": "issuer",
    "cluster pods trust": "identity-file",
    "operator snapshot schedule": "every no-continuous disable",
}
# Its terms depend on the grantee. The named test sets, keeps and resets each.
GRANT, GRANT_TEST = "access grant", ("accessgrants/test_grant_terms.py", "test_repeated_grant_keeps_each_term")
# `test_a_rotation_keeps_its_schedule_and_window` checks this one, and rotation/test_in_place.py its set-up.
ROTATE = "secret rotate"
# These refuse to change what exists.
CREATE_ONLY = {"notify add", "function create", "operator account create", "operator init", "setup"} | {
    f"operator seal add {kind}" for kind in ("file", "credential", "kms", "tpm", "shares")
}
# A file has all terms.
STATE_ALL_TERMS = {"apply"}
# Their terms are those of a pair of regions, which the tests of replicas check.
REGIONS = "region "
# By group. They read, act once, remove something, or store a single term.
NO_TERMS = {
    "": "run with login logout whoami dev status serve check connection completion dump-reference help render",
    "secret": "get set edit list history rollback copy diff export expires delete restore watch usage",
    "import": "aws vault kubernetes env json yaml properties",
    "agent": "run ready credentials",
    "access": "revoke list request requests approve deny end offboard explain who-can provider-keys",
    "access key": "create list revoke",
    "sign-in": "check disable revoke profile sessions end",
    "audit": "search tail export verify repair cost enable disable",
    "rotation": "list show retry abandon check resume",
    "function": "list delete runner",
    "notify": "list test remove",
    "cluster": "status members authority add remove replace transfer-leader upgrade verify recover",
    "cluster token": "create list revoke",
    "cluster pods": "show distrust",
    "cluster account": "show set unset",
    "operator": "check rotate-keys rotate-authority close open find-value resume undo compact",
    "operator account": "list disable enable root-key",
    "operator provider": "list refresh remove",
    "operator seal": "list check remove",
    "operator snapshot": "save restore restore-secret inspect list drill",
    "kubernetes": "bootstrap report prepare leave test",
}
QUICK = "sign-in enable"
COMMON = {"help", "version", "format", "data-dir", "reset"}
KEYS = "/keys"
POD = {"kubernetes.io": {"pod": {"name": "a", "uid": "1"}}}


@dataclass
class Repeatable:
    """`run` takes further arguments. `read` returns each term as it is stored."""

    run: Callable[..., Any]
    read: Callable[[], dict]
    # For each term: the arguments that set it, and its default as `read` returns it.
    terms: dict[str, tuple[tuple, object]]
    # Arguments that only the first run needs.
    first: tuple = ()
    # Terms without which the command fails, with the cause.
    needed: dict[str, str] = field(default_factory=dict)


@pytest.fixture(scope="module")
def issuer(tmp_path_factory) -> Iterator[ScriptedProvider]:
    with ScriptedProvider(tmp_path_factory.mktemp("issuer")) as made:
        yield made


@pytest.fixture(scope="module")
def host(tmp_path_factory) -> Iterator[Node]:
    options = [*AUDITED, "--snapshot-directory", str(tmp_path_factory.mktemp("backups"))]
    with running_node(tmp_path_factory.mktemp("repeated"), options=options) as made:
        yield made


@pytest.fixture
def place(host: Node, issuer: ScriptedProvider) -> Iterator[Node]:
    """A node without sign-in, trusted pods or providers."""
    yield host
    for words in ("sign-in", "disable"), ("cluster", "pods", "distrust"):
        admin_output(host, *words)
    for url in allowed(host):
        admin_output(host, "operator", "provider", "remove", url)


def allowed(node: Node) -> dict[str, dict]:
    return {one["issuer"]: one for one in admin_json(node, "operator", "provider", "list")[0]["providers"]}


def private_file(path: Path, text: str) -> Path:
    path.touch(0o600)
    path.write_text(text)
    return path


def client_of(issuer: ScriptedProvider) -> tuple:
    return "--issuer", issuer.url, "--client-id", issuer.client_id, "--client-secret-file", issuer.secret_file


def sign_in_terms(node: Node) -> dict:
    described = call(node, "DescribeSignIn")
    settings = described["settings"]
    rule = allowed(node)[settings["issuer"]]
    return {
        "client": (settings["issuer"], settings["client_id"], settings["public_url"], described["has_client_secret"]),
        "scope": settings["scopes"],
        "groups-claim": settings["groups_claim"],
        "name-claim": settings.get("name_claim"),
        "userinfo": settings["asks_userinfo"],
        "mfa-amr": settings["mfa_amr"],
        "mfa-acr": settings["mfa_acr"],
        "session-limit": settings["session_seconds"],
        "allow-host": rule["hosts"][1:],
        "ca-file": rule["has_ca"],
    }


def sign_in_enable(node: Node, issuer: ScriptedProvider, _: Path) -> Repeatable:
    terms = {
        "scope": (("--scope", "email"), ["openid", "email", "profile"]),
        "groups-claim": (("--groups-claim", "roles"), "groups"),
        "name-claim": (("--name-claim", "upn"), None),
        "userinfo": (("--userinfo",), False),
        "mfa-amr": (("--mfa-amr", "otp"), []),
        "mfa-acr": (("--mfa-acr", "gold"), []),
        "session-limit": (("--session-limit", "1h"), 43_200),
        "allow-host": (("--allow-host", "127.0.0.1:1"), []),
        "ca-file": (("--ca-file", issuer.ca_file), False),
    }
    return Repeatable(
        lambda *more: run_admin(node, "sign-in", "enable", *more),
        lambda: sign_in_terms(node),
        terms,
        first=(*client_of(issuer), "--public-url", node.endpoint),
    )


def sign_in_grant(node: Node, issuer: ScriptedProvider, _: Path) -> Repeatable:
    enable(node, issuer, "--mfa-amr", "otp")
    role, iam = new_name("role-"), node.client(service="iam")
    return Repeatable(
        lambda *more: command(node, "sign-in", "grant", "--group", "dev", "--role", role, *more),
        lambda: {"require-mfa": "MultiFactorAuthPresent" in str(iam.get_role(RoleName=role))},
        {"require-mfa": (("--require-mfa",), False)},
    )


def provider_allow(node: Node, issuer: ScriptedProvider, folder: Path) -> Repeatable:
    def read() -> dict:
        rule = allowed(node)[issuer.url]
        return {
            "allow-host": rule["hosts"][1:],
            "ca-file": rule["has_ca"],
            "token-file": rule.get("token_file"),
            "keys-url": rule.get("keys_url"),
            "every": rule["refresh_seconds"],
        }

    terms = {
        "allow-host": (("--allow-host", "127.0.0.1:1"), []),
        "ca-file": (("--ca-file", issuer.ca_file), False),
        "token-file": (("--token-file", private_file(folder / "token", issuer.key.sign({}, {"sub": "node"}))), None),
        "keys-url": (("--keys-url", issuer.url + KEYS), None),
        "every": (("--every", "1h"), 300),
    }
    return Repeatable(
        lambda *more: run_admin(node, "operator", "provider", "allow", issuer.url, *more),
        read,
        terms,
        needed={"ca-file": "give the provider's CA"},
    )


def pods_trust(node: Node, issuer: ScriptedProvider, folder: Path) -> Repeatable:
    """The issuer publishes the keys that are also registered."""
    admin_output(node, "operator", "provider", "allow", issuer.url, "--ca-file", issuer.ca_file)
    claims = {"iss": issuer.url, "aud": "conclave", "sub": "system:serviceaccount:a:b", "iat": 1, "exp": 2**32, **POD}
    token = private_file(folder / "pod", issuer.key.sign({"kid": issuer.key.id}, claims))
    keys = private_file(folder / "keys", json.dumps({"keys": [{**issuer.key.jwk, "kid": issuer.key.id}]}))
    return Repeatable(
        lambda *more: run_admin(node, "cluster", "pods", "trust", "--identity-file", token, *more),
        lambda: {"keys": admin_json(node, "cluster", "pods")[0].get("keys")},
        {"keys": ((keys,), None)},
    )


def snapshot_schedule(node: Node, *_: object) -> Repeatable:
    def read() -> dict:
        (status,) = admin_json(node, "operator", "snapshot", "schedule")
        return {"every": status["interval_seconds"], "keep": status["kept_count"], "continuous": status["continuous"]}

    return Repeatable(
        lambda *more: run_admin(node, "operator", "snapshot", "schedule", *(more or ("--every", "2h"))),
        read,
        {"keep": (("--keep", "28"), 14), "continuous": (("--no-continuous",), True)},
        first=("--every", "2h"),
    )


SCENES = {
    "sign-in enable": sign_in_enable,
    "sign-in grant": sign_in_grant,
    "operator provider allow": provider_allow,
    "cluster pods trust": pods_trust,
    "operator snapshot schedule": snapshot_schedule,
}


def leaves(entry: dict, path: str = "") -> Iterator[tuple[str, list[dict]]]:
    if not entry.get("subcommands"):
        yield path, entry.get("arguments", [])
    for child in entry.get("subcommands", []):
        yield from leaves(child, f"{path} {child['commandName']}".strip())


@pytest.fixture(scope="module")
def commands() -> dict[str, list[dict]]:
    return dict(leaves(json.loads(conclave("--experimental-dump-help").stdout)["command"]))


def name_of(argument: dict) -> str:
    return argument["valueName"] if argument["kind"] == "positional" else argument["preferredName"]["name"]


def resettable(arguments: list[dict]) -> set[str]:
    helps = [one["abstract"] for one in arguments if name_of(one) == "reset"]
    return {term for text in helps for term in re.search(r": (.*), or 'all'", text)[1].split(", ")}


def succeed(done: Any) -> Any:
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def test_every_command_is_classified(commands):
    without = {f"{group} {name}".strip() for group, names in NO_TERMS.items() for name in names.split()}
    kinds = [set(KEEP_TERMS), {GRANT, ROTATE}, CREATE_ONLY, STATE_ALL_TERMS, without]
    assert sorted(name for kind in kinds for name in kind) == sorted(c for c in commands if not c.startswith(REGIONS))
    assert {name for name, arguments in commands.items() if resettable(arguments)} == {GRANT, ROTATE, *KEEP_TERMS}
    assert f"def {GRANT_TEST[1]}" in (REPOSITORY / "Tests/Clients" / GRANT_TEST[0]).read_text()
    connection = {name_of(one) for one in commands["whoami"]}
    for name, others in KEEP_TERMS.items():
        shown = {name_of(one) for one in commands[name] if one["shouldDisplay"]}
        assert shown - COMMON - connection - set(others.split()) == resettable(commands[name]), name


@pytest.mark.parametrize("name", [QUICK, *long_cases(*sorted(KEEP_TERMS.keys() - {QUICK}))])
def test_a_term_ends_only_when_it_is_named(name, commands, place, issuer, tmp_path):
    scene = SCENES[name](place, issuer, tmp_path)
    assert set(scene.terms) == resettable(commands[name])
    succeed(scene.run(*scene.first, *(word for words, _ in scene.terms.values() for word in words)))
    full = scene.read()
    assert all(full[term] != default for term, (_, default) in scene.terms.items()), full
    succeed(scene.run())
    assert scene.read() == full

    for term, (words, default) in scene.terms.items():
        if term in scene.needed:
            assert scene.needed[term] in refusal(scene.run("--reset", term))
            continue
        succeed(scene.run("--reset", term))
        assert scene.read() == full | {term: default}, term
        succeed(scene.run(*words))
        assert scene.read() == full, term
    assert "Give either" in scene.run(*words, "--reset", term).stderr
    assert term in scene.run("--reset", "typo").stderr and scene.read() == full

    succeed(scene.run("--reset", "all", *(word for term in scene.needed for word in scene.terms[term][0])))
    assert scene.read() == full | {term: one[1] for term, one in scene.terms.items() if term not in scene.needed}


@LONG
def test_a_new_issuer_keeps_the_second_factor_but_nothing_of_the_old_issuer(place, issuer, tmp_path):
    enable(place, issuer, "--mfa-amr", "otp", "--session-limit", "1h", "--allow-host", "127.0.0.1:1")
    shown = succeed(conclave("sign-in", "enable", "--groups-claim", "roles", "--data-dir", place.data))
    assert re.search(r"groups-claim +roles\n(.*\n)*  mfa-amr +otp\n(.*\n)*  session-limit +1h\n", shown.stdout)
    assert issuer.client_secret not in shown.stdout + shown.stderr and "Warning" not in shown.stderr
    assert check(place)[0] == 0, "the provider accepts the kept secret"

    def find_record() -> str:
        last = str(records(place, "--action", "EnableSignIn")[-1:])
        return last if "roles" in last else ""

    record = wait_for(find_record, 60, "the record")
    assert "otp" in record and issuer.client_secret not in record

    before = sign_in_terms(place)
    with ScriptedProvider(tmp_path) as other:
        for words, missing in (
            (("--issuer", other.url), "add --client-id, and either --client-secret-file"),
            (("--issuer", other.url, "--client-id", issuer.client_id), "add either --client-secret-file"),
            (("--client-id", "other"), "add either --client-secret-file"),
        ):
            assert missing in refusal(run_admin(place, "sign-in", "enable", "--force", *words))
        assert sign_in_terms(place) == before and not other.calls
        admin_output(place, "sign-in", "enable", *client_of(other), "--force")
        client = (other.url, other.client_id, place.endpoint, True)
        assert sign_in_terms(place) == before | {"client": client, "allow-host": [], "ca-file": False}

    admin_output(place, "sign-in", "disable")
    assert "add --issuer" in refusal(run_admin(place, "sign-in", "enable", "--mfa-amr", "otp"))


@LONG
def test_sign_in_and_programs_share_an_issuer_without_dropping_its_hosts(place, issuer):
    enable(place, issuer, "--allow-host", "127.0.0.1:1")
    before = sign_in_terms(place)
    admin_output(place, "operator", "provider", "allow", issuer.url)
    admin_output(place, "sign-in", "enable", "--reset", "all")
    advice = refusal(run_admin(place, "sign-in", "enable", "--reset", "allow-host"))
    assert sign_in_terms(place) == before
    admin_output(place, *advice.partition("run: conclave ")[2].split())
    assert sign_in_terms(place) == before | {"allow-host": []}


@LONG
def test_a_kept_token_goes_to_no_other_host(place, issuer, tmp_path):
    scene = provider_allow(place, issuer, tmp_path)
    succeed(scene.run(*scene.terms["ca-file"][0], *scene.terms["token-file"][0]))
    with ScriptedProvider(tmp_path) as other:
        moved = ("--keys-url", other.url + KEYS, "--ca-file", other.ca_file)
        assert "--reset token-file" in refusal(scene.run(*moved)) and not other.calls
        succeed(scene.run(*moved, "--reset", "token-file"))


@LONG
def test_pods_of_another_issuer_are_not_checked_with_the_stored_keys(place, issuer, tmp_path):
    scene = pods_trust(place, issuer, tmp_path)
    succeed(scene.run(*scene.terms["keys"][0]))
    token = private_file(tmp_path / "other", IdentityProvider(tmp_path, "127.0.0.1:1").token(**POD))
    assert "operator provider allow" in refusal(run_admin(place, "cluster", "pods", "trust", "--identity-file", token))


@LONG
def test_commands_at_once_on_several_nodes_lose_no_term(issuer, tmp_path):
    (tmp_path / "backups").mkdir()
    with running_cluster(tmp_path, options=("--snapshot-directory", str(tmp_path / "backups"))) as cluster:
        for make in sign_in_enable, provider_allow, snapshot_schedule:
            scenes = [make(node, issuer, tmp_path) for node in cluster.nodes]
            scene = scenes[0]
            needed = [word for term in scene.needed for word in scene.terms[term][0]]
            changes = [words for term, (words, _) in scene.terms.items() if term not in scene.needed]
            for _ in range(5):
                succeed(scene.run(*scene.first, *needed, "--reset", "all"))
                with ThreadPoolExecutor(len(changes)) as pool:
                    runs = [pool.submit(scenes[turn % 3].run, *words) for turn, words in enumerate(changes)]
                for run in runs:
                    succeed(run.result())
                stored = scene.read()
                assert [term for term, (_, default) in scene.terms.items() if stored[term] == default] == []


@LONG
@pytest.mark.parametrize("name", [name for name in KEEP_TERMS if not name.endswith(" grant")])
def test_a_node_of_the_last_release_keeps_the_terms_or_refuses(name, make_node, issuer, tmp_path):
    (tmp_path / "backups").mkdir()
    old = make_node(binary=previous_executable(), options=["--snapshot-directory", str(tmp_path / "backups")]).start()
    scene = SCENES[name](old, issuer, tmp_path)
    succeed(scene.run(*scene.first, *(word for words, _ in scene.terms.values() for word in words)))
    full = scene.read()
    done = scene.run()
    assert done.returncode == 0 or "add --reset all" in refusal(done)
    assert scene.read() == full
    succeed(scene.run(*scene.first, "--reset", "all", *(word for t in scene.needed for word in scene.terms[t][0])))
    assert scene.read() == full | {term: one[1] for term, one in scene.terms.items() if term not in scene.needed}


@LONG
def test_a_command_of_the_last_release_replaces_all_terms(place, issuer):
    enable(place, issuer, "--mfa-amr", "otp")
    words = ["sign-in", "enable", *client_of(issuer), "--public-url", place.endpoint, "--data-dir", place.data]
    succeed(subprocess.run([previous_executable(), *words], env=plain_environment(), capture_output=True, text=True))
    assert [sign_in_terms(place)[term] for term in ("mfa-amr", "ca-file")] == [[], False]


@LONG
def test_a_receiver_is_not_replaced(host, issuer, tmp_path):
    add = ("notify", "add", "ops", "--kind", "slack", "--url-file", private_file(tmp_path / "url", issuer.url))
    admin_output(host, *add, "--ca-file", issuer.ca_file)
    assert "exists" in refusal(run_admin(host, *add))
    assert [one["has_ca"] for one in admin_json(host, "notify", "list")[0]["receivers"]] == [True]
    admin_output(host, "notify", "remove", "ops")


@LONG
def test_a_rotation_keeps_its_schedule_and_window(own_node, tmp_path):
    sm = own_node.client()
    sm.create_secret(Name="token", SecretString="a")
    with running_runner(own_node, tmp_path):
        enable_rotation(own_node, "token")
        rules = {"ScheduleExpression": "rate(2 days)", "Duration": "6h"}
        sm.rotate_secret(SecretId="token", RotationRules=rules, RotateImmediately=False)
        for words, schedule in ((), "rate(2 days)"), (("--every", "12h"), "rate(12 hours)"):
            succeed(command(own_node, "secret", "rotate", "token", *words))
            stored = sm.describe_secret(SecretId="token")["RotationRules"]
            assert (stored["ScheduleExpression"], stored["Duration"]) == (schedule, "6h")
        assert "add --reset window" in refusal(command(own_node, "secret", "rotate", "token", "--every", "4h"))
        for words, schedule in ((), "rate(2 days)"), (("--every", "4h"), "rate(4 hours)"):
            sm.rotate_secret(SecretId="token", RotationRules=rules, RotateImmediately=False)
            succeed(command(own_node, "secret", "rotate", "token", "--reset", "window", *words))
            stored = sm.describe_secret(SecretId="token")["RotationRules"]
            assert (stored["ScheduleExpression"], stored.get("Duration")) == (schedule, None)
