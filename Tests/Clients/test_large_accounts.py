"""A change costs the same in a large account as in a small one, and parallel changes take about one entry of the log each."""
from __future__ import annotations

import itertools
import resource
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.cluster import Cluster
from support.functions import TRUST, policy
from support.identities import as_somebody
from support.keys import neighbour, outcome, user
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.operator import conclave

pytestmark = [pytest.mark.about("iam"), LONG]

# Release 0.8.0 has 2 and more; the same cost is 1.
RATIO_MAX = 1.6
# Terraform's default.
PARALLEL = 10
ALLOW = policy({"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"})


def processor_seconds(node):
    """Of all its threads, by the clock that clock_getcpuclockid(3) gives for a process."""
    return time.clock_gettime(~node.pid << 3 | 2)


def in_parallel(call, arguments):
    with ThreadPoolExecutor(PARALLEL) as pool:
        return list(pool.map(call, arguments))


class Account:
    """With `size` times 200 users, 150 aliases, and 90 grants on one key, each for another user."""

    def __init__(self, node, size):
        self.size, self.root = size, neighbour(node)
        self.iam, self.kms, self.functions = (as_somebody(node, self.root.credentials, service) for service in ("iam", "kms", "lambda"))
        users = in_parallel(lambda number: self.iam.create_user(UserName=f"u{number}")["User"]["Arn"], range(200 * size))
        keys = [self.new_key() for _ in range(3 * size)]
        in_parallel(lambda number: self.kms.create_alias(AliasName=f"alias/{number}", TargetKeyId=keys[number // 50]), range(150 * size))
        self.granted, self.other, self.grantee = self.new_key(), self.new_key(), user(node, of=self.root)
        in_parallel(self.grant, [*users[:90 * size], self.grantee.arn])

    def new_key(self):
        return self.kms.create_key()["KeyMetadata"]["Arn"]

    def grant(self, arn):
        return self.kms.create_grant(KeyId=self.granted, GranteePrincipal=arn, Operations=["Encrypt"])["GrantId"]


@pytest.fixture(scope="module")
def quiet(tmp_path_factory):
    made = Node(tmp_path_factory.mktemp("large"), log_level="info")
    made.init()
    try:
        yield made.start()
    finally:
        made.end()


@pytest.fixture(scope="module")
def accounts(quiet):
    return Account(quiet, 1), Account(quiet, 10)


def assert_same_cost(node, accounts, work):
    """The two accounts alternate, so that whatever else the machine does slows both."""
    def cost(account):
        before = processor_seconds(node)
        work(account)
        return processor_seconds(node) - before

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
    "work", [create_and_delete_user, create_and_delete_alias, create_and_revoke_grant, list_aliases, list_grants, encrypt_by_grant_after_a_change])
def test_it_costs_the_same_in_an_account_ten_times_as_large(quiet, accounts, work):
    assert_same_cost(quiet, accounts, work)


@pytest.mark.timeout(1800)
def test_so_do_roles_policies_keys_and_functions(quiet, accounts):
    def new_role(account, name):
        return account.iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(TRUST))["Role"]["Arn"]

    def new_function(account, name):
        account.functions.create_function(FunctionName=name, Runtime="provided.al2023", Handler="conclave.generated", Code={}, Role=account.role)

    for account in accounts:
        account.role = new_role(account, "functions")

        def fill(number, account=account):
            new_role(account, f"r{number}")
            made = account.iam.create_policy(PolicyName=f"p{number}", PolicyDocument=ALLOW)["Policy"]["Arn"]
            account.iam.attach_role_policy(RoleName=f"r{number}", PolicyArn=made)
            new_function(account, f"f{number}")
            for _ in range(3):
                account.new_key()

        in_parallel(fill, range(90 * account.size))

    def role_and_policy(account):
        new_role(account, "new")
        made = account.iam.create_policy(PolicyName="new", PolicyDocument=ALLOW)["Policy"]["Arn"]
        account.iam.attach_role_policy(RoleName="new", PolicyArn=made)
        account.iam.detach_role_policy(RoleName="new", PolicyArn=made)
        account.iam.delete_policy(PolicyArn=made)
        account.iam.delete_role(RoleName="new")

    def function(account):
        new_function(account, "new")
        account.functions.delete_function(FunctionName="new")

    for work in (role_and_policy, function, Account.new_key):
        assert_same_cost(quiet, accounts, work)


@pytest.mark.timeout(900)
def test_pages_have_each_alias_key_and_grant_once(accounts):
    account = accounts[0]
    for operation, member, name, members in (
        ("list_aliases", "Aliases", "AliasName", {}), ("list_keys", "Keys", "KeyId", {}),
        ("list_grants", "Grants", "GrantId", {"KeyId": account.granted}),
    ):
        whole = [item[name] for item in getattr(account.kms, operation)(Limit=1000, **members)[member]]
        pages = account.kms.get_paginator(operation).paginate(PaginationConfig={"PageSize": 2}, **members)
        assert [item[name] for page in pages for item in page[member]] == whole == sorted(set(whole))
        assert len(whole) > 5


def test_pages_have_each_policy_once_also_beside_one_of_aws_with_its_name(quiet):
    iam = as_somebody(quiet, neighbour(quiet).credentials, "iam")
    own = [iam.create_policy(PolicyName=name, PolicyDocument=ALLOW)["Policy"]["Arn"] for name in ("a", "AdministratorAccess", "b", "b-1", "z")]
    for scope in ("All", "Local"):
        pages = iam.get_paginator("list_policies").paginate(Scope=scope, PaginationConfig={"PageSize": 1})
        listed = [item["Arn"] for page in pages for item in page["Policies"]]
        assert listed == [item["Arn"] for item in iam.list_policies(Scope=scope)["Policies"]]
        assert [arn for arn in listed if arn in own] == own


# -- parallel changes


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    # The anchors of an audit trail would count as entries.
    made = Cluster(tmp_path_factory.mktemp("parallel"), options=["--audit", "false"])
    try:
        yield made.start()
    finally:
        made.end()


@pytest.mark.timeout(600)
@pytest.mark.parametrize("service", ["iam", "kms"])
@pytest.mark.parametrize(("node_count", "entries_max"), [(1, 1.15), (3, 2)])
def test_parallel_changes_take_about_one_log_entry_each(cluster, service, node_count, entries_max):
    admin, count = user(cluster.nodes[0], "iam:*", "kms:*"), 120
    clients = [as_somebody(node, admin.credentials, service) for node in cluster.nodes[-node_count:]]

    def change(client):
        return client.create_user(UserName=new_name("user")) if service == "iam" else client.create_key()

    def applied():
        return max(member.applied or 0 for member in cluster.status().members)

    before = applied()
    in_parallel(change, itertools.islice(itertools.cycle(clients), count))
    entries = (applied() - before) / count
    print(f"{service} through {node_count}: {entries:.2f} entries a call")
    assert 0.8 < entries < entries_max


@pytest.mark.timeout(600)
def test_a_stream_of_changes_through_the_leader_holds_up_no_revocation_and_no_secret(cluster):
    leader, (follower, _) = cluster.leader_and_others()
    busy, name = user(leader, "iam:CreateUser"), new_name()
    iam, key = as_somebody(leader, busy.credentials, "iam"), busy.credentials["AccessKeyId"]
    made = []

    def stream():
        while (result := outcome(iam.create_user, UserName=new_name("user"))) == "ok":
            made.append(result)
        return result

    with ThreadPoolExecutor(PARALLEL) as pool:
        streams = [pool.submit(stream) for _ in range(PARALLEL)]
        try:
            leader.client().create_secret(Name=name)
            for node in (leader, follower) * 3:
                node.client().put_secret_value(SecretId=name, SecretString=new_value())
        finally:
            follower.client(service="iam").update_access_key(UserName=busy.arn.rsplit("/", 1)[1], AccessKeyId=key, Status="Inactive")
        # Calls that were waiting for their turn are decided when it comes: at most their answers were still on the way.
        answered = len(made)
        assert {one.result() for one in streams} == {"InvalidClientTokenId"}
    assert len(made) <= answered + PARALLEL and len(made) < 1_000


def test_import_takes_time_in_proportion_to_its_bad_lines(quiet, tmp_path):
    def seconds(count):
        file = tmp_path / f"{count}.env"
        file.write_text("this is no variable\n" * count)
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        done = conclave("import", "env", file, "--dry-run", "--format", "json", **quiet.client_environment())
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        assert done.returncode == 1 and f'"line {count}"' in done.stdout
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    few, many = seconds(3_000), seconds(30_000)
    print(f"import: {few:.2f} s and {many:.2f} s")
    assert many < 20 * few
