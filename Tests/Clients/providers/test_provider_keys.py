"""Nodes fetch signing keys from the identity providers that the operator allows, and contact no other host."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable

import boto3
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

from harness.network import free_ports
from support.audit import wait_for_records
from support.cluster import Cluster
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name
from support.operator import conclave, refusal
from support.sign_in_providers import Provider, Reply, SigningKey, json_reply
from support.waiting import wait_for

pytestmark = pytest.mark.about("providers", "iam")

CLUSTER_OPTIONS = (*WATCHED, "--short-schedules", "true")
DISCOVERY = "/.well-known/openid-configuration"
KEYS = "/keys"
AUDIENCE = "conclave"
SUBJECT = "system:serviceaccount:default:app"
ACCEPTED = "accepted"
REFUSED = "InvalidIdentityToken"
# Minimum interval between two fetches that unauthenticated requests can trigger on one node.
FETCH_INTERVAL_SECONDS = 5


class Issuer(Provider):
    """A token issuer that publishes `keys` and signs with the last one. `faults` overrides the response for a path."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.keys = [SigningKey()]
        self.document = {"issuer": self.url, "jwks_uri": self.url + KEYS}
        self.faults: dict[str, Callable[[], Reply]] = {}
        self.bearer: str | None = None
        self.authorizations: set = set()

    @property
    def key_set(self) -> dict:
        return {"keys": [{**key.jwk, "kid": key.id} for key in self.keys]}

    def answer(self, method: str, target: str, headers: Any, body: bytes) -> Reply:
        self.authorizations.add(headers["Authorization"])
        if self.bearer and headers["Authorization"] != f"Bearer {self.bearer}":
            return json_reply({}, 401)
        return (
            self.faults[target]()
            if target in self.faults
            else json_reply(self.document if target == DISCOVERY else self.key_set)
        )

    def hang(self) -> Reply:
        self.closing.wait(60)
        return json_reply({}, 503)

    def token(self, key: SigningKey | None = None, *, names_key: bool = True, **claims: Any) -> str:
        key = key or self.keys[-1]
        now = int(time.time())
        usual = {"iss": self.url, "aud": AUDIENCE, "sub": SUBJECT, "iat": now, "exp": now + 600}
        return key.sign({"kid": key.id} if names_key else {}, {**usual, **claims})


class Federation:
    """An issuer that is registered in an account as an OIDC provider, and a role that its tokens can assume."""

    def __init__(self, cluster: Cluster, issuer: Issuer) -> None:
        self.cluster = cluster
        self.issuer = issuer
        iam = cluster.nodes[0].client(service="iam")
        self.arn = iam.create_open_id_connect_provider(Url=issuer.url, ClientIDList=[AUDIENCE])[
            "OpenIDConnectProviderArn"
        ]
        statement = {
            "Effect": "Allow",
            "Action": "sts:AssumeRoleWithWebIdentity",
            "Principal": {"Federated": self.arn},
            "Condition": {"StringEquals": {f"{issuer.host}:sub": SUBJECT}},
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": statement})
        self.role = iam.create_role(RoleName=new_name(""), AssumeRolePolicyDocument=policy)["Role"]["Arn"]
        config = Config(
            signature_version=UNSIGNED, retries={"total_max_attempts": 1}, max_pool_connections=20, proxies={}
        )
        self._clients = [
            boto3.client("sts", region_name=node.region, endpoint_url=node.endpoint, verify=node.ca_file, config=config)
            for node in cluster.nodes
        ]

    def run(self, *arguments: object) -> Any:
        return conclave(*arguments, "--data-dir", self.cluster.nodes[0].data, "--format", "json")

    # Runs a command that must succeed, and returns its parsed JSON output.
    def run_json(self, *arguments: object) -> dict:
        done = self.run(*arguments)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    # Returns the arguments of `conclave operator provider allow` for this issuer.
    def allow_arguments(self, *options: object) -> tuple:
        ca_file = () if "--ca-file" in options else ("--ca-file", self.issuer.ca_file)
        return "operator", "provider", "allow", self.issuer.url, *ca_file, *options

    def allow(self, *options: object) -> dict:
        return self.run_json(*self.allow_arguments(*options))

    def list_entries(self) -> list[dict]:
        return [
            one
            for one in self.run_json("operator", "provider", "list")["providers"]
            if one["issuer"] == self.issuer.url
        ]

    def assume(self, token: str, node: int = 0) -> str:
        """Calls AssumeRoleWithWebIdentity once, without retries. Returns ACCEPTED or the error code."""
        try:
            self._clients[node].assume_role_with_web_identity(
                RoleArn=self.role, RoleSessionName="job", WebIdentityToken=token
            )
        except ClientError as error:
            return error.response["Error"]["Code"]
        return ACCEPTED

    def assume_on_all_nodes(self, token: str) -> set:
        with ThreadPoolExecutor(3) as pool:
            return set(pool.map(lambda node: self.assume(token, node), range(3)))


@pytest.fixture
def platform(cluster: Cluster, tmp_path: Path) -> Iterator[Federation]:
    with Issuer(tmp_path) as issuer:
        made = Federation(cluster, issuer)
        yield made
        # Remove the provider before the issuer's port can be reused.
        made.run("operator", "provider", "remove", issuer.url)
        cluster.nodes[0].client(service="iam").delete_open_id_connect_provider(OpenIDConnectProviderArn=made.arn)


@pytest.fixture
def other_issuer(tmp_path: Path) -> Iterator[Issuer]:
    with Issuer(tmp_path) as issuer:
        yield issuer


def private_file(file: Path, text: str) -> Path:
    file.touch(0o600)
    file.write_text(text + "\n")
    return file


def test_only_an_allowed_issuer_is_contacted(platform):
    issuer = platform.issuer
    assert platform.assume_on_all_nodes(issuer.token()) == {REFUSED} and not issuer.calls
    entry = platform.allow()
    assert (entry["hosts"], entry["keys"], entry["stale"]) == (
        [issuer.host],
        [issuer.keys[0].id],
        False,
    ) and platform.list_entries() == [entry]
    assert issuer.keys[0].id in conclave("operator", "provider", "--data-dir", platform.cluster.nodes[1].data).stdout
    assert platform.assume_on_all_nodes(issuer.token()) == {ACCEPTED}
    assert platform.assume(issuer.token(aud="somebody-else")) == REFUSED
    platform.run_json("operator", "provider", "remove", issuer.url + "/")
    assert platform.assume_on_all_nodes(issuer.token()) == {REFUSED} and not platform.list_entries()
    assert issuer.calls == {DISCOVERY: 1, KEYS: 1} and issuer.authorizations == {None}


@LONG
def test_no_call_fails_while_the_provider_rotates_its_keys(platform):
    issuer = platform.issuer
    done = threading.Event()
    results = []
    platform.allow()

    def job(node: int) -> None:
        while not done.wait(0.05):
            key = issuer.keys[-1]
            results.append((key.id, node, platform.assume(issuer.token(key), node)))

    with ThreadPoolExecutor(3) as pool:
        jobs = [pool.submit(job, node) for node in range(3)]
        try:
            # The second key change falls within the minimum interval after the fetch for the first.
            for change in range(3):
                if change:
                    issuer.keys = [issuer.keys[-1], SigningKey()]
                wait_for(
                    lambda: len({node for key, node, _ in list(results) if key == issuer.keys[-1].id}) == 3,
                    30,
                    "calls under the newest key",
                )
        finally:
            done.set()
        for one in jobs:
            one.result()
    assert {result for _, _, result in results} == {ACCEPTED}
    assert wait_for_records(platform.cluster.nodes[0], "ProviderKeysChanged")


@LONG
def test_a_token_without_a_key_id_finds_the_new_key(platform):
    platform.allow()
    platform.issuer.keys = [SigningKey()]
    assert platform.assume(platform.issuer.token(names_key=False)) == ACCEPTED


@LONG
def test_forged_tokens_cause_few_fetches_and_do_not_block_a_new_key(platform):
    issuer = platform.issuer
    platform.allow()
    began = time.monotonic()
    assert platform.assume(issuer.token(SigningKey())) == REFUSED
    with ThreadPoolExecutor(20) as pool:
        forged = [pool.submit(platform.assume, issuer.token(SigningKey())) for _ in range(18)]
        assert platform.assume(issuer.token()) == ACCEPTED
        issuer.keys.append(SigningKey())
        assert platform.assume(issuer.token()) == ACCEPTED
    assert {one.result() for one in forged} == {REFUSED}
    # One fetch for `operator provider allow`, one for the first forged token, and one after each interval.
    assert 3 <= issuer.calls[KEYS] <= 2 + (time.monotonic() - began) // FETCH_INTERVAL_SECONDS


@LONG
def test_stored_keys_work_during_an_outage_until_the_provider_withdraws_them(platform):
    issuer = platform.issuer
    nodes = platform.cluster.nodes
    old = issuer.token()
    platform.allow("--every", "1s")
    issuer.faults[KEYS] = lambda: json_reply({}, 503)
    assert "status 503" in wait_for_finding(nodes[0], "provider-keys-stale", issuer.url)["text"]
    assert platform.assume_on_all_nodes(old) == {ACCEPTED}
    assert metrics(platform.cluster.leader())['conclave_provider_fetches_total{result="failed"}'] > 0

    issuer.keys = [SigningKey()]
    issuer.faults = {}
    wait_for_no_finding(nodes[0], "provider-keys-stale", issuer.url)
    assert platform.list_entries()[0]["keys"] == [issuer.keys[0].id] and "failure" not in platform.list_entries()[0]
    assert platform.assume_on_all_nodes(old) == {REFUSED}


@LONG
def test_bad_provider_responses_do_not_replace_stored_keys(platform, other_issuer):
    issuer = platform.issuer
    platform.allow()
    for path, reply, sentence in [
        (KEYS, (302, {"Location": issuer.url + "/moved"}, b""), "redirect"),
        (DISCOVERY, (307, {"Location": other_issuer.url + DISCOVERY}, b""), "redirect"),
        (KEYS, (200, {}, b"<html>\xff\x1b[2J"), "not valid JSON"),
        (KEYS, json_reply({"keys": []}), "no key that tokens can be checked with"),
        (KEYS, json_reply({"keys": [{"kid": "a" * 9000, "kty": "OKP"}]}), "no key that tokens can be checked with"),
        (KEYS, json_reply({**other_issuer.key_set, "more": "x" * 2_000_000}), "more than 256 KiB"),
        (KEYS, json_reply(other_issuer.key_set, 500), "status 500"),
        (DISCOVERY, json_reply([]), "no JSON object"),
        (DISCOVERY, json_reply({"issuer": issuer.url}), "no 'jwks_uri'"),
        (DISCOVERY, json_reply({**issuer.document, "issuer": "\x1b[2J\nother"}), "names another issuer"),
        (
            DISCOVERY,
            json_reply({**issuer.document, "jwks_uri": other_issuer.url + KEYS}),
            f"add --allow-host {other_issuer.host}",
        ),
        (
            DISCOVERY,
            json_reply({**issuer.document, "jwks_uri": f"http://{issuer.host}/moved"}),
            "not a URL like https://",
        ),
    ]:
        issuer.faults = {path: lambda reply=reply: reply}
        error = refusal(platform.run("operator", "provider", "refresh", issuer.url))
        assert sentence in error and "\x1b" not in error and len(error) < 700
    assert not other_issuer.calls and "/moved" not in issuer.calls
    assert platform.assume_on_all_nodes(issuer.token()) == {ACCEPTED}


@LONG
def test_hanging_provider_delays_only_tokens_with_unknown_keys(platform):
    issuer = platform.issuer
    platform.allow()
    issuer.faults[KEYS] = issuer.hang
    with ThreadPoolExecutor(2) as pool:
        unknown = pool.submit(platform.assume, issuer.token(SigningKey()))
        refresh = pool.submit(platform.run, "operator", "provider", "refresh", issuer.url)
        wait_for(lambda: issuer.calls[KEYS] >= 3, 10, "both fetches to hang")
        assert platform.assume(issuer.token()) == ACCEPTED and not unknown.done()
    assert unknown.result() == "IDPCommunicationError" and "within 5 seconds" in refusal(refresh.result())


def test_keys_on_another_host_need_that_host_allowed(platform, other_issuer, tmp_path):
    issuer = platform.issuer
    both = tmp_path / "both.pem"
    issuer.document["jwks_uri"] = other_issuer.url + KEYS
    both.write_text(issuer.ca_file.read_text() + other_issuer.ca_file.read_text())
    assert (
        f"add --allow-host {other_issuer.host}" in refusal(platform.run(*platform.allow_arguments("--ca-file", both)))
        and not other_issuer.calls
    )
    assert platform.allow("--ca-file", both, "--allow-host", other_issuer.host)["keys"] == [other_issuer.keys[0].id]
    assert platform.assume(issuer.token(other_issuer.keys[0])) == ACCEPTED


@LONG
def test_invalid_provider_commands_leave_the_rule_unchanged(platform, other_issuer, tmp_path):
    issuer = platform.issuer
    before = platform.allow()
    for arguments, sentence in [
        (("operator", "provider", "allow", issuer.url, "--reset", "ca-file"), "give the provider's CA with --ca-file"),
        (platform.allow_arguments("--ca-file", other_issuer.ca_file), "certificate is not trusted"),
        (platform.allow_arguments("--ca-file", issuer.secret_file), "holds no PEM certificates"),
        (platform.allow_arguments("--allow-host", other_issuer.url), "--allow-host takes HOST or HOST:PORT"),
        (platform.allow_arguments("--every", "2d"), "between 1m and 24h"),
        (platform.allow_arguments("--token-file", "token"), "absolute path"),
        (platform.allow_arguments("--token-file", tmp_path / "missing"), "No such file"),
        (
            platform.allow_arguments("--token-file", private_file(tmp_path / "password", "not for providers")),
            "holds no JWT",
        ),
        (("operator", "provider", "allow", f"http://{issuer.host}"), "the issuer must be a URL"),
        (("operator", "provider", "refresh", other_issuer.url), "is not allowed"),
        (("operator", "provider", "remove", other_issuer.url), "is not allowed"),
    ]:
        assert sentence in refusal(platform.run(*arguments))
    assert platform.list_entries() == [before] and issuer.authorizations == {None} and not other_issuer.calls


def test_registered_keys_override_fetched_keys_until_removed(platform, other_issuer, tmp_path):
    issuer = platform.issuer
    file = tmp_path / "registered.jwks"
    file.write_text(json.dumps(other_issuer.key_set))
    platform.run_json("access", "provider-keys", platform.arn, file)
    assert platform.allow()["with_registered_keys"] == [platform.arn]
    registered = issuer.token(other_issuer.keys[0])
    fetched = issuer.token()
    assert (platform.assume(registered), platform.assume(fetched), issuer.calls[KEYS]) == (ACCEPTED, REFUSED, 1)
    assert platform.run_json("access", "provider-keys", platform.arn, "--remove") == {
        "provider": platform.arn,
        "keys": [],
        "keys_fetched": True,
    }
    assert (platform.assume(registered), platform.assume(fetched)) == (REFUSED, ACCEPTED)


@LONG
def test_sign_in_keeps_its_issuer_allowed_while_it_is_in_use(platform, other_issuer):
    issuer = platform.issuer
    node = platform.cluster.nodes[0]

    def enable_arguments(provider: Issuer, *options: object) -> tuple:
        return (
            "sign-in",
            "enable",
            "--issuer",
            provider.url,
            "--client-id",
            "c",
            "--public-client",
            "--public-url",
            node.endpoint,
            *options,
        )

    def allowed() -> list:
        return [one["issuer"] for one in platform.run_json("operator", "provider", "list")["providers"] if one["keys"]]

    issuer.document["token_endpoint"] = other_issuer.url + "/token"
    try:
        for provider in (other_issuer, issuer):
            platform.run_json(*enable_arguments(provider, "--ca-file", provider.ca_file, "--force"))
            wait_for(lambda: allowed() == [provider.url], 30, "the leader's first fetch", every=0.3)  # noqa: B023 - used at once
        assert f"--allow-host {other_issuer.host}" in wait_for_finding(node, "provider-not-allowed", "sign-in")["text"]
    finally:
        platform.run_json("sign-in", "disable")
    # The issuer stays allowed, because the account has an OIDC provider for it.
    assert not platform.list_entries()[0]["only_for_sign_in"] and platform.assume(issuer.token()) == ACCEPTED
    platform.allow("--keys-url", issuer.url + KEYS)
    assert "skips discovery" in refusal(platform.run(*enable_arguments(issuer)))


@LONG
def test_stored_keys_survive_a_restart_during_an_outage(platform):
    issuer = platform.issuer
    node = platform.cluster.nodes[2]
    platform.allow()
    issuer.faults[DISCOVERY] = lambda: json_reply({}, 503)
    node.kill()
    node.start(same_port=True)
    assert platform.assume_on_all_nodes(issuer.token()) == {ACCEPTED}


@LONG
def test_pod_joins_after_nodes_fetch_its_signing_key_with_a_bearer_token(make_node, tmp_path, request):
    """The pod is named localhost, because a pod's name must be the first DNS label of its address."""
    first_port, pod_port = free_ports(2)
    first = make_node(peer_address=f"127.0.0.1:{first_port}").start()
    pod = Node(tmp_path / "pod", peer_address=f"127.0.0.1:{pod_port}")
    pod.secret_access_key = first.secret_access_key
    request.addfinalizer(pod.end)

    def run(*arguments: object) -> Any:
        return conclave(*arguments, "--data-dir", first.data)

    with Issuer(tmp_path) as kubernetes:

        def pod_token() -> Path:
            return private_file(
                tmp_path / "identity", kubernetes.token(**{"kubernetes.io": {"pod": {"name": "localhost", "uid": "1"}}})
            )

        def renew_bearer() -> Path:
            kubernetes.bearer = kubernetes.token(aud="api-server")
            return private_file(tmp_path / "bearer", kubernetes.bearer)

        trust = ("cluster", "pods", "trust", "--identity-file", pod_token())
        allow = (
            "operator",
            "provider",
            "allow",
            kubernetes.url,
            "--ca-file",
            kubernetes.ca_file,
            "--keys-url",
            kubernetes.url + KEYS,
        )
        bearer = renew_bearer()
        assert "conclave operator provider allow" in refusal(run(*trust))
        assert "--token-file" in refusal(run(*allow))
        assert run(*allow, "--token-file", bearer).returncode == 0
        assert SUBJECT in run(*trust).stdout
        assert json.loads(run("cluster", "pods", "--format", "json").stdout)["keys_fetched"]

        kubernetes.keys = [SigningKey()]
        renew_bearer()
        pod.start(
            options=["--join", first.peer_address, "--peer-advertise", f"localhost:{pod_port}"],
            environment={
                "CONCLAVE_JOIN_IDENTITY_FILE": str(pod_token()),
                "CONCLAVE_JOIN_AUTHORITY_FILE": first.ca_file,
            },
        )
        assert len(json.loads(run("cluster", "members", "--format", "json").stdout)["nodes"]) == 2
        assert DISCOVERY not in kubernetes.calls
        assert kubernetes.bearer not in first.log.read_text() + run("operator", "provider", "list").stdout
        assert run("operator", "provider", "remove", kubernetes.url).returncode == 0
        wait_for(
            lambda: findings_with_code(first, "provider-not-allowed", "pods"),
            30,
            "the finding that no pod can join",
            every=0.5,
        )
