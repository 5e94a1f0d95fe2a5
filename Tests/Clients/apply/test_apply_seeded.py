"""Applies random files between random changes by hand.

No run may give back what a hand took, the plan's advice must work, and `--strict` must agree with real calls.
What leaves a file ends, and no approval ends without `--prune`.
"""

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

pytestmark = [LONG, pytest.mark.about("apply")]

SEEDS = range(6)
ROUNDS = 5
FOLDERS = ("a", "b")
PATTERNS = {"a/*": {"a"}, "b/*": {"b"}, "*": {"a", "b"}}
APPROVERS = ("p@example.org", "q@example.org")
READ = document("secretsmanager:GetSecretValue", Resource="*")
# The grantees that a file may name, and the callers who get their rights.
CALLERS = {"team": {"ann", "bob"}, "person": {"ann"}, "user": {"app"}, "group": {"app", "cron"}, "github": {"job"}}
PEOPLE = ("team", "person")
# A grant's terms are the people who approve besides the team `security`, and the longest request in hours.
STANDING = None
ON_REQUEST = [(people, hours) for people in ((), APPROVERS[:1], APPROVERS[1:], APPROVERS) for hours in (1, 4)]


def ways_to_read(terms):
    """Names each thing that the terms let through. Access without approval includes them all."""
    people, hours = terms or (APPROVERS, 4)
    return {"at all", *people} | ({"for long"} if hours > 1 else set()) | (set() if terms else {"unapproved"})


def rights(grants):
    """Breaks grants, which map a kind of grantee and a pattern to terms, into their smallest parts."""
    return {
        (kind, folder, way)
        for (kind, pattern), terms in grants.items()
        for folder in PATTERNS[pattern]
        for way in ways_to_read(terms)
    }


def defeated(grants):
    """Returns the approvals that a wider grant of the same grantee makes needless."""
    return [grant for grant, terms in grants.items() if terms and grants.get((grant[0], "*"), "absent") is STANDING]


class Account:
    """Five callers, a file, and the rights that hands have taken and that the file has declared ever since."""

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
        self.provider_arn = f"arn:aws:iam::{ACCOUNT}:oidc-provider/{issuer.host}"
        self.declared = {}
        self.taken = set()
        # The kinds of right that a merge has had to withhold.
        self.withheld = set()
        self.renames = 0
        # Undoes the changes by hand that no file can.
        self.repairs = []
        self.apply("--yes")

    def apply(self, *options, renamed=()):
        done = self.attempt("--prune", *options, renamed=renamed)
        assert done.stdout, done.stderr
        return done.returncode, json.loads(done.stdout)

    def attempt(self, *options, renamed=()):
        grants = [
            self.entry((kind, f"renamed/{pattern}" if (kind, pattern) in renamed else pattern), terms)
            for (kind, pattern), terms in self.declared.items()
        ]
        # The last grant lets everybody sign in.
        self.path.write_text(json.dumps({"name": "main", "grants": [*grants, {"team": "all", "read": "none"}]}))
        return conclave("apply", self.path, "--format", "json", *options, **self.node.client_environment())

    def entry(self, grant, terms=STANDING):
        entry = self.grantees[grant[0]] | {"read": grant[1]}
        if terms:
            entry |= {"approvers": "security", "approver-person": list(terms[0]), "max-duration": f"{terms[1]}h"}
        return {key: value for key, value in entry.items() if value}

    def by_hand(self, verb, grant, terms=STANDING, *more):
        values = {key: one if isinstance(one, list) else [one] for key, one in self.entry(grant, terms).items()}
        flags = [f"--{key}={value}" for key in values for value in values[key]]
        flags += ["--reset=all", "--yes"] if verb == "grant" else []
        done = conclave("access", verb, *flags, *more, **self.node.client_environment())
        assert done.returncode == 0 or verb == "revoke" or "only after approval" in done.stderr, done.stderr

    def rows(self):
        rows = call(self.node, None, "ListAccessGrants")["Grants"]
        return {
            (row["Kind"].replace("repository", "github"), row["Pattern"]): row
            for row in rows
            if row.get("Pattern") in PATTERNS and row["Name"] != "all"
        }

    def has_provider(self):
        return {"Arn": self.provider_arn} in self.iam.list_open_id_connect_providers()["OpenIDConnectProviderList"]

    def in_force(self, only_managed=False):
        """Returns the permanent grants that work."""
        has_provider = self.has_provider()
        return {
            grant: (tuple(row.get("ApproverPeople", ())), row["MaxDurationSeconds"] // 3_600)
            if "Approvers" in row
            else STANDING
            for grant, row in self.rows().items()
            if "ExpiresAt" not in row
            and (has_provider or grant[0] != "github")
            and ("ManagedBy" in row or not only_managed)
        }

    def pick(self, kinds=CALLERS):
        choices = sorted(grant for grant in self.in_force(only_managed=True) if grant[0] in kinds)
        return self.rng.choice(choices) if choices else None

    def unapplied(self):
        in_force = self.in_force()
        return {grant: terms for grant, terms in self.declared.items() if in_force.get(grant, "absent") != terms}

    def merge(self):
        """Adds, drops and widens lines without a look at the cluster, as a pull request that was written earlier."""
        for grant in [(kind, pattern) for kind in CALLERS for pattern in PATTERNS]:
            chance = self.rng.random()
            if grant not in self.declared:
                if chance < (0.1 if grant[1] == "*" else 0.4):
                    is_on_request = grant[0] in PEOPLE and self.rng.random() < 0.7
                    self.declared[grant] = self.rng.choice(ON_REQUEST[3:]) if is_on_request else STANDING
            elif chance < 0.15:
                del self.declared[grant]
            elif chance < 0.35:
                self.declared[grant[0], "*"] = self.declared.pop(grant)
            elif chance < 0.45 and self.declared[grant]:
                self.declared[grant] = self.rng.choice([STANDING, (APPROVERS, 4)])
        for grant in defeated(self.declared):
            del self.declared[grant]
        status, report = self.apply("--yes")
        assert not self.taken & rights(self.in_force()), report
        assert (status == 2) == bool(self.unapplied()), report
        self.taken &= rights(self.declared)
        self.withheld |= {kind for kind, _, _ in self.taken} | {way for _, _, way in self.taken}

    def rename_and_revert(self):
        """Moves the lines that are held back to another folder, for two runs, and then reverts that."""
        renamed = {grant for grant in self.unapplied() if self.taken & rights({grant: self.declared[grant]})}
        self.renames += len(renamed)
        for _ in range(2):
            self.apply("--yes", renamed=renamed)
        _, report = self.apply("--yes")
        assert not self.taken & rights(self.in_force()), report

    def change_by_hand(self, change):
        before = rights(self.in_force(only_managed=True))
        change()
        self.taken = (self.taken | before) - rights(self.in_force())

    def revoke(self):
        if grant := self.pick():
            self.by_hand("revoke", grant)

    def offboard(self):
        if self.pick(["person"]):
            access(self.node, "offboard", self.people["ann"].email)

    def narrow_terms(self):
        if grant := self.pick(PEOPLE):
            ways = ways_to_read(self.in_force()[grant])
            if stricter := [terms for terms in ON_REQUEST if ways_to_read(terms) < ways]:
                self.by_hand("grant", grant, self.rng.choice(stricter))

    def narrow_pattern(self):
        for grant, terms in self.in_force(only_managed=True).items():
            if grant[1] == "*" and (grant[0], "a/*") not in self.rows():
                self.by_hand("grant", (grant[0], "a/*"), terms)
                self.by_hand("revoke", grant)

    def limit_time(self):
        if grant := self.pick(PEOPLE):
            self.by_hand("grant", grant, self.in_force()[grant], "--for=1h")

    def delete_provider(self):
        if self.pick(["github"]):
            self.iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=self.provider_arn)

    def give(self, grant):
        self.by_hand("revoke", grant)
        self.by_hand("grant", grant, self.declared[grant])

    def grant_again(self):
        if grants := sorted(self.unapplied()):
            self.give(self.rng.choice(grants))

    def edit_grant(self):
        if grant := self.pick(["user"]):
            self.iam.put_user_policy(UserName="app", PolicyName=self.rows()[grant]["PolicyName"], PolicyDocument=READ)
            self.repairs.append(lambda: self.by_hand("revoke", grant))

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
        for grant, row in self.rows().items():
            if "ExpiresAt" in row or "ManagedBy" not in row and grant not in self.declared:
                self.by_hand("revoke", grant)
        if self.rng.random() < 0.5:
            self.declared = self.in_force()
        for grant in self.unapplied():
            self.give(grant)
        status, report = self.apply("--yes")
        assert (status, report["drift"]) == (0, []), report
        self.taken.clear()

    def job_client(self):
        """Returns None while the repository has no role."""
        roles = [role["Arn"] for role in self.iam.list_roles()["Roles"] if role["RoleName"].startswith("github-")]
        if not roles:
            return None
        access(self.node, "provider-keys", self.provider_arn, self.issuer.key_set, "--data-dir", self.node.data)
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
        standing = [(kind, folder) for kind, folder, way in rights(self.declared) if way == "unapproved"]
        named = {(caller, folder) for kind, folder in standing for caller in CALLERS[kind]}
        return named | {("root", folder) for folder in FOLDERS}


def passes_strict(account):
    """Plays one seed, and returns whether `--strict` has passed at its end."""
    rng = account.rng
    narrowings = [account.revoke, account.offboard, account.narrow_terms, account.narrow_pattern, account.limit_time]
    narrowings += [account.narrow_terms, account.delete_provider, account.edit_grant]
    others = [account.grant_again, account.add_policy, account.share_secret, account.add_timed_grant]
    account.merge()
    for _ in range(ROUNDS):
        for change in [*rng.sample(narrowings, 3), rng.choice(others)]:
            account.change_by_hand(change)
        account.merge()
        account.rename_and_revert()
        account.merge()
        if rng.random() < 0.6:
            account.clean_up()
        status, report = account.apply("--dry-run", "--strict")
        assert status == (0 if report["matches"] else 1)
        if status == 0:
            assert account.real_reads() == account.declared_reads()
    return status == 0


def test_merges_give_nothing_back_and_strict_passes_only_if_exactly_the_file_s_grantees_read(provider, tmp_path):
    passed, renames, withheld = 0, 0, set()
    with JobIssuer(tmp_path) as issuer:
        for seed in SEEDS:
            print("seed", seed)
            folder = tmp_path / f"seed-{seed}"
            folder.mkdir()
            with node_with_sign_in(folder, provider) as node:
                account = Account(node, provider, issuer, folder / "access.yaml", random.Random(seed))
                passed += passes_strict(account)
                withheld |= account.withheld
                renames += account.renames
    print(f"--strict has passed in {passed} of {len(SEEDS)} seeds")
    assert len(SEEDS) / 3 <= passed < len(SEEDS)
    assert renames > len(SEEDS)
    assert withheld == CALLERS.keys() | ways_to_read(STANDING)


def opens_an_approval(old, new):
    """Whether an approval ends, and a new grant of the same grantee gives some of its names without one."""
    opened = [grant for grant, terms in new.items() if not terms and old.get(grant, "absent") is not STANDING]
    ended = [grant for grant, terms in old.items() if terms and not new.get(grant)]
    return any(one[0] == other[0] and PATTERNS[one[1]] & PATTERNS[other[1]] for one in opened for other in ended)


def test_nobody_reads_what_a_changed_file_no_longer_gives_or_keeps_behind_an_approval(provider, tmp_path):
    rng, seen = random.Random(1), set()
    with JobIssuer(tmp_path) as issuer, node_with_sign_in(tmp_path, provider) as node:
        account = Account(node, provider, issuer, tmp_path / "access.yaml", rng)
        access(node, "grant", "--user", "cron", "--read", "b/*")
        of_no_file = {("cron", "b")}
        for _ in range(30):
            old, reads = account.declared, account.real_reads()
            new = account.declared = {
                (kind, pattern): rng.choice(ON_REQUEST) if kind in PEOPLE and rng.random() < 0.5 else STANDING
                for kind in CALLERS
                for pattern in PATTERNS
                if rng.random() < 0.3
            }
            refusal = "one of the two" if defeated(new) else "add --prune" if opens_an_approval(old, new) else None
            seen.add(refusal)
            done = account.attempt("--yes")
            if refusal:
                assert done.returncode == 2 and refusal in done.stderr, done.stderr
                assert account.real_reads() == reads
                done = account.attempt("--yes", "--prune")
            assert done.returncode == (2 if defeated(new) else 0), done.stderr
            if defeated(new):
                account.declared = old
            assert account.real_reads() == account.declared_reads() | of_no_file
            seen |= {caller for caller, _ in reads - account.declared_reads() - of_no_file}
    assert seen == {None, "one of the two", "add --prune"}.union(*CALLERS.values())
