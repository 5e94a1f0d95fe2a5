"""Audit records as sentences, on the home page, the Audit page and the Activity tabs."""

from __future__ import annotations

import csv
import io
import json
import re
from pathlib import Path

import pytest
from botocore.exceptions import ClientError
from browser import HOSTILE, Console
from looks import check_accessibility
from playwright.sync_api import Locator, expect

from support.grants import Person, node_with_sign_in
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave
from support.sign_in import MockProvider

pytestmark = pytest.mark.about("audit")

# Returns, for each action, the phrase of each of its conditions.
PHRASES = """async () => {
    const { PHRASES } = await import("/console/audit/phrases/phrases.js");
    return Object.fromEntries([...PHRASES].map(([name, each]) => [name, each.length ? { otherwise: each } : each]));
}"""
# Renders records of ann's, which have only the given members. `phrase` replaces the action's phrases.
SENTENCES = """async records => {
    const [{ PHRASES }, { sentence }] = await Promise.all(
        ["phrases/phrases", "sentences"].map(name => import(`/console/audit/${name}.js`)));
    const bare = {
        userIdentity: { type: "IAMUser", userName: "ann" }, eventSource: "conclave", eventType: "AwsApiCall",
        outcome: "ok", secrets: [], resources: [], requestParameters: null, additionalEventData: {},
    };
    return records.map(({ phrase, ...record }) => {
        if (phrase) PHRASES.set(record.eventName, phrase);
        return sentence({ ...bare, ...record }).textContent;
    });
}"""


def sentences(console: Console) -> Locator:
    return console.active_area.locator(".sentence")


def exported(console: Console) -> list[dict[str, str]]:
    console.press("Export CSV")
    with console.page.expect_download() as download:
        console.press("Download")
    console.press("Close")
    return list(csv.DictReader(io.StringIO(Path(download.value.path()).read_text("utf-8-sig"))))


def test_every_audit_action_has_a_sentence_for_every_outcome(window):
    reference = json.loads(conclave("dump-reference").stdout)
    actions = {*reference["operations"], *(action["name"] for action in reference["actions"])}
    page = window().load().page
    phrases = page.evaluate(PHRASES)
    assert sorted(actions - set(phrases)) == [], "add a phrase in pages/audit/phrases"
    assert sorted(set(phrases) - actions) == [], "no action has this name; remove its phrase"
    assert [name for name, conditions in phrases.items() if list(conditions)[-1] != "otherwise"] == []

    outcomes = ("ok", "denied", "failed", "unknown", "ResourceNotFoundException")
    every = sorted({phrase for conditions in phrases.values() for phrase in conditions.values()})
    texts = page.evaluate(
        SENTENCES, [{"eventName": "Any", "phrase": phrase, "outcome": each} for phrase in every for each in outcomes]
    )
    assert [text for text in texts if re.search(r"undefined|null|[{}]|  | $|[a-z][A-Z]", text)] == []
    for index, phrase in enumerate(every):
        done, denied, *others = texts[index * len(outcomes) : (index + 1) * len(outcomes)]
        if phrase[0].isupper() or phrase.startswith("could not "):
            assert {denied, *others} == {done}
        else:
            assert denied.startswith("ann was not allowed to ")
            assert all(text.startswith("ann tried to ") for text in others)


@LONG
def test_sentences_of_rare_records(window):
    cluster = {"userIdentity": {"type": "AWSService"}, "eventType": "AwsServiceEvent"}
    secret = {"secrets": ["db"], "resources": [{"ARN": f"arn:aws:secretsmanager:r:{ACCOUNT}:secret:db-AbCdEf"}]}
    promotion = {"eventName": "PromoteRegion", "additionalEventData": {"from": "eu-west-1"}}
    cases = {
        "The cluster started to rotate db, because an approved access has ended": {
            "eventName": "RotateAfterAccess",
            **cluster,
            **secret,
        },
        "The cluster could not send a change of db to a replica": {
            "eventName": "ReplicationSent",
            "outcome": "failed",
            **cluster,
            **secret,
        },
        "ann previewed taking over from eu-west-1": {**promotion, "readOnly": True},
        "ann took over from eu-west-1": {**promotion, "readOnly": False},
        f"ann gave team {HOSTILE} read on {HOSTILE}": {
            "eventName": "PutAccessGrant",
            "requestParameters": {"team": HOSTILE, "right": "read", "pattern": HOSTILE},
        },
        "ann called PolishSecret on db": {"eventName": "PolishSecret", **secret},
        "ann was not allowed to call constructor": {"eventName": "constructor", "outcome": "denied"},
        "The cluster recorded SecretPolished": {"eventName": "SecretPolished", **cluster},
        "ann tried to give a person the right to read": {
            "eventName": "PutAccessGrant",
            "outcome": "failed",
            "requestParameters": {"team": {"id": "planted"}, "right": [1], "pattern": 7, "durationSeconds": "x"},
        },
    }
    assert window().load().sign_in().page.evaluate(SENTENCES, list(cases.values())) == list(cases)


@LONG
def test_the_pages_tell_what_happened_and_what_did_not(window, fresh_node):
    sm, iam, kms, ssm = (fresh_node.client(service=each) for each in ("secretsmanager", "iam", "kms", "ssm"))
    for name in "shop/db", "shop/card":
        sm.create_secret(Name=name, SecretString="x")
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/shop", TargetKeyId=key)
    ssm.put_parameter(Name="/shop/pin", Value="1", Type="SecureString", KeyId=key)
    iam.create_user(UserName="app", Path="/shop/")
    policy = {
        "Version": "2012-10-17",
        "Statement": [
            {"Effect": "Allow", "Action": "secretsmanager:BatchGetSecretValue", "Resource": "*"},
            {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": fresh_node.arn("shop/db*")},
        ],
    }
    iam.put_user_policy(UserName="app", PolicyName="db", PolicyDocument=json.dumps(policy))
    app = client_with_credentials(fresh_node, iam.create_access_key(UserName="app")["AccessKey"])
    app.batch_get_secret_value(SecretIdList=["shop/db", "shop/card"])
    with pytest.raises(ClientError):
        app.delete_secret(SecretId="shop/db")
    with pytest.raises(ClientError):
        sm.put_secret_value(SecretId="shop/gone", SecretString="x")
    sm.put_secret_value(SecretId="shop/db", SecretString="y", VersionStages=["AWSPENDING"])
    ssm.get_parameters(Names=["/shop/pin"], WithDecryption=True)

    changes = [
        "root stored a version of shop/db",
        "root created an access key for the user app",
        "root gave the user app the policy db",
        "root created the user app",
        "root set the parameter /shop/pin",
        f"root created the alias shop for the key {key}",
        f"root created the key {key}",
        "root created shop/card",
    ]
    console = window(fresh_node).load().sign_in()
    expect(sentences(console)).to_have_text(changes)
    console.go("audit")
    expect(sentences(console)).to_contain_text(
        [
            "root read the parameter /shop/pin",
            changes[0],
            "root tried to change the value of shop/gone",
            "app was not allowed to delete shop/db",
            re.compile(r"^app asked for shop/\w+ and 1 more, and got 1 value$"),
            *changes[1:],
        ]
    )
    console.assert_no_text("PutSecretValue")
    check_accessibility(console, "audit-sentences")
    console.press("Details DeleteSecret by app")
    expect(console.active_area.locator("h2")).to_have_text("DeleteSecret")
    console.press("Close")
    console.go("secrets", "shop/db", "activity", person="root")
    expect(sentences(console)).to_have_text(["root stored a version of this secret", "root created this secret"])
    console.go("parameters", "/shop/pin", "activity")
    expect(sentences(console)).to_have_text(["root read this parameter", "root set this parameter"])


@LONG
def test_a_conditional_write_is_a_change_only_once_it_is_current(window, fresh_node):
    sm = fresh_node.client()
    first = sm.create_secret(Name="db", SecretString="x")["VersionId"]
    draft = sm.put_secret_value(SecretId="db", SecretString="y", VersionStages=["CONCLAVE_EDIT"])["VersionId"]
    console = window(fresh_node).load().sign_in()
    expect(sentences(console)).to_have_text(["root stored a version of db", "root created db"])
    sm.update_secret_version_stage(
        SecretId="db", VersionStage="AWSCURRENT", MoveToVersionId=draft, RemoveFromVersionId=first
    )
    sm.update_secret_version_stage(SecretId="db", VersionStage="CONCLAVE_EDIT", RemoveFromVersionId=draft)
    console.go("overview")
    expect(sentences(console)).to_have_text(["root changed the value of db", "root created db"])


@LONG
def test_a_person_is_named_once_and_a_session_with_its_role(window, tmp_path):
    (tmp_path / "node").mkdir()
    with MockProvider(tmp_path) as provider, node_with_sign_in(tmp_path / "node", provider) as node:
        granted = conclave("access", "grant", "--team", "shop", "--write", "shop/*", **node.client_environment())
        assert granted.returncode == 0, granted.stderr
        Person(node, provider, "shop", email="ben@example.org").sm.create_secret(Name="shop/db", SecretString="x")
        iam, trust = node.client(service="iam"), document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
        role = iam.create_role(RoleName="deploy", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        iam.create_user(UserName="ci")
        iam.put_user_policy(UserName="ci", PolicyName="all", PolicyDocument=document("sts:*", Resource="*"))
        sts = client_with_credentials(node, iam.create_access_key(UserName="ci")["AccessKey"], "sts")
        session = sts.assume_role(RoleArn=role, RoleSessionName="ann@example.org")["Credentials"]
        with pytest.raises(ClientError):
            client_with_credentials(node, session).get_secret_value(SecretId="shop/db")

        console = window(node).load("audit", secret="shop/db")
        console.expand("access key")
        console.sign_in()
        expect(console.active_area.locator('td[data-label="Event"]')).to_have_text(
            [
                "ann@example.org as deploy was not allowed to read shop/dbfrom 127.0.0.1",
                "ben@example.org created shop/dbfrom 127.0.0.1",
            ]
        )
        row = exported(console)[1]
        assert (row["action"], row["role"]) == ("CreateSecret", "conclave-people")
        assert row["caller"] == row["caller_arn"].rpartition("/")[2]


@LONG
def test_the_filter_finds_what_the_command_finds(window, fresh_node):
    sm, ssm = fresh_node.client(), fresh_node.client(service="ssm")
    names = ("prod/shop/db", "prod/shop/deep/key", "prod/shopping/db")
    arn, *_ = [sm.create_secret(Name=name, SecretString="x")["ARN"] for name in names]
    for name in names:
        ssm.put_parameter(Name=f"/{name}", Value="x", Type="String")
    counts = {
        "prod/shop/": 2,
        "prod/shop/*": 2,
        "prod/shop*": 3,
        "prod/shop": 0,
        "prod/shop/db": 1,
        arn: 1,
        f"{arn.partition('prod/')[0]}prod/shop/": 2,
        "ssm:/prod/shop/": 2,
        "ssm:prod/shop/": 2,
        "ssm:/prod/shop/*": 2,
        "ssm:/prod/shop": 0,
        "ssm:/prod/shop/db": 1,
        f"arn:aws:ssm:{arn.split(':')[3]}:{ACCOUNT}:parameter/prod/shop/db": 1,
        "/prod/shop/": 0,
    }
    console = window(fresh_node).load("audit").sign_in()
    for text, count in counts.items():
        found = conclave("audit", "search", "--secret", text, "--format", "json", **fresh_node.client_environment())
        assert found.returncode == 0, found.stderr
        by_command = {json.loads(line)["eventID"] for line in found.stdout.splitlines()}
        console.enter("Secret", text)
        console.press("Search")
        console.assert_text(f"{count} match")
        assert {row["event_id"] for row in exported(console)} == by_command and len(by_command) == count, text
    console.assert_text("For a parameter, write ssm: before its name.")
    console.go("audit", secret="prod/shop")
    console.assert_text("For a folder, end its name with a slash.")
