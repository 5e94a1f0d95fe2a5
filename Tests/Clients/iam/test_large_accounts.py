"""A change costs the same in a large account as in a small one."""

from __future__ import annotations

import statistics
import time

import pytest

from support.functions import TRUST, policy
from support.identities import client_with_credentials
from support.keys import new_account_root, user
from support.large_accounts import in_parallel
from support.marks import LONG
from support.node import new_name

pytestmark = [pytest.mark.about("iam"), LONG]

# Maximum ratio of the large account's cost to the small account's. Equal cost is 1.
RATIO_MAX = 1.6
ALLOW = policy({"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"})


def cpu_seconds(node):
    """Returns the CPU time of all the node's threads, from the process clock that clock_getcpuclockid(3)
    would return.
    """
    return time.clock_gettime(~node.pid << 3 | 2)


class Account:
    """An account with `size` times 200 users, 150 aliases and 90 grants on one key, each grant for a different user."""

    def __init__(self, node, size):
        self.size = size
        self.root = new_account_root(node)
        self.iam, self.kms, self.functions = (
            client_with_credentials(node, self.root.credentials, service) for service in ("iam", "kms", "lambda")
        )
        users = in_parallel(
            lambda number: self.iam.create_user(UserName=f"u{number}")["User"]["Arn"], range(200 * size)
        )
        keys = [self.new_key() for _ in range(3 * size)]
        in_parallel(
            lambda number: self.kms.create_alias(AliasName=f"alias/{number}", TargetKeyId=keys[number // 50]),
            range(150 * size),
        )
        self.granted, self.other, self.grantee = self.new_key(), self.new_key(), user(node, of=self.root)
        in_parallel(self.grant, [*users[: 90 * size], self.grantee.arn])

    def new_key(self):
        return self.kms.create_key()["KeyMetadata"]["Arn"]

    def grant(self, arn):
        return self.kms.create_grant(KeyId=self.granted, GranteePrincipal=arn, Operations=["Encrypt"])["GrantId"]


@pytest.fixture(scope="module")
def accounts(quiet_node):
    return Account(quiet_node, 1), Account(quiet_node, 10)


def assert_same_cost(node, accounts, work):
    """Measures the two accounts alternately, so that other load on the machine slows both equally."""

    def cost(account):
        before = cpu_seconds(node)
        work(account)
        return cpu_seconds(node) - before

    small, large = map(statistics.median, zip(*([cost(account) for account in accounts] for _ in range(40))))
    print(f"{work.__name__}: {small * 1000:.2f} ms, and {large * 1000:.2f} ms in the large account")
    assert large < RATIO_MAX * small


def create_and_delete_user(account):
    account.iam.create_user(UserName="new")
    account.iam.delete_user(UserName="new")


def create_and_delete_alias(account):
    account.kms.create_alias(AliasName="alias/new", TargetKeyId=account.other)
    account.kms.delete_alias(AliasName="alias/new")


def create_and_revoke_grant(account):
    account.kms.revoke_grant(KeyId=account.granted, GrantId=account.grant(account.root.arn))


def list_aliases(account):
    assert len(account.kms.list_aliases()["Aliases"]) == 50


def list_grants(account):
    assert len(account.kms.list_grants(KeyId=account.granted)["Grants"]) == 50


def encrypt_by_grant_after_a_change(account):
    account.kms.update_key_description(KeyId=account.other, Description=new_name())
    account.grantee.kms.encrypt(KeyId=account.granted, Plaintext=b"x")


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "work",
    [
        create_and_delete_user,
        create_and_delete_alias,
        create_and_revoke_grant,
        list_aliases,
        list_grants,
        encrypt_by_grant_after_a_change,
    ],
)
def test_cost_is_the_same_in_an_account_ten_times_as_large(quiet_node, accounts, work):
    assert_same_cost(quiet_node, accounts, work)


@pytest.mark.timeout(1800)
def test_role_policy_key_and_function_cost_is_independent_of_account_size(quiet_node, accounts):
    def new_role(account, name):
        return account.iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(TRUST))["Role"]["Arn"]

    def new_function(account, name):
        account.functions.create_function(
            FunctionName=name, Runtime="provided.al2023", Handler="conclave.generated", Code={}, Role=account.role
        )

    for account in accounts:
        account.role = new_role(account, "functions")

        def fill(number, account=account):
            new_role(account, f"r{number}")
            policy_arn = account.iam.create_policy(PolicyName=f"p{number}", PolicyDocument=ALLOW)["Policy"]["Arn"]
            account.iam.attach_role_policy(RoleName=f"r{number}", PolicyArn=policy_arn)
            new_function(account, f"f{number}")
            for _ in range(3):
                account.new_key()

        in_parallel(fill, range(90 * account.size))

    def role_and_policy(account):
        new_role(account, "new")
        policy_arn = account.iam.create_policy(PolicyName="new", PolicyDocument=ALLOW)["Policy"]["Arn"]
        account.iam.attach_role_policy(RoleName="new", PolicyArn=policy_arn)
        account.iam.detach_role_policy(RoleName="new", PolicyArn=policy_arn)
        account.iam.delete_policy(PolicyArn=policy_arn)
        account.iam.delete_role(RoleName="new")

    def function(account):
        new_function(account, "new")
        account.functions.delete_function(FunctionName="new")

    for work in (role_and_policy, function, Account.new_key):
        assert_same_cost(quiet_node, accounts, work)


@pytest.mark.timeout(900)
def test_pagination_returns_each_alias_key_and_grant_once(accounts):
    account = accounts[0]
    for operation, member, name, members in (
        ("list_aliases", "Aliases", "AliasName", {}),
        ("list_keys", "Keys", "KeyId", {}),
        ("list_grants", "Grants", "GrantId", {"KeyId": account.granted}),
    ):
        whole = [item[name] for item in getattr(account.kms, operation)(Limit=1000, **members)[member]]
        pages = account.kms.get_paginator(operation).paginate(PaginationConfig={"PageSize": 2}, **members)
        assert [item[name] for page in pages for item in page[member]] == whole == sorted(set(whole))
        assert len(whole) > 5


def test_pagination_returns_each_policy_once_despite_an_aws_name_clash(quiet_node):
    iam = client_with_credentials(quiet_node, new_account_root(quiet_node).credentials, "iam")
    own = [
        iam.create_policy(PolicyName=name, PolicyDocument=ALLOW)["Policy"]["Arn"]
        for name in ("a", "AdministratorAccess", "b", "b-1", "z")
    ]
    for scope in ("All", "Local"):
        pages = iam.get_paginator("list_policies").paginate(Scope=scope, PaginationConfig={"PageSize": 1})
        listed = [item["Arn"] for page in pages for item in page["Policies"]]
        assert listed == [item["Arn"] for item in iam.list_policies(Scope=scope)["Policies"]]
        assert [arn for arn in listed if arn in own] == own
