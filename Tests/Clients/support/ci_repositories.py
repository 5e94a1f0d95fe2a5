"""Repositories with a grant, at a local issuer of CI tokens."""

from __future__ import annotations

import json
from contextlib import contextmanager

from botocore.exceptions import ClientError

from .ci_jobs import CLAIMS
from .grants import access
from .node import ACCOUNT, new_name, new_value
from .operator import conclave
from .running import running_node

SECRET = "prod/shop/DB_PASSWORD"
VALUE = new_value()
AUDIENCE = f"conclave:{ACCOUNT}"
MAIN = ("--branch", "main")
PRODUCTION = ("--environment", "production")


def allow_issuer(node, issuer):
    done = conclave("operator", "provider", "allow", issuer.url, "--ca-file", issuer.ca_file, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr


class Repository:
    """A new repository at the local issuer, with a grant to read prod/shop/."""

    def __init__(self, node, issuer, platform="github", jobs=MAIN):
        self.node = node
        self.issuer = issuer
        self.platform = platform
        self.path = new_name("Acme/Shop")
        self.options = (f"--{platform}", self.path, "--issuer", issuer.url, *jobs)
        self.granted = self.change("grant")
        self.arn = self.granted["principal"]
        self.role = self.arn.split("/")[-1]
        self.sts = node.client(service="sts")

    def run(self, verb, *options, pattern="prod/shop/*"):
        return conclave("access", verb, *self.options, "--read", pattern, *options, **self.node.client_environment())

    def change(self, verb, *options, **pattern):
        done = self.run(verb, *options, "--format", "json", **pattern)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def assume(self, key=None, members=None, **claims):
        token = self.issuer.token(CLAIMS[self.platform](self.path, **claims), AUDIENCE, key)
        return self.sts.assume_role_with_web_identity(
            RoleArn=self.arn, RoleSessionName="job", WebIdentityToken=token, **(members or {})
        )["Credentials"]

    def explain(self, **claims):
        """Returns what a refused token's holder is told, and what an administrator is."""
        try:
            self.assume(**claims)
        except ClientError as error:
            response = error.response
        else:
            raise AssertionError("the token was accepted")
        explained = access(self.node, "explain", "--request-id", response["ResponseMetadata"]["RequestId"])
        return response["Error"]["Message"], explained.stdout

    def job(self, folder, text=None, **claims):
        claims = CLAIMS[self.platform](self.path, **claims)
        return self.issuer.prepare(text or self.granted["job"], claims, self.node, folder)

    def job_with_aws_variables(self, folder):
        """A job that connects through AWS's variables, without --job-token."""
        runner, _ = self.job(folder)
        runner.environment |= {
            "AWS_ENDPOINT_URL": self.node.endpoint,
            "AWS_CA_BUNDLE": str(self.node.ca_file),
            "AWS_REGION": self.node.region,
            "AWS_ROLE_ARN": self.arn,
        }
        return runner

    def rows(self):
        grants = json.loads(access(self.node, "list", "--format", "json").stdout)["grants"]
        return [row for row in grants if self.role in (row.get("role"), row["name"])]


@contextmanager
def node_with_issuer(folder, issuer, **options):
    """Runs a node that has SECRET, and may fetch the issuer's keys."""
    with running_node(folder, **options) as node:
        node.client().create_secret(Name=SECRET, SecretString=VALUE)
        allow_issuer(node, issuer)
        yield node
