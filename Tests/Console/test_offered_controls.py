"""On every page, a caller who may change nothing is offered no control that changes something or is refused."""

import re

import pytest

from support import functions
from support.admin import admin_output
from support.grants import access, node_with_sign_in, put_grant
from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT
from support.sign_in import MockProvider, sign_in

pytestmark = LONG
SERVICES = ("secretsmanager", "ssm", "iam", "kms", "lambda", "conclave")
LISTING = [f"{service}:{verb}*" for service in SERVICES for verb in ("List", "Describe")]
AUDITING = [
    *LISTING,
    *("iam:Get*", "kms:Get*", "lambda:Get*", "conclave:Get*", "conclave:Search*"),
    *("cloudtrail:LookupEvents", "secretsmanager:GetResourcePolicy"),
]
# The labels of buttons that need no right beyond that of their page. Give any other button `needs`.
HARMLESS = re.compile(
    r"Copy( name| ARN)?|Choose folders|Compare folders|Refresh|Search|Filter|Details|Export CSV|Zoom in|Show .*|Open"
    r"|How to .*|Previous|Next"
)
LABELS = "buttons => buttons.map(button => button.textContent || button.title + ' (icon)')"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node with one of everything that has a page."""
    with (
        MockProvider(tmp_path_factory.mktemp("provider")) as provider,
        node_with_sign_in(tmp_path_factory.mktemp("controls"), provider) as node,
    ):
        admin_output(node, "cluster", "account", "set", ACCOUNT)
        sm, iam = node.client(), node.client(service="iam")
        for name in "dev/shop/db", "prod/shop/db":
            sm.create_secret(Name=name, SecretString="old", Tags=[{"Key": "team", "Value": "shop"}])
            sm.put_secret_value(SecretId=name, SecretString="new")
        function = functions.register(node)
        sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
        functions.Invocation(node, function).end(error="refused")
        node.client(service="ssm").put_parameter(Name="/shop/host", Value="x", Type="String")
        node.client(service="kms").create_key()
        iam.create_group(GroupName="shop")
        managed = iam.create_policy(PolicyName="shop", PolicyDocument=document("kms:ListKeys", Resource="*"))
        iam.attach_group_policy(GroupName="shop", PolicyArn=managed["Policy"]["Arn"])
        access(node, "grant", "--group", "shop", "--read", "dev/*")
        put_grant(node, Team="shop", Pattern="dev/*")
        provider.add_person("ann", groups=["shop"])
        sign_in(node, provider, "ann")
        yield node


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


def kind_of(address):
    """Addresses of one kind differ only in an audit filter, or in the name of a policy."""
    return re.sub(r"(audit\?|policies/).*", r"\1", address)


@pytest.mark.parametrize("actions", [LISTING, AUDITING], ids=["lists", "audits"])
def test_caller_who_may_change_nothing_is_offered_only_harmless_controls(window, user, actions):
    console = window().load()
    console.expand("Use an access key")
    page = console.sign_in(user(document(actions, Resource="*"))).page
    waiting, visited, faults = ["#/overview"], set(), []
    while waiting:
        address = waiting.pop()
        if kind_of(address) in visited:
            continue
        visited.add(kind_of(address))
        console.visit(address)
        page.locator("body:not(:has([data-checking]))").wait_for()
        page.locator("details").evaluate_all("all => all.forEach(each => each.open = true)")
        waiting += page.locator('a[href^="#/"]:visible').evaluate_all("links => links.map(link => link.hash)")
        labels = page.locator("main button:visible:not([aria-pressed])").evaluate_all(LABELS)
        faults += [(address, label) for label in set(labels) if not HARMLESS.fullmatch(label)]
        faults += [
            (address, text) for text in re.findall(".*(?:needs the right|cannot be shown).*", page.inner_text("main"))
        ]
    assert not faults, "\n".join(map(str, faults))
    areas = {"secrets", "environments", "parameters", "rotation", "access", "requests", "keys", "cluster"}
    assert areas <= {re.split("[/?]", address)[1] for address in visited}
