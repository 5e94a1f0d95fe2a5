"""One successful run of each command that uses the API."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from support.company import create_certificate
from support.functions import Invocation, make_role, register, wait_for_event
from support.grants import OnRequest, put_grant
from support.laptop import Laptop
from support.node import ACCOUNT, Node, new_name, new_value, plain_environment
from support.operator import conclave
from support.runner import Account, running_runner
from support.sign_in import Browser, ScriptedProvider, sign_in
from support.vault import TOKEN, running_vault
from support.waiting import wait_for
from support.watch import WatchProcess


class Client:
    """Runs commands whose first node is dead, with credentials from a `credential_process`."""

    def __init__(self, node: Node, provider: ScriptedProvider, dead: str, folder: Path) -> None:
        self.node = node
        self.provider = provider
        self.folder = folder
        self.sm = node.client()
        self.endpoints = {"AWS_ENDPOINT_URL": dead, "CONCLAVE_ENDPOINTS": f"{dead},{node.endpoint}"}
        key = {"Version": 1, "AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}
        config = self.file(f"[default]\ncredential_process = cat {self.file(json.dumps(key))}\n")
        self.variables = {
            **self.endpoints,
            "AWS_CA_BUNDLE": node.ca_file,
            "AWS_REGION": node.region,
            "AWS_CONFIG_FILE": config,
            "HOME": str(folder),
        }

    def __call__(self, *arguments: object, statuses: tuple = (0,), **variables: str) -> str:
        done = conclave(*arguments, **{**self.variables, **variables})
        assert done.returncode in statuses, done.stdout + done.stderr
        return done.stdout

    def file(self, text: str) -> str:
        path = self.folder / new_name("file")
        path.touch(0o600)
        path.write_text(text)
        return str(path)

    def key_file(self, profile: str = "default") -> str:
        key = f"aws_access_key_id = {self.node.access_key_id}\naws_secret_access_key = {self.node.secret_access_key}"
        return self.file(f"[{profile}]\n{key}\n")

    def secret(self, *values: str) -> str:
        """Creates a secret with these versions, and reads it so that the audit trail names it."""
        name = self.sm.create_secret(Name=new_name(), SecretString=(values or ["first"])[0])["Name"]
        for value in values[1:]:
            self.sm.put_secret_value(SecretId=name, SecretString=value)
        self.value(name)
        return name

    def value(self, name: str) -> str:
        return self.sm.get_secret_value(SecretId=name)["SecretString"]

    def role(self) -> str:
        return make_role(self.node).rpartition("/")[2]

    def person(self) -> str:
        name = new_name("person-")[:40]
        self.provider.add_person(name, groups=["staff"])
        return name

    def signed_in_person(self) -> str:
        name = self.person()
        sign_in(self.node, self.provider, name)
        return name

    def failed_rotation(self) -> str:
        name = self.secret()
        function = register(self.node)
        version = self.sm.rotate_secret(SecretId=name, RotationLambdaARN=function)["VersionId"]
        Invocation(self.node, function).end(error="Broken")
        wait_for_event(self.node, name, version, "stepFailed")
        return name

    @contextmanager
    def started(self, *arguments: object) -> Iterator[WatchProcess]:
        started = WatchProcess(self.folder / "process", plain_environment(**self.variables), *arguments)
        try:
            yield started
        finally:
            started.process.kill()
            started.process.wait()


def with_request(client: Client, who: str, *arguments: str) -> str:
    """Runs `conclave access` as the `person` who has made a request, or as its `approver`."""
    scene = OnRequest(client.node, client.provider)
    put_grant(client.node, Team=scene.team, Right="admin", Approvers=scene.approvers)
    request = scene.person.request(scene.db)
    return client("access", *(word.format(id=request) for word in arguments), **getattr(scene, who).environment)


def apply(client: Client) -> bool:
    team = new_name("team-")[:40]
    client("apply", client.file(json.dumps({"name": team, "grants": [{"team": team, "read": ["a"]}]})), "--yes")
    return team in client("access", "list")


def secret_set(client: Client) -> bool:
    name = new_name()
    client("secret", "set", name, "--generate")
    return bool(client.value(name))


def secret_edit(client: Client) -> bool:
    name = client.secret("old")
    client("secret", "edit", name, EDITOR="sed -i s/old/new/")
    return client.value(name) == "new"


def secret_rollback(client: Client) -> bool:
    name = client.secret("old", "new")
    client("secret", "rollback", name)
    return client.value(name) == "old"


def secret_restore(client: Client) -> bool:
    name = client.secret("old")
    client.sm.delete_secret(SecretId=name)
    client("secret", "restore", name)
    return client.value(name) == "old"


def secret_watch(client: Client) -> bool:
    name = client.secret()
    with client.started("secret", "watch", name) as watch:
        watch.wait_for_log_text("watching for changes")
        client.sm.put_secret_value(SecretId=name, SecretString=new_value())
        return name in watch.lines(1)[0]


def audit_tail(client: Client) -> bool:
    name = client.secret()
    with client.started("audit", "tail", "--secret", name) as tail:
        return wait_for(lambda: client.value(name) and name in tail.output.read_text(), 30, "a record", every=0.5)


def agent(client: Client) -> bool:
    output = client.folder / "output"
    secret = f"{client.secret('text')}={output}"
    client("agent", "--once", "--secret", secret, "--shared-credentials-file", client.key_file())
    return output.read_text() == "text"


def agent_credentials(client: Client) -> bool:
    iam = client.node.client(service="iam")
    user = iam.create_user(UserName=new_name("user"))["User"]
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": user["Arn"]}}
    document = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
    role = iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=document)["Role"]["Arn"]
    key = iam.create_access_key(UserName=user["UserName"])["AccessKey"]
    variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    return "SessionToken" in client("agent", "credentials", "--role-arn", role, **variables)


def import_file(kind: str, text: str, name: str = "KEY") -> Callable[[Client], bool]:
    def run(client: Client) -> bool:
        prefix = new_name() + "/"
        client("import", kind, client.file(text), "--prefix", prefix)
        return client.value(prefix + name) == "text"

    return run


def import_aws(client: Client) -> bool:
    """The source is the destination itself, so each secret is found unchanged."""
    name = client.secret()
    node = client.node
    source = ("--from-endpoint-url", node.endpoint, "--from-region", node.region, "--from-ca-bundle", node.ca_file)
    options = ("--from-profile", "old", "--format", "json")
    output = client("import", "aws", *source, *options, AWS_SHARED_CREDENTIALS_FILE=client.key_file("old"))
    return name in [entry["name"] for entry in json.loads(output)["secrets"]]


def import_vault(client: Client) -> bool:
    prefix = new_name() + "/"
    certificate = create_certificate(client.folder, "vault", hosts=["127.0.0.1"])
    with running_vault(certificate) as vault:
        vault.secrets = {"app": [{"key": "text"}]}
        source = ("--from-address", vault.url, "--from-ca-bundle", certificate, "--mount", "kv")
        client("import", "vault", *source, "--prefix", prefix, VAULT_TOKEN=TOKEN)
    return "text" in client.value(prefix + "app")


def login_and_logout(client: Client) -> bool:
    """As in a profile that was written while the dead node still ran."""
    node = client.node
    laptop = Laptop(client.folder, node, Browser(node, client.provider))
    laptop.config.parent.mkdir()
    laptop.config.write_text(
        f"[profile conclave]\nendpoint_url = {client.endpoints['AWS_ENDPOINT_URL']}\n"
        f"region = {node.region}\nca_bundle = {node.ca_file}\n"
    )
    laptop.login(client.person(), "--profile", "conclave", **client.endpoints)
    return "Ended the session" in laptop.run("logout", "--profile", "conclave", **client.endpoints).stdout


def runner(client: Client) -> bool:
    account = Account(client.node)
    with running_runner(client.node, client.folder, "--endpoint-url", client.endpoints["CONCLAVE_ENDPOINTS"]):
        return account.invoke(account.function("conclave.generated")).error == "Function.InvalidEvent"


def rotation_check(client: Client) -> bool:
    with running_runner(client.node, client.folder):
        return bool(client("rotation", "check", client.secret(), "--function", register(client.node)))


def secret_rotate(client: Client) -> bool:
    with running_runner(client.node, client.folder):
        return "Rotated" in client("secret", "rotate", client.secret(), "--function", register(client.node))


def grant_and_revoke(group: str, *options: str) -> Callable[[Client], bool]:
    def run(client: Client) -> bool:
        arguments = ("--role", client.role(), *options, "--format", "json")
        return all(json.loads(client(group, action, *arguments))["changed"] for action in ("grant", "revoke"))

    return run


def names(make: Callable[[Client], str], *command: str) -> Callable[[Client], bool]:
    """A command whose last argument is made by `make`, and appears in its output."""
    return lambda client: (name := make(client)) in client(*command, name)


def lists(make: Callable[[Client], str], *command: str) -> Callable[[Client], bool]:
    """A command whose output has what `make` made."""
    return lambda client: make(client) in client(*command)


def snapshot_list(client: Client) -> bool:
    assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", client.node.data).returncode == 0
    return json.loads(client("operator", "snapshot", "list", "--format", "json")) is not None


def standby_check(client: Client) -> bool:
    assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", client.node.data).returncode == 0
    # Status 1 reports that no standby is ready; 3 would be no answer.
    return "No region is paired" in client("region", "standby", "check", statuses=(1,))


def access_key(client: Client) -> str:
    iam = client.node.client(service="iam")
    user = iam.create_user(UserName=new_name("user"))["User"]["UserName"]
    return iam.create_access_key(UserName=user)["AccessKey"]["AccessKeyId"]


def with_program(client: Client) -> bool:
    """The program calls the cluster with the settings that it is given."""
    aws = Path(sys.executable).with_name("aws")
    return client("with", aws, "sts", "get-caller-identity", "--query", "Account", "--output", "text") == ACCOUNT + "\n"


def function_name(client: Client) -> str:
    return register(client.node).rpartition(":")[2]


# Each function runs its command, and returns whether it had its effect.
COMMANDS: dict[str, Callable[[Client], Any]] = {
    "access explain": lambda c: c(
        "access", "explain", "--principal", c.role(), "--action", "GetSecretValue", "--resource", c.secret()
    ),
    "access grant": grant_and_revoke("access", "--read", "app/*"),
    "access key create": lambda c: "aws_secret" in c("access", "key", "create", new_name("user"), "--for-sdk"),
    "access key list": lists(access_key, "access", "key", "list"),
    "access key revoke": names(access_key, "access", "key", "revoke"),
    "access list": lambda c: "staff" in c("access", "list"),
    "access request": lambda c: "Requested" in with_request(c, "person", "request", "--admin", "--reason", "{id}"),
    "access requests": lambda c: "pending" in with_request(c, "person", "requests", "{id}"),
    "access approve": lambda c: "Approved" in with_request(c, "approver", "approve", "{id}"),
    "access deny": lambda c: "Denied" in with_request(c, "approver", "deny", "{id}"),
    "access end": lambda c: "Ended" in with_request(c, "person", "end", "{id}"),
    "access offboard": lambda c: "Ended 1 session" in c("access", "offboard", c.signed_in_person(), statuses=(0, 2)),
    "access revoke": grant_and_revoke("access", "--write", "app/*"),
    "access who-can": lambda c: c.role() in c("access", "who-can", c.secret()),
    "agent credentials": agent_credentials,
    "agent run": agent,
    "apply": apply,
    "audit cost": lambda c: c("audit", "cost"),
    "audit export": lists(Client.secret, "audit", "export", "--since", "yesterday"),
    "audit search": names(Client.secret, "audit", "search", "--secret"),
    "audit tail": audit_tail,
    "audit verify": lambda c: c("audit", "verify"),
    "cluster status": lambda c: "leader" in c("cluster", "status"),
    "function create": names(
        lambda _: new_name("function"), "function", "create", "--kind", "generated", "--secret", "app/*"
    ),
    "function delete": names(function_name, "function", "delete"),
    "function list": lists(function_name, "function", "list"),
    "function runner": runner,
    "import aws": import_aws,
    "import env": import_file("env", "KEY=text\n"),
    "import json": import_file("json", '{"KEY": "text"}'),
    "import kubernetes": import_file(
        "kubernetes", "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {KEY: text}\n", "db/KEY"
    ),
    "import properties": import_file("properties", "KEY=text\n"),
    "import yaml": import_file("yaml", "KEY: text\n"),
    "import vault": import_vault,
    "login": login_and_logout,
    "logout": login_and_logout,
    "operator snapshot list": snapshot_list,
    "region list": lambda c: c("region", "list", "--format", "json"),
    "region standby check": standby_check,
    "render": lambda c: c("render", c.file("{{secret:" + c.secret("text") + "}}")) == "text",
    "rotation abandon": names(Client.failed_rotation, "rotation", "abandon"),
    "rotation check": rotation_check,
    "rotation list": lists(Client.failed_rotation, "rotation", "list"),
    "rotation retry": names(Client.failed_rotation, "rotation", "retry"),
    "rotation show": names(Client.failed_rotation, "rotation", "show"),
    "run": lambda c: c("run", "--env", f"KEY={c.secret('text')}", "--", "printenv", "KEY") == "text\n",
    "secret copy": lambda c: "created" in c("secret", "copy", c.secret(), new_name()),
    "secret delete": names(Client.secret, "secret", "delete"),
    "secret diff": lambda c: "equal" in c("secret", "diff", c.secret(), c.secret()),
    "secret edit": secret_edit,
    "secret expires": lambda c: "2099" in c("secret", "expires", c.secret(), "2099-12-31"),
    "secret export": lambda c: c("secret", "export", c.secret('{"KEY": "text"}')) == "KEY='text'\n",
    "secret get": lambda c: c("secret", "get", c.secret("text")) == "text",
    "secret history": lambda c: "AWSCURRENT" in c("secret", "history", c.secret()),
    "secret list": lists(Client.secret, "secret", "list"),
    "secret restore": secret_restore,
    "secret rollback": secret_rollback,
    "secret rotate": secret_rotate,
    "secret set": secret_set,
    "secret usage": names(Client.secret, "secret", "usage"),
    "secret watch": secret_watch,
    "sign-in end": lambda c: "Ended" in c("sign-in", "end", c.signed_in_person()),
    "sign-in grant": grant_and_revoke("sign-in", "--group", "first"),
    "sign-in profile": lambda c: "endpoint_url" in c("sign-in", "profile", "--ca-path", c.node.ca_file),
    "sign-in revoke": grant_and_revoke("sign-in", "--group", "second"),
    "sign-in sessions": lists(Client.signed_in_person, "sign-in", "sessions"),
    # Status 1 reports findings; 3 would be no answer.
    "status": lambda c: "findings" in json.loads(c("status", "--format", "json", statuses=(0, 1))),
    "whoami": lambda c: "arn:aws:iam::" in c("whoami"),
    "with": with_program,
}
