"""CompareSecretAccess and `restore-secret --as`: which protections end under another name, and what is carried."""

from __future__ import annotations

import json

import pytest

from support.admin import admin_output
from support.failover_calls import populate, send
from support.functions import policy
from support.grants import ROLE, GrantedUser, Person, call, put_grant
from support.keys import allow_statement, make_key, new_account_root, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import refusal
from support.regions import HOME, share_accounts
from support.running import running_regions
from support.snapshots import restore_secret
from support.waiting import wait_for

pytestmark = pytest.mark.about("explain", "backups")

READ = "secretsmanager:GetSecretValue"


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


class Promotion:
    """The secret `db` in a folder for staging, and a folder for production."""

    def __init__(self, node, folders: tuple[str, str] = ("one", "other")) -> None:
        """The node recognizes a promotion only by the usual names of `folders`."""
        self.node, self.sm = node, node.client()
        root = new_name("folder")
        self.staging, self.prod = (f"{root}/{folder}" for folder in folders)
        self.source, self.target = f"{self.staging}/db", f"{self.prod}/db"
        self.sm.create_secret(Name=self.source, SecretString="1")

    def compare(self, credentials: dict | None = None, **members) -> dict:
        copy = {"SourceId": self.source, "TargetId": self.target, **members}
        return call(self.node, credentials, "CompareSecretAccess", Copies=[copy])["Comparisons"][0]

    def ended(self, credentials: dict | None = None) -> set[str]:
        return {protection["Kind"] for protection in self.compare(credentials)["EndedProtections"]}

    def name(self, pattern: str) -> str:
        folder, _, rest = pattern.partition("/")
        return {"staging": self.staging, "prod": self.prod}.get(folder, folder) + "/" + rest

    def user(self, allowed: str, denied: str = "", **terms):
        """Patterns are separated by spaces."""
        identity = user(self.node)
        statements = [
            {
                "Effect": effect,
                "Action": READ,
                "Resource": f"arn:aws:secretsmanager:*:*:secret:{self.name(one)}",
                **more,
            }
            for effect, patterns, more in (("Allow", allowed, {}), ("Deny", denied, terms))
            for one in patterns.split()
        ]
        self.node.client(service="iam").put_user_policy(
            UserName=identity.arn.rpartition("/")[2], PolicyName="work", PolicyDocument=policy(*statements)
        )
        return identity

    def writer(self) -> dict:
        variables = GrantedUser(self.node, f"{self.staging}/*", f"{self.prod}/*", right="write").variables
        return dict(zip(("AccessKeyId", "SecretAccessKey"), variables.values(), strict=True))

    def protect(self, *statements: dict) -> None:
        self.sm.put_resource_policy(SecretId=self.source, ResourcePolicy=policy(*statements))


@pytest.fixture
def promotion(node):
    return Promotion(node)


def deny(who: str, resource: str = "*", action: str = READ) -> dict:
    return {"Effect": "Deny", "Principal": {"AWS": who}, "Action": action, "Resource": resource}


def test_which_denies_of_a_user_count(node):
    outside = {"Condition": {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}}
    for allowed, denied, terms, ends in [
        ("prod/*", "", {}, False),
        ("prod/*", "staging/*", {}, False),
        ("staging/* prod/*", "prod/*", {}, False),
        ("staging/* prod/*", "staging/* prod/*", {}, False),
        ("staging/*", "staging/db-*", {}, False),
        ("staging/* prod/*", "staging/* prod/*", outside, False),
        ("staging/* prod/*", "staging/*", outside, True),
        ("staging/* prod/*", "staging/*", {}, True),
        ("staging/* prod/*", "staging/db-*", {}, True),
        ("prod/*", "staging/db-*", {}, True),
        ("prod/*", "staging/* staging/db-*", {}, True),
    ]:
        promotion = Promotion(node)
        promotion.user(allowed, denied, **terms)
        assert promotion.ended() == ({"deny"} if ends else set()), (allowed, denied, terms)


def test_a_promotion_passes_only_a_deny_on_the_whole_environment(node):
    outside = {"Condition": {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}}
    tagged = {"Condition": {"StringEquals": {"aws:ResourceTag/class": "secret"}}}
    for folders, denied, terms, ends in [
        (("staging", "prod"), "staging/*", {}, False),
        (("staging", "prod"), "staging/*", outside, False),
        (("staging", "prod"), "staging/*", tagged, True),
        (("staging", "prod"), "staging/* staging/db-*", {}, True),
        (("staging/payroll", "prod/payroll"), "staging/*", {}, True),
        (("prod", "staging"), "staging/*", {}, True),
    ]:
        promotion = Promotion(node, folders)
        promotion.sm.tag_resource(SecretId=promotion.source, Tags=[{"Key": "class", "Value": "secret"}])
        promotion.user("staging/* prod/*", denied, **terms)
        assert promotion.ended() == ({"deny"} if ends else set()), (folders, denied, terms)


def test_which_approvals_count(node):
    """A grant is a team, a pattern, and `?` if it is on request."""
    for grants, ends in [
        (["dev staging/*", "dev prod/* ?", "ops prod/*"], False),
        (["dev staging/* ?", "dev prod/* ?", "ops prod/*"], False),
        (["dev staging/* ?", "ops staging/*", "ops prod/*"], False),
        (["dev staging/* ?"], False),
        (["dev staging/* ?", "dev prod/*"], True),
        (["dev staging/* ?", "ops prod/*"], True),
    ]:
        promotion = Promotion(node)
        for team, pattern, *on_request in map(str.split, grants):
            terms = {"Approvers": "security"} if on_request else {}
            put_grant(node, Team=promotion.staging + team, Pattern=promotion.name(pattern), **terms)
        assert promotion.ended() == ({"approval"} if ends else set()), grants


@LONG
def test_a_signed_in_member_of_two_teams_counts_but_no_approval_of_admin(node, provider, promotion):
    dev, ops = new_name("dev"), new_name("ops")
    put_grant(node, Team=ops, Pattern=f"{promotion.prod}/*")
    put_grant(node, Team=ops, Right="admin", Approvers="security")
    for folder in (promotion.staging, promotion.prod):
        put_grant(node, Team=dev, Pattern=f"{folder}/*", Approvers="security")
    assert promotion.ended() == set()
    person = Person(node, provider, dev, ops)
    assert person.email in promotion.compare()["EndedProtections"][0]["Description"]
    assert "__type" not in call(node, None, "DeleteAccessGrant", Team=ops, Right="admin")


def test_a_new_secret_gets_only_the_denies_and_only_from_who_may_set_them(promotion):
    bob = promotion.user("staging/* prod/*")
    arn = promotion.sm.describe_secret(SecretId=promotion.source)["ARN"]
    promotion.protect(allow_statement(ACCOUNT, READ), deny(bob.arn, arn), deny(ACCOUNT, arn + "other"))
    answer = promotion.compare()
    assert (answer["SourcePolicy"], answer["TargetExists"], answer["EndedProtections"]) == ("denies", False, [])
    assert json.loads(answer["ResourcePolicy"])["Statement"] == [deny(bob.arn)]

    answer = promotion.compare(promotion.writer())
    assert "ResourcePolicy" not in answer and answer["NotCarried"] == ["its resource policy"]
    anonymous = "a Deny keeps somebody from the source, but not from the target"
    assert answer["EndedProtections"] == [{"Kind": "deny", "Description": anonymous}]

    promotion.sm.create_secret(Name=promotion.target, SecretString="old")
    answer = promotion.compare()
    assert answer["TargetExists"] and "ResourcePolicy" not in answer
    assert bob.arn.rpartition("/")[2] in answer["EndedProtections"][0]["Description"]


@LONG
def test_a_deny_of_a_session_counts_before_the_person_has_signed_in(node, promotion):
    put_grant(node, Team=new_name("team"), Pattern=f"{promotion.prod}/*")
    promotion.protect(deny(f"arn:aws:sts::{ACCOUNT}:assumed-role/{ROLE}/bob@example.org"))
    assert (promotion.ended(), promotion.ended(promotion.writer())) == (set(), {"deny"})


@LONG
def test_a_deny_that_would_stop_the_copy_itself_is_not_carried(promotion):
    promotion.protect(deny("*", action="secretsmanager:PutSecretValue"))
    answer = promotion.compare()
    assert (answer["EndedProtections"], answer["NotCarried"]) == ([], ["its resource policy"])


@pytest.mark.parametrize("folders", [("one", "other"), ("staging", "prod")])
def test_the_key_is_carried_unless_it_would_lock_out_a_reader_of_the_target(node, folders):
    def with_key() -> Promotion:
        promotion = Promotion(node, folders)
        promotion.sm.update_secret(SecretId=promotion.source, KmsKeyId=key, SecretString="new")
        return promotion

    key = make_key(node)
    promotion = with_key()
    assert promotion.compare().get("KmsKeyId") == (None if "prod" in folders else key)
    promotion.user("prod/*")
    answer = promotion.compare()
    assert ("KmsKeyId" in answer, answer["EndedProtections"], answer["NotCarried"]) == (False, [], ["its KMS key"])
    promotion.user("staging/* prod/*")
    assert ("KmsKeyId" in promotion.compare(), promotion.ended()) == (False, {"key"})

    promotion = with_key()
    promotion.user("staging/* prod/*")
    assert (promotion.compare()["KmsKeyId"], promotion.ended()) == (key, set())
    promotion.sm.create_secret(Name=promotion.target, SecretString="old")
    assert promotion.ended() == {"key"}


@LONG
def test_a_caller_learns_nothing_about_a_copy_that_they_could_not_make(node, promotion):
    absent = f"{promotion.staging}/absent"
    arn = promotion.sm.describe_secret(SecretId=promotion.source)["ARN"]
    for outsider in (promotion.user("prod/*"), new_account_root(node)):
        answers = [promotion.compare(outsider.credentials, SourceId=name) for name in (arn, absent, "no name")]
        assert list(answers[0]) == ["Problem"] and answers == [answers[0]] * 3
    reader = promotion.user("staging/*").credentials
    answers = [promotion.compare(reader, TargetId=name) for name in (promotion.source, absent)]
    assert list(answers[0]) == ["Problem"] and answers[0] == answers[1]
    unprotected = {"SourcePolicy": "none", "EndedProtections": []}
    for name in (promotion.source, absent):
        assert promotion.compare(reader, TargetId=name, AssumeOpenTarget=True) == unprotected
    assert promotion.compare(reader, TargetId=None) == {"SourcePolicy": "none"}


@LONG
@pytest.mark.parametrize("is_deleted", [False, True])
def test_restore_keeps_a_deny_on_the_old_arn_and_refuses_to_end_one_on_the_name(node, promotion, tmp_path, is_deleted):
    bob = promotion.user("staging/*")
    carol = promotion.user("staging/* prod/*", "staging/db-*")
    promotion.protect(deny(bob.arn, promotion.sm.describe_secret(SecretId=promotion.source)["ARN"]))
    snapshot = tmp_path / "snapshot"
    admin_output(node, "operator", "snapshot", "save", snapshot)
    if is_deleted:
        promotion.sm.delete_secret(SecretId=promotion.source, ForceDeleteWithoutRecovery=True)

    old = f"{promotion.source}-old"
    assert restore_secret(node, promotion.source, snapshot, "--as", old).returncode == 0
    assert {outcome(one.sm.get_secret_value, SecretId=old) for one in (bob, carol)} == {"AccessDeniedException"}

    restore = (node, promotion.source, snapshot, "--as", promotion.target)
    message = refusal(restore_secret(*restore))
    assert carol.arn.rpartition("/")[2] in message and "--drop-protection" in message
    assert outcome(promotion.sm.describe_secret, SecretId=promotion.target) == "ResourceNotFoundException"
    assert restore_secret(*restore, "--drop-protection").returncode == 0
    assert outcome(carol.sm.get_secret_value, SecretId=promotion.target) == "ok"


@LONG
def test_a_standby_counts_a_deny_on_the_arn_of_the_primary(tmp_path):
    with running_regions(tmp_path) as regions:
        share_accounts(regions)
        regions.home.client().create_secret(Name="app/payroll", SecretString="1")
        standby = populate(regions)
        arn = regions.home.client().describe_secret(SecretId="app/payroll")["ARN"]
        Promotion(regions.home).user("app/*", "app/payroll-*", Resource=arn)

        def compare(node, source: str) -> dict:
            copies = [{"SourceId": source, "TargetId": "app/salaries"}]
            return json.loads(send(node, "conclave:CompareSecretAccess", {"Copies": copies}).body)["Comparisons"][0]

        wait_for(lambda: compare(regions.away, "app/payroll").get("EndedProtections"), 60, "the replica and the Deny")
        assert standby.region == HOME and compare(standby, arn)["EndedProtections"][0]["Kind"] == "deny"
        assert list(compare(standby, "other/own")) == ["Problem"]
