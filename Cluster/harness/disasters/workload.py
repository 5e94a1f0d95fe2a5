"""The calls of clients. Each is one request, and the ledger gets its outcome."""

from __future__ import annotations

import itertools
import json
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from support.functions import policy

from ..program import ACCOUNT
from ..system import HarnessError
from .ledger.records import ACCESS, ALLOWED, DENIED, LOGIN, PARAMETERS, PASSWORD, TAG, VALUE, Fact, Outcome, State
from .reader import error_code
from .script import NotApplicable, Step
from .site import Site, SiteNode, is_superseded_refusal
from .world import World, holds_within

KEY_ALIAS = "alias/customer"
# How long the step `rotate` waits. A rotation may also rightly wait for the operator.
ROTATION_SECONDS = 10


def user_arn(user: str) -> str:
    return f"arn:aws:iam::{ACCOUNT}:{'root' if user == 'root' else f'user/{user}'}"


class Workload:
    """Each step returns an empty string if its call was acknowledged, and otherwise the error."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._numbers = itertools.count(1)
        # The message of the last call that failed.
        self.last_error = ""

    def create(self, site: Site, item: str) -> None:
        if error := self._call(site, *self._write(site.node, item, "root", exists=False)):
            raise HarnessError(f"cannot create {item}: {error}")

    def put(self, step: Step, value: str | None = None) -> str:
        site, node, state = self._prepare(step)
        user = step["by"] or "root"
        exists = None not in state.values()
        if not exists and site in self._world.production[1:]:
            self._world.history.standby_items.add(step.target)
        return self._call(site, *self._write(node, step.target, user, exists=exists, value=value), user)

    def copy_login(self, site: Site, login: dict[str, Any], label: str | None) -> str:
        """`label` is the ledger's name for the password."""
        self._world.observe(site, [LOGIN])
        send = partial(site.node.client().put_secret_value, SecretId=LOGIN, SecretString=json.dumps(login))
        return self._call(site, send, {PASSWORD: label})

    def delete(self, step: Step) -> str:
        site, node, state = self._prepare(step, must_exist=True)
        user = step["by"] or "root"
        if step.target in PARAMETERS:
            send = partial(node.client("ssm", user).delete_parameter, Name=step.target)
        else:
            send = partial(node.client(user=user).delete_secret, SecretId=step.target, ForceDeleteWithoutRecovery=True)
        return self._call(site, send, dict.fromkeys(state), user)

    def tag(self, step: Step, user: str = "root") -> str:
        site, node, _ = self._prepare(step, must_exist=True)
        value = f"tag-{next(self._numbers)}"
        tags = [{"Key": "note", "Value": value}]
        send = partial(node.client(user=user).tag_resource, SecretId=step.target, Tags=tags)
        return self._call(site, send, {Fact(step.target, TAG): value})

    def deny(self, step: Step) -> str:
        site, node, _ = self._prepare(step, must_exist=True)
        guest = {"AWS": user_arn("guest")}
        text = policy(
            {"Effect": "Deny", "Principal": guest, "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
        )
        send = partial(node.client().put_resource_policy, SecretId=step.target, ResourcePolicy=text)
        return self._call(site, send, {Fact(step.target, ACCESS): DENIED})

    def revoke_key(self, step: Step, user: str = "root") -> str:
        site, node, state = self._prepare(step)
        if DENIED in state.values():
            raise NotApplicable("the key is already revoked")
        iam = node.client("iam", user)
        revoke = (
            iam.delete_access_key if step.name == "delete-key" else partial(iam.update_access_key, Status="Inactive")
        )
        send = partial(revoke, UserName=step.target, AccessKeyId=self._world.shared.keys[step.target][0])
        return self._call(site, send, {Fact(step.target, ACCESS): DENIED})

    def rotate(self, step: Step) -> str:
        site, node, state = self._prepare(Step(step.name, LOGIN, step.options))
        error = self._call(site, partial(node.client().rotate_secret, SecretId=LOGIN), {})
        if error or step.name == "start-rotation":
            return error

        def has_rotated() -> bool:
            return self._world.observe(site, [LOGIN]).state[PASSWORD] != state[PASSWORD]

        return "" if holds_within(ROTATION_SECONDS, has_rotated) else "not finished yet"

    def prepare_abandoned_write(self, step: Step) -> tuple[SiteNode, Callable[[], None]]:
        """Returns a node with an open connection, and a function that sends a write once that node is stopped."""
        site, node, _ = self._prepare(step, must_exist=True)
        send, effects = self._write(node, step.target, "root", exists=True)
        node.client("ssm").describe_parameters()
        node.client().list_secrets()

        def send_and_ignore() -> None:
            with suppress(BotoCoreError, ClientError):
                send()

        def abandon() -> None:
            self._world.history.record(site.name, effects, time.time(), outcome=Outcome.EXPIRED)
            threading.Thread(target=send_and_ignore, daemon=True).start()

        return node, abandon

    def _prepare(self, step: Step, *, must_exist: bool = False) -> tuple[Site, SiteNode, State]:
        site = self._world.serving(step["in"])
        state = self._world.observe(site, [step.target]).state
        if must_exist and None in state.values():
            raise NotApplicable("the item does not exist")
        return site, site.select(step["node"])[0], state

    def _write(
        self, node: SiteNode, item: str, user: str, *, exists: bool, value: str | None = None
    ) -> tuple[Callable[[], Any], State]:
        value = value or f"v{next(self._numbers)}"
        effects: State = {Fact(item, VALUE): value}
        if item in PARAMETERS:
            put = node.client("ssm", user).put_parameter
            return partial(put, Name=item, Value=value, Type="SecureString", Overwrite=True), effects
        client = node.client(user=user)
        if exists:
            return partial(client.put_secret_value, SecretId=item, SecretString=value), effects
        effects.update({Fact(item, TAG): "untagged", Fact(item, ACCESS): ALLOWED})
        key = {"KmsKeyId": KEY_ALIAS} if item == "app/keyed" else {}
        return partial(client.create_secret, Name=item, SecretString=value, **key), effects

    def _call(self, site: Site, send: Callable[[], Any], effects: State, user: str = "root") -> str:
        began = time.time()
        failure = ""
        try:
            send()
        except ClientError as error:
            self._world.shared.log(f"{site}: {error}")
            failure = error_code(error)
            self.last_error = str(error)
            if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500 or is_superseded_refusal(error):
                return failure
        except BotoCoreError as error:
            failure = type(error).__name__
            self.last_error = str(error)
        self._world.history.record(
            site.name, effects, began, user, Outcome.UNKNOWN if failure else Outcome.ACKNOWLEDGED
        )
        for fact, value in effects.items():
            if fact.aspect == VALUE and value and not failure:
                self._world.reader.note_write(site, fact.item, value)
        return failure
