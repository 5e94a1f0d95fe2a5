"""Reads everything that clients can see of a node's secrets, for comparison."""

from __future__ import annotations

import base64
from typing import Any


def all_secrets(client: Any, excluded: tuple[str, ...] = ("noise/",)) -> dict:
    """Returns every secret with its description, versions, policy and values, except those under `excluded`."""

    def details(secret: str) -> dict:
        description = client.describe_secret(SecretId=secret)
        versions = client.list_secret_version_ids(SecretId=secret, IncludeDeprecated=True)["Versions"]
        found = {
            "description": {
                member: value
                for member, value in description.items()
                if member not in ("ResponseMetadata", "LastAccessedDate")
            },
            "versions": {
                version["VersionId"]: (sorted(version.get("VersionStages", [])), version["CreatedDate"])
                for version in versions
            },
        }
        if "DeletedDate" not in description:
            found["policy"] = client.get_resource_policy(SecretId=secret).get("ResourcePolicy")
            values = [client.get_secret_value(SecretId=secret, VersionId=version) for version in found["versions"]]
            found["values"] = {
                value["VersionId"]: (value.get("SecretString"), value.get("SecretBinary")) for value in values
            }
        return found

    pages = client.get_paginator("list_secrets").paginate(IncludePlannedDeletion=True)
    return {
        secret["Name"]: details(secret["ARN"])
        for page in pages
        for secret in page["SecretList"]
        if not secret["Name"].startswith(excluded)
    }


def as_json(value: Any) -> Any:
    """Converts a value to JSON types: tuples to lists, bytes to base64, and dates to timestamps."""
    if isinstance(value, dict):
        return {name: as_json(member) for name, member in value.items()}
    if isinstance(value, (list, tuple)):
        return [as_json(item) for item in value]
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return value.timestamp() if hasattr(value, "timestamp") else value


def without_deleted_secrets(contents: dict) -> dict:
    """Omits secrets that are scheduled for deletion, since their deletion date may have passed by now."""
    return {name: secret for name, secret in as_json(contents).items() if "DeletedDate" not in secret["description"]}
