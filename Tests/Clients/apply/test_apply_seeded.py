"""Applies random files between random changes by hand, and compares `--strict` with real calls."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import json
import random

import pytest

from support.ci_jobs import JobIssuer, github_claims
from support.functions import policy
from support.grants import Person, access, call, node_with_sign_in, put_grant
from support.identities import client_with_credentials, document
from support.keys import allow_statement, outcome
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave
from support.sign_in_roles import provider  # noqa: F401

pytestmark = [LONG, pytest.mark.about("apply")]

SEEDS = range(6)
ROUNDS = 3
FOLDERS = ("a", "b")
READ = document("secretsmanager:GetSecretValue", Resource="*")
# The grantees that a file may name, and the callers who get their rights.
CALLERS = {"team": {"ann", "bob"}, "person": {"ann"}, "user": {"app"}, "group": {"app", "cron"}, "github": {"job"}}


class Account:
    """Five callers, and a model of the file and of the revocations. A grant is a kind of grantee and a folder."""

    def __init__(self, node, provider, issuer, path, rng):
        self.node, self.issuer, self.path, self.rng = node, issuer, path, rng
        self.iam, self.sm = node.client(service="iam"), node.client()
        for folder in FOLDERS:
            self.sm.create_secret(Name=f"{folder}/db", SecretString="x")
        self.iam.create_group(GroupName="programs")
        self.clients = {}
        for name in ("app", "cron"):
            self.iam.create_user(UserName=name)
            self.iam.add_user_to_group(GroupName="programs", UserName=name)
            self.clients[name] = client_with_credentials(node, self.iam.create_access_key(UserName=name)["AccessKey"])
        self.people = {name: Person(node, provider, "dev", "all", signs_in=False) for name in ("ann", "bob")}
        self.grantees = {
            "team": {"team": "dev"},
            "person": {"person": self.people["ann"].email},
            "user": {"user": "app"},
            "group": {"group": "programs"},
            "github": {"github": "acme/shop", "branch": "main", "issuer": issuer.url},
        }
        self.declared = set()
        self.revoked = set()
        self.has_provider_keys = False
        # Undoes the changes by hand that no file can.
        self.repairs = []
        self.apply("--yes")

    def apply(self, *options):
        grants = [self.grantees[kind] | {"read": f"{folder}/*"} for kind, folder in sorted(self.declared)]
        # The last grant lets everybody sign in.
        self.path.write_text(json.dumps({"name": "main", "grants": [*grants, {"team": "all", "read": "none"}]}))
        done = conclave("apply", self.path, "--prune", "--format", "json", *options, **self.node.client_environment())
        assert done.stdout, done.stderr
        return done.returncode, json.loads(done.stdout)

    def by_hand(self, verb, kind, folder):
        flags = [f"--{key}={value}" for key, value in self.grantees[kind].items()]
        return conclave("access", verb, *flags, "--read", f"{folder}/*", **self.node.client_environment())

    def pick(self, grants, kinds=CALLERS):
        choices = sorted(grant for grant in grants if grant[0] in kinds)
        return self.rng.choice(choices) if choices else None

    def merge(self):
        everything = [(kind, folder) for kind in CALLERS for folder in FOLDERS]
        self.declared ^= {grant for grant in everything if self.rng.random() < 0.3}
        self.revoked &= self.declared
        status, report = self.apply("--yes")
        assert sum("was revoked by" in line for line in report["drift"]) == len(self.revoked), report
        assert status == 2 or not self.revoked

    def revoke(self, grant=None):
        grant = grant or self.pick(self.declared - self.revoked)
        if grant and self.by_hand("revoke", *grant).returncode == 0 and grant in self.declared:
            self.revoked.add(grant)

    def offboard(self):
        if grants := {grant for grant in self.declared - self.revoked if grant[0] == "person"}:
            access(self.node, "offboard", self.people["ann"].email)
            self.revoked |= grants

    def grant_again(self):
        if grant := self.pick(self.revoked):
            assert self.by_hand("grant", *grant).returncode == 0
            self.revoked.remove(grant)

    def edit_grant(self):
        if grant := self.pick(self.declared - self.revoked, ["user"]):
            names = self.iam.list_user_policies(UserName="app")["PolicyNames"]
            for name in (name for name in names if name.startswith(f"conclave-read-{grant[1]}-")):
                self.iam.put_user_policy(UserName="app", PolicyName=name, PolicyDocument=READ)
                self.repairs.append(lambda: self.revoke(grant))

    def add_policy(self):
        kind, name = self.rng.choice([("user", "cron"), ("group", "programs"), ("role", "conclave-people")])
        members = {f"{kind.title()}Name": name, "PolicyName": "own"}
        getattr(self.iam, f"put_{kind}_policy")(**members, PolicyDocument=READ)
        self.repairs.append(lambda: outcome(getattr(self.iam, f"delete_{kind}_policy"), **members))

    def share_secret(self):
        statement = allow_statement(f"arn:aws:iam::{ACCOUNT}:user/cron", "secretsmanager:GetSecretValue")
        self.sm.put_resource_policy(SecretId="b/db", ResourcePolicy=policy(statement))
        self.repairs.append(lambda: self.sm.delete_resource_policy(SecretId="b/db"))

    def add_timed_grant(self):
        put_grant(self.node, Team="all", Pattern="*", DurationSeconds=3_600)
        self.repairs.append(lambda: call(self.node, None, "DeleteAccessGrant", Team="all", Right="read", Pattern="*"))

    def clean_up(self):
        """Does what the plan advises."""
        while self.repairs:
            self.repairs.pop()()
        if self.rng.random() < 0.5:
            self.declared -= self.revoked
            self.revoked.clear()
        while self.revoked:
            self.grant_again()
        self.apply("--yes")

    def job_client(self):
        """Returns None while the repository has no role."""
        roles = [role["Arn"] for role in self.iam.list_roles()["Roles"] if role["RoleName"].startswith("github-")]
        if not roles:
            return None
        if not self.has_provider_keys:
            arn = f"arn:aws:iam::{ACCOUNT}:oidc-provider/{self.issuer.host}"
            access(self.node, "provider-keys", arn, self.issuer.key_set, "--data-dir", self.node.data)
            self.has_provider_keys = True
        token = self.issuer.token(github_claims("acme/shop"), f"conclave:{ACCOUNT}")
        session = self.node.client(service="sts").assume_role_with_web_identity(
            RoleArn=roles[0], RoleSessionName="job", WebIdentityToken=token
        )
        return client_with_credentials(self.node, session["Credentials"])

    def real_reads(self):
        people = {name: person.sign_in().sm for name, person in self.people.items()}
        clients = self.clients | people | {"job": self.job_client(), "root": self.sm}
        return {
            (name, folder)
            for name, client in clients.items()
            for folder in FOLDERS
            if client and outcome(client.get_secret_value, SecretId=f"{folder}/db") == "ok"
        }

    def declared_reads(self):
        named = {(caller, folder) for kind, folder in self.declared for caller in CALLERS[kind]}
        return named | {("root", folder) for folder in FOLDERS}


def passes_strict(account):
    """Plays one seed, and returns whether `--strict` has passed at its end."""
    rng = account.rng
    changes = [account.revoke, account.offboard, account.edit_grant, account.grant_again]
    changes += [account.add_policy, account.share_secret, account.add_timed_grant]
    account.merge()
    for _ in range(ROUNDS):
        for change in rng.sample(changes, 2):
            change()
        account.merge()
        if rng.random() < 0.6:
            account.clean_up()
        status, report = account.apply("--dry-run", "--strict")
        assert status == (0 if report["matches"] else 1)
        if status == 0:
            assert not account.revoked and account.real_reads() == account.declared_reads()
    return status == 0


def test_strict_passes_only_if_exactly_the_file_s_grantees_read(provider, tmp_path):
    passed = 0
    with JobIssuer(tmp_path) as issuer:
        for seed in SEEDS:
            print("seed", seed)
            folder = tmp_path / f"seed-{seed}"
            folder.mkdir()
            with node_with_sign_in(folder, provider) as node:
                passed += passes_strict(Account(node, provider, issuer, folder / "access.yaml", random.Random(seed)))
    print(f"--strict has passed in {passed} of {len(SEEDS)} seeds")
    assert len(SEEDS) / 3 <= passed < len(SEEDS)
