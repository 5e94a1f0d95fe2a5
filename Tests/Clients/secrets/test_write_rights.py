"""PutSecretValue is first authorized against the node's local state. A lagging node must respond exactly as an
up-to-date node would.
"""

from __future__ import annotations

import pytest

from support.functions import policy
from support.keys import allow_statement, user
from support.node import new_token, new_value, with_options

pytestmark = pytest.mark.about("secrets", "iam")

PUT = "secretsmanager:PutSecretValue"
ALLOWED = policy(
    {"Effect": "Allow", "Action": PUT, "Resource": "*", "Condition": {"Null": {"aws:ResourceTag/frozen": "true"}}}
)
DENIED = "AccessDeniedException"


class Writer:
    """A user who may write one secret, and who sends the writes through a follower that has not seen the latest
    changes.
    """

    def __init__(self, cluster, name):
        leader, (self.follower, _) = cluster.leader_and_others()
        self.sm = leader.client()
        self.iam = leader.client(service="iam")
        self.name = name
        ann = user(leader)
        self.arn = ann.arn
        self.user = ann.arn.rpartition("/")[2]
        self.key = ann.credentials["AccessKeyId"]
        self.signer = with_options(
            leader.signer, access_key_id=self.key, secret_access_key=ann.credentials["SecretAccessKey"]
        )
        self.allow()
        self.create()

    def allow(self):
        self.iam.put_user_policy(UserName=self.user, PolicyName="write", PolicyDocument=ALLOWED)

    def create(self):
        self.sm.create_secret(Name=self.name, SecretString=new_value())

    def delete(self):
        self.sm.delete_secret(SecretId=self.name, ForceDeleteWithoutRecovery=True)

    def put_after(self, *changes):
        """Pauses the follower, applies `changes` on the leader, sends a write, and resumes the follower.

        The request therefore waits in the follower's socket alongside the replicated changes. Returns "ok" or the error
        code.
        """
        # A list call makes the follower apply all earlier writes.
        self.follower.client().list_secrets(MaxResults=1)
        self.token = new_token()
        members = {"SecretId": self.name, "SecretString": new_value(), "ClientRequestToken": self.token}
        with self.follower.connect() as connection:
            self.follower.pause()
            try:
                for change in changes:
                    change()
                connection.send(self.follower.sign("PutSecretValue", members, by=self.signer).render())
            finally:
                self.follower.resume()
            answer = connection.read_answer()
        return "ok" if answer.status == 200 else answer.code

    def is_written(self):
        return self.token in {
            row["VersionId"] for row in self.sm.list_secret_version_ids(SecretId=self.name)["Versions"]
        }


@pytest.mark.parametrize("way", ["identity policy", "tag", "resource policy"])
def test_revoking_and_granting_a_permission_apply_immediately(cluster, name, way):
    ann = Writer(cluster, name)
    denial = policy({**allow_statement(ann.arn, PUT), "Effect": "Deny"})
    revoke, grant = {
        "identity policy": (lambda: ann.iam.delete_user_policy(UserName=ann.user, PolicyName="write"), ann.allow),
        "tag": (
            lambda: ann.sm.tag_resource(SecretId=name, Tags=[{"Key": "frozen", "Value": "yes"}]),
            lambda: ann.sm.untag_resource(SecretId=name, TagKeys=["frozen"]),
        ),
        "resource policy": (
            lambda: ann.sm.put_resource_policy(SecretId=name, ResourcePolicy=denial),
            lambda: ann.sm.delete_resource_policy(SecretId=name),
        ),
    }[way]
    for _ in range(3):
        assert (ann.put_after(revoke), ann.is_written()) == (DENIED, False)
        assert (ann.put_after(grant), ann.is_written()) == ("ok", True)


def test_deactivating_an_access_key_applies_immediately(cluster, name):
    ann = Writer(cluster, name)
    answer = ann.put_after(lambda: ann.iam.update_access_key(UserName=ann.user, AccessKeyId=ann.key, Status="Inactive"))
    assert (answer, ann.is_written()) == ("UnrecognizedClientException", False)


def test_write_goes_to_the_secret_that_currently_has_the_name(cluster, name):
    ann = Writer(cluster, name)
    assert (ann.put_after(ann.delete, ann.create), ann.is_written()) == ("ok", True)
    assert ann.put_after(ann.delete) == "ResourceNotFoundException"
    assert (ann.put_after(ann.create), ann.is_written()) == ("ok", True)


def test_revoked_caller_does_not_learn_that_the_secret_is_missing(cluster, name):
    ann = Writer(cluster, name)
    ann.delete()
    assert ann.put_after(lambda: ann.iam.delete_user_policy(UserName=ann.user, PolicyName="write")) == DENIED
