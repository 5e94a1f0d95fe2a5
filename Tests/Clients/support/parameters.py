"""Helpers that create Parameter Store parameters, and users who access them."""

from __future__ import annotations

import json
import uuid
from dataclasses import dataclass
from typing import Any

from support.identities import client_with_credentials
from support.node import Node, new_name, new_value, with_options
from support.signing import SignedRequest
from support.wire import Connection


def new_path() -> str:
    """Returns a unique two-level path."""
    return new_name("/clients/")


def new_level() -> str:
    """Returns a unique one-level name, without a slash."""
    return "p" + uuid.uuid4().hex


def arn(node: Node, name: str) -> str:
    return f"arn:aws:ssm:{node.region}:{node.account}:parameter/{name.removeprefix('/')}"


def put(ssm: Any, name: str, **members: Any) -> str:
    """Writes a new value, as a String unless `Type` says otherwise, and returns it."""
    members = {"Type": "String", "Value": new_value(), "Overwrite": "Tags" not in members, **members}
    ssm.put_parameter(Name=name, **members)
    return members["Value"]


def get(ssm: Any, name: str) -> dict:
    return ssm.get_parameter(Name=name, WithDecryption=True)["Parameter"]


def all_pages(ssm: Any, operation: str, **members: Any) -> list[dict]:
    """Returns the `Parameters` of all pages."""
    return [one for page in ssm.get_paginator(operation).paginate(**members) for one in page["Parameters"]]


def history(ssm: Any, name: str) -> list[dict]:
    return all_pages(ssm, "get_parameter_history", Name=name, WithDecryption=True)


def parameter_filter(key: str, *values: str, option: str | None = None) -> dict:
    """Returns one entry for `ParameterFilters`."""
    return {"Key": key, **({"Values": list(values)} if values else {}), **({"Option": option} if option else {})}


def describe_parameter(ssm: Any, name: str) -> dict:
    [found] = all_pages(ssm, "describe_parameters", ParameterFilters=[parameter_filter("Name", name, option="Equals")])
    return found


def tags(ssm: Any, name: str) -> dict[str, str]:
    return {
        tag["Key"]: tag["Value"]
        for tag in ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId=name)["TagList"]
    }


def tag_list(**pairs: str) -> list[dict]:
    return [{"Key": key, "Value": value} for key, value in pairs.items()]


def parameter_policy(kind: str, **attributes: str) -> dict:
    return {"Type": kind, "Version": "1.0", "Attributes": attributes}


def statement(effect: str, actions: str, resource: str = "*", **condition: dict) -> dict:
    """`actions` is a space-separated list. Actions without a service prefix get `ssm:`."""
    named = [action if ":" in action else f"ssm:{action}" for action in actions.split()]
    return {"Effect": effect, "Action": named, "Resource": resource, **({"Condition": condition} if condition else {})}


class User:
    """A new IAM user with these statements as its inline policy."""

    def __init__(self, node: Node, *statements: dict) -> None:
        iam = node.client(service="iam")
        name = new_name("user")
        self.arn = iam.create_user(UserName=name)["User"]["Arn"]
        iam.put_user_policy(
            UserName=name,
            PolicyName="work",
            PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}),
        )
        key = iam.create_access_key(UserName=name)["AccessKey"]
        self.ssm = client_with_credentials(node, key, "ssm")
        self.variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}


@dataclass
class RawSSM:
    """A raw Parameter Store client, for requests that an SDK cannot send or responses that it cannot parse."""

    node: Node

    def sign(self, operation: str, members: Any) -> SignedRequest:
        signer = with_options(self.node.signer, service="ssm")
        return self.node.sign(None, members, by=signer, signed=[("X-Amz-Target", f"AmazonSSM.{operation}")])

    def connect(self, *, timeout: float = 20) -> Connection:
        return self.node.connect(timeout=timeout)

    def call(self, operation: str, **members: Any) -> Any:
        """Returns the response's JSON, even if it is an error."""
        return self.node.send(self.sign(operation, members).render()).json

    def put_all(self, names: list[str], **members: Any) -> None:
        """Creates the parameters with pipelined requests, which is much faster than an SDK."""
        with self.connect() as connection:
            for start in range(0, len(names), 50):
                chunk = [
                    {"Name": name, "Type": "String", "Value": "v", **members} for name in names[start : start + 50]
                ]
                connection.send(b"".join(self.sign("PutParameter", one).render() for one in chunk))
                for _ in chunk:
                    answer = connection.read_answer()
                    assert answer.status == 200, answer


INVALID = "ValidationException"
BAD_NAME = (
    'Parameter name: can\'t be prefixed with "ssm" (case-insensitive). If formed as a path, it can '
    "consist of sub-paths divided by slash symbol; "
    "each sub-path can be formed as a mix of letters, numbers and the following 3 symbols .-_"
)

NO_CHANGE_POLICY = parameter_policy("NoChangeNotification", After="20", Unit="Days")
EXPIRATION_POLICY = parameter_policy("Expiration", Timestamp="2099-01-01T00:00:00Z")
TOO_MANY_POLICIES = "Number of policies attached to a parameter cannot exceed 10"


def labels(ssm: Any, name: str) -> list[list[str]]:
    return [sorted(version.get("Labels", [])) for version in history(ssm, name)]
