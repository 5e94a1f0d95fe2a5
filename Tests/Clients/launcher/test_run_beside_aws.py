"""The example application uses Conclave and an S3 store, and neither server gets what is meant for the other."""

from __future__ import annotations

import hashlib
import json
import re
import shlex
import shutil
import ssl
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import parse_qs

import pytest
from botocore.exceptions import ClientError

from support.app_tokens import create_token
from support.ci_jobs import CLAIMS, JobIssuer
from support.example import example_application
from support.grants import access
from support.laptop import Laptop
from support.manual import Terminal
from support.marks import LONG
from support.metrics import refused_requests
from support.node import new_name
from support.operator import conclave
from support.s3 import ROLE, Moto, S3Proxy
from support.sign_in import Browser, ScriptedProvider, enable

pytestmark = [pytest.mark.about("launcher", "login", "explain"), LONG]

KEY_ID = "AKIASHOPRECEIPTS2345"
KEY = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": "secret-for-the-store"}
KEY_LINES = "".join(f"{name.lower()} = {value}\n" for name, value in KEY.items())
AWS_REGION = "eu-west-1"
REGION = {"AWS_REGION": AWS_REGION, "AWS_DEFAULT_REGION": AWS_REGION}
POD_TOKEN = "token.for.aws"


@dataclass
class AWSSettings:
    """Where the shop's settings for AWS are: in inherited variables, in files below its home, or in Conclave."""

    variables: dict[str, str] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)
    stored: dict[str, str] = field(default_factory=dict)


SETTINGS = {
    "empty-home": AWSSettings(stored=KEY | REGION),
    "default-profile": AWSSettings(
        files={".aws/credentials": f"[default]\n{KEY_LINES}", ".aws/config": f"[default]\nregion = {AWS_REGION}\n"}
    ),
    "named-profile": AWSSettings(
        {"AWS_PROFILE": "work"}, {".aws/config": f"[profile work]\nregion = {AWS_REGION}\n{KEY_LINES}"}
    ),
    "configure-aws-credentials": AWSSettings(KEY | REGION | {"AWS_SESSION_TOKEN": "session-at-the-store"}),
    "key-variables": AWSSettings(KEY, stored=REGION),
    "region-variables": AWSSettings(REGION, stored=KEY),
    "pod": AWSSettings(REGION | {"AWS_WEB_IDENTITY_TOKEN_FILE": "token", "AWS_ROLE_ARN": ROLE}, {"token": POD_TOKEN}),
}


@pytest.fixture(scope="module")
def node(audited_node):
    return audited_node


@pytest.fixture(scope="module")
def issuer(node, tmp_path_factory):
    with JobIssuer(tmp_path_factory.mktemp("issuer")) as issuer:
        options = ("--ca-file", issuer.ca_file, "--data-dir", node.data)
        conclave("operator", "provider", "allow", issuer.url, *options).check_returncode()
        yield issuer


@pytest.fixture(scope="module")
def provider(node, tmp_path_factory):
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as provider:
        enable(node, provider)
        provider.add_person("ann", groups=["shop"])
        yield provider


@pytest.fixture(scope="module")
def s3(tmp_path_factory):
    store = Moto(tmp_path_factory.mktemp("store"))
    proxy = S3Proxy(store)
    yield proxy
    proxy.end()
    store.end()


@pytest.fixture(scope="module")
def shop(node, tmp_path_factory):
    with example_application(node, tmp_path_factory.mktemp("shop")) as shop:
        shop.terminal.run(f"cd {shop.directory}; psql --quiet --file setup.sql")
        yield shop


class Deployment:
    """The shop's .env file, imported into a new folder, and a new bucket."""

    def __init__(self, shop, s3, settings):
        self.shop = shop
        self.s3 = s3
        self.settings = settings
        self.bucket = s3.store.new_bucket()
        self.folder = new_name("dev/") + "/"
        # The endpoints are explicit, so that no mistake can reach the real AWS.
        self.variables = settings.variables | {
            "AWS_ENDPOINT_URL_S3": s3.url,
            # The proxy reads no chunked bodies.
            "AWS_REQUEST_CHECKSUM_CALCULATION": "when_required",
            "AWS_CA_BUNDLE": str(s3.store.authority.file),
        }
        if "token" in settings.files:
            self.variables["AWS_ENDPOINT_URL_STS"] = s3.url
        stored = settings.stored | {"RECEIPTS_BUCKET": self.bucket}
        shop.terminal.run(
            "rm -f .conclave.yaml; cat .env - > all.env\n"
            f"conclave import env all.env --prefix {self.folder} --write-project-file",
            typed="".join(f"{name}={value}\n" for name, value in stored.items()),
        )

    def install(self, home: Path):
        for name in ("shop.py", ".conclave.yaml"):
            shutil.copy(self.shop.directory / name, home)
        script = "#!/bin/sh\nenv > variables\nexec python3 shop.py\n"
        for name, text in (self.settings.files | {"deploy.sh": script}).items():
            (home / name).parent.mkdir(exist_ok=True)
            (home / name).touch(0o700)
            (home / name).write_text(text)

    def check(self, terminal, command):
        """Starts the shop, uses its database and its bucket, and checks what each server has received."""
        exchanges = []

        def record(request):
            exchanges.append((request, request.forward()))
            return exchanges[-1][1]

        self.s3.responder = record
        refused = refused_requests(self.shop.node)
        self.shop.start(f"cd {shlex.quote(str(terminal.directory))}; exec {command}", terminal.environment)
        try:
            self.shop.wait_for_login("app")
            receipt = self.shop.store_receipt()
        finally:
            self.shop.stop()
        assert self.s3.store.keys(self.bucket) == [receipt]
        assert "warning" not in self.shop.output.lower()
        assert refused_requests(self.shop.node) == refused

        # With AWS_ENDPOINT_URL or that of STS, `run` asks the store whether it is the cluster, without credentials.
        exchanges = [
            (request, reply)
            for request, reply in exchanges
            if request.target != "/v1/sign-in/ca" or "authorization" in request.headers
        ]
        key_id, token = KEY_ID, self.variables.get("AWS_SESSION_TOKEN")
        if "token" in self.settings.files:
            request, reply = exchanges.pop(0)
            assert parse_qs(request.body.decode())["WebIdentityToken"] == [POD_TOKEN]
            session = dict(re.findall(r"<(\w+)>([^<]+)</", reply.body.decode()))
            key_id, token = session["AccessKeyId"], session["SessionToken"]
        ((upload, _),) = exchanges
        assert re.search(rf"Credential={key_id}/\d+/{AWS_REGION}/s3/", upload.headers["authorization"])
        assert upload.headers.get("x-amz-security-token") == token

        variables = (terminal.directory / "variables").read_text()
        own = {name: value for name, value in terminal.environment.items() if name.startswith("AWS_")}
        assert dict(re.findall(r"^(AWS_\w+)=(.*)", variables, re.M)) == own | self.settings.stored
        assert "ID_TOKEN" not in variables and "APP_TOKEN" not in variables


@pytest.mark.parametrize("settings", ["empty-home", "default-profile", "named-profile", "configure-aws-credentials"])
def test_a_developer_needs_only_login_and_run(node, provider, shop, s3, tmp_path, settings):
    deployment = Deployment(shop, s3, SETTINGS[settings])
    access(node, "grant", "--team", "shop", "--read", f"{deployment.folder}*")
    deployment.install(tmp_path)
    terminal = Terminal(tmp_path, **deployment.variables)
    del terminal.environment["AWS_ENDPOINT_URL"]
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(Path(node.ca_file).read_text())).hexdigest()
    laptop = Laptop(tmp_path, node, Browser(node, provider))
    laptop.login("ann", node.endpoint, "--ca-fingerprint", fingerprint, **deployment.variables)
    deployment.check(terminal, "conclave run -- ./deploy.sh")
    # The store's explicit endpoint would conceal a profile that sends the SDK to Conclave.
    assert terminal.attempt("conclave run -- aws configure get endpoint_url").returncode == 1


@pytest.mark.parametrize("settings", SETTINGS)
def test_an_application_needs_only_its_token(node, shop, s3, tmp_path, settings):
    deployment = Deployment(shop, s3, SETTINGS[settings])
    token = create_token(node, "--read", f"{deployment.folder}*")
    deployment.install(tmp_path)
    terminal = Terminal(tmp_path, **deployment.variables, CONCLAVE_APP_TOKEN=token)
    del terminal.environment["AWS_ENDPOINT_URL"]
    deployment.check(terminal, "conclave run -- ./deploy.sh")


@pytest.mark.parametrize("settings", SETTINGS)
@pytest.mark.parametrize("platform", CLAIMS)
def test_a_printed_job_works_in_a_pipeline_that_uses_aws(node, issuer, shop, s3, tmp_path, platform, settings):
    deployment = Deployment(shop, s3, SETTINGS[settings])
    repository = new_name("acme/shop")
    jobs = (f"--{platform}", repository, "--issuer", issuer.url, "--branch", "main")
    job = json.loads(access(node, "grant", *jobs, "--read", f"{deployment.folder}*", "--format", "json").stdout)["job"]
    # The printed job reads only the folder, which cannot hold the shop's empty variable.
    pipeline = deployment.variables | {"AWS_ENDPOINT_URL": s3.url, "SENTRY_DSN": ""}
    runner, script = issuer.prepare(job, CLAIMS[platform](repository), node, tmp_path, **pipeline)
    deployment.install(runner.directory)
    deployment.check(runner, script)


def test_the_node_counts_each_kind_of_misdirected_request(node):
    """Shows that the other tests would notice one."""
    sts = node.client(service="sts")
    for send in (
        node.client(**{name.lower(): value for name, value in KEY.items()}).list_secrets,
        lambda: sts.assume_role_with_web_identity(RoleArn=ROLE, RoleSessionName="pod", WebIdentityToken=POD_TOKEN),
        lambda: node.client(service="s3").put_object(Bucket="receipts", Key="a", Body=b""),
    ):
        before = refused_requests(node)
        with suppress(ClientError):
            send()
        assert refused_requests(node) != before
