"""Reads what a cluster serves, as its clients see it."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from ..system import NotInTime, wait_for
from .ledger.records import ACCESS, ACCESS_KEYS, ALLOWED, DENIED, ITEMS, LOGIN, PARAMETERS, TAG, VALUE, Fact, View
from .site import TIMEOUT_SECONDS, Site

UNKNOWN_KEY_CODES = ("UnrecognizedClientException", "InvalidClientTokenId")

# Returns the client of a service and a user, as `SiteNode.client` does.
Connect = Callable[..., Any]


def error_code(error: ClientError) -> str:
    return str(error.response["Error"]["Code"])


def item_named(text: str) -> str:
    """Returns the item in a name or an ARN, or an empty string."""
    return next((item for item in ITEMS if re.search(rf"{item}\b", text)), "")


class Reader:
    def __init__(self) -> None:
        # The ledger and the reports know passwords only by these labels.
        self._password_labels: dict[str, str] = {}
        # By site, ARN and version id.
        self._values: dict[tuple[Site, str, str], str] = {}
        # By site and item, the values of its versions at the last read.
        self._versions: dict[tuple[Site, str], set[str]] = defaultdict(set)
        # By site and item, the values of each row of `region replaced list`.
        self._replaced: dict[tuple[Site, str], dict[str, set[str]]] = defaultdict(dict)

    def read(self, site: Site, items: Iterable[str] = ITEMS) -> View:
        errors: list[Exception] = []

        def attempt() -> bool:
            connect: Connect = site.node.client
            unknown_key_codes: tuple[str, ...] = UNKNOWN_KEY_CODES
            if site.node.is_superseded:
                # Only stale reads work here, and the leader's are not behind.
                connect = partial(site.select("leader")[0].client, is_stale=True)
                # An unknown key may be the successor's, so its holder is told to try another endpoint.
                unknown_key_codes += ("ServiceUnavailableException",)
            try:
                for item in items:
                    if item in ACCESS_KEYS:
                        view.state[Fact(item, ACCESS)] = _access(connect, item, LOGIN, unknown_key_codes)
                    else:
                        self._read_item(site, connect, item, view)
            except (BotoCoreError, ClientError) as error:
                errors.append(error)
                return False
            return True

        view = View()
        try:
            wait_for(attempt, TIMEOUT_SECONDS, f"{site} to answer reads", every=0.5)
        except NotInTime as timeout:
            # A revoked key's retries end up throttled, so the last error may hide the cause.
            raise NotInTime(f"{timeout}: {errors[0]}; at last: {errors[-1]}") from None
        return view

    def note_write(self, site: Site, item: str, value: str) -> None:
        self._versions[site, item].add(value)

    def _read_item(self, site: Site, connect: Connect, item: str, view: View) -> None:
        if item in PARAMETERS:
            self._note_versions(site, item, self._read_parameter(connect, item, view), view)
        else:
            self._note_versions(site, item, self._read_secret(site, connect, item, view), view)

    def _note_versions(self, site: Site, item: str, versions: set[str], view: View) -> None:
        if vanished := self._versions[site, item] - versions:
            self._read_replaced(site, item, vanished)
        self._versions[site, item] = versions
        view.recoverable[item] = versions.union(*self._replaced[site, item].values())

    def _read_parameter(self, connect: Connect, item: str, view: View) -> set[str]:
        client = connect("ssm")
        try:
            pages = client.get_paginator("get_parameter_history").paginate(Name=item, WithDecryption=True)
            values = [version["Value"] for page in pages for version in page["Parameters"]]
        except client.exceptions.ParameterNotFound:
            values = []
        view.state[Fact(item, VALUE)] = values[-1] if values else None
        return set(values)

    def _read_secret(self, site: Site, connect: Connect, item: str, view: View) -> set[str]:
        client = connect()
        try:
            secret = client.describe_secret(SecretId=item)
        except client.exceptions.ResourceNotFoundException:
            view.state.update({Fact(item, aspect): None for aspect in (VALUE, TAG, ACCESS)})
            return set()
        if secret.get("PrimaryRegion", site.region) == site.region:
            view.owned.add(item)
        view.state[Fact(item, TAG)] = next((tag["Value"] for tag in secret.get("Tags", [])), "untagged")
        view.state[Fact(item, VALUE)] = self._label(item, client.get_secret_value(SecretId=item))
        view.state[Fact(item, ACCESS)] = _access(connect, "guest", item, ("AccessDeniedException",))
        versions = client.list_secret_version_ids(SecretId=item, IncludeDeprecated=True, MaxResults=100)["Versions"]
        values = set()
        for version in versions:
            key = (site, secret["ARN"], version["VersionId"])
            if key not in self._values:
                try:
                    self._values[key] = self._label(item, client.get_secret_value(SecretId=item, VersionId=key[2]))
                except client.exceptions.ResourceNotFoundException:
                    # A rotation's pending version has no value at first.
                    continue
            values.add(self._values[key])
        return values

    def _label(self, item: str, response: dict[str, Any]) -> str:
        value: str = response["SecretString"]
        if item != LOGIN:
            return value
        return self._password_labels.setdefault(json.loads(value)["password"], f"password-{len(self._password_labels)}")

    def _read_replaced(self, site: Site, item: str, vanished: set[str]) -> None:
        """The list shows no values, so a new row is taken to hold those that have just vanished."""
        listing = site.operate("region", "replaced", "list").json
        rows = [row for kind in ("secrets", "parameters") for row in listing.get(kind, [])]
        keys = [row["arn"] + row["replaced_at"] for row in rows if item_named(row["arn"]) == item]
        self._replaced[site, item] = {key: self._replaced[site, item].get(key, vanished) for key in keys}


def _access(connect: Connect, user: str, secret: str, refusals: tuple[str, ...]) -> str:
    try:
        connect(user=user).get_secret_value(SecretId=secret)
    except ClientError as error:
        if error_code(error) not in refusals:
            raise
        return DENIED
    return ALLOWED
