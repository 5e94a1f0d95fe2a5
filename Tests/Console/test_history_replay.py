"""A property test of `changesOf`, which works out a secret's changes from its versions and a part of the audit trail.

Random calls go to a real node. Only the times are replaced, as if a minute lay between two calls.
"""

from __future__ import annotations

import json
import random
from collections import Counter

from support.identities import document
from support.waiting import wait_for

SEED, SECRETS, STEPS = 1, 10, 9
ACTIONS = ["put", "put", "edit", "label", "draft", "rollback", "rollback", "repeat", "delete", "restore"]
RECORDS = """async (folder) => {
  const { searchBy } = await import('/console/audit/search.js');
  const { ACTIONS } = await import('/console/environments/history-sources.js');
  const { records } = await searchBy({ secret: folder, actions: ACTIONS, outcome: 'ok' })(500);
  return JSON.stringify(records.reverse());
}"""
# Returns the changes after each call, for each part of the trail that can be missing: its start, or one record.
REPLAYS = """async (text) => {
  const { changesOf } = await import('/console/environments/history-replay.js');
  const { states, records } = JSON.parse(text);
  return JSON.stringify(states.flatMap(({ secret, versions }, last) =>
    Array.from({ length: last + 2 }, (_, cut) => [
      { last, cut, hasGap: false, changes: changesOf(secret, versions, records.slice(cut, last + 1), false) },
      { last, cut, hasGap: true, changes: changesOf(secret, versions, records.slice(0, last + 1).toSpliced(cut, 1), true) },
    ]).flat()));
}"""


def time_of(call: int) -> int:
    return 60 * (call + 1)


class Story:
    """The calls on one secret. `states` has the secret after each call, and `effects` what the call changed."""

    def __init__(self, node, name: str, clients: dict, draw: random.Random) -> None:
        self.node, self.name, self.clients, self.draw = node, name, clients, draw
        self.states: list[dict] = []
        self.effects: list[dict] = []
        self.writes: dict[str, int] = {}
        self.dates: dict[float, int] = {}
        self.current, self.is_deleted = None, False
        self.call(draw.choice(list(clients)), "create_secret", Name=name, SecretString="first")
        self.last: tuple = ("restore_secret", {"SecretId": name})
        for _ in range(STEPS):
            self.step(draw.choice(list(clients)), draw.choice(ACTIONS))

    def step(self, who: str, action: str) -> None:
        token = f"{self.draw.getrandbits(128):032x}"
        put = {"SecretId": self.name, "SecretString": token, "ClientRequestToken": token}
        move = {"SecretId": self.name, "VersionStage": "AWSCURRENT", "RemoveFromVersionId": self.current}
        if action == "repeat":
            self.call(who, self.last[0], **self.last[1])
        elif self.is_deleted or action == "restore":
            self.call(who, "restore_secret", SecretId=self.name)
        elif action == "delete":
            self.call(who, "delete_secret", SecretId=self.name)
        elif action == "rollback":
            self.call(who, "update_secret_version_stage", **move, MoveToVersionId=self.draw.choice(list(self.writes)))
        else:
            label = {"put": "AWSCURRENT", "label": "CANDIDATE"}.get(action, "CONCLAVE_EDIT")
            self.call(who, "put_secret_value", **put, VersionStages=[label])
            if action == "edit":
                self.call(who, "update_secret_version_stage", **move, MoveToVersionId=token)

    def call(self, who: str, operation: str, **members) -> None:
        getattr(self.clients[who], operation)(**members)
        self.last, index = (operation, members), len(self.states)
        secret = self.node.call("DescribeSecret", {"SecretId": self.name}).json
        listing = {"SecretId": self.name, "IncludeDeprecated": True}
        versions = self.node.call("ListSecretVersionIds", listing).json["Versions"]
        for version in versions:
            version["CreatedDate"] = time_of(self.writes.setdefault(version["VersionId"], index))
        for member in {"CreatedDate", "LastChangedDate", "DeletedDate"} & secret.keys():
            secret[member] = self.dates.setdefault(secret[member], time_of(index))
        secret["SecretVersionsToStages"] = secret["VersionIdsToStages"]
        current = next(each for each, labels in secret["VersionIdsToStages"].items() if "AWSCURRENT" in labels)
        is_change = (current, "DeletedDate" in secret) != (self.current, self.is_deleted)
        self.effects.append({"who": who, "before": self.current, "after": current, "is_change": is_change})
        self.states.append({"secret": secret, "versions": versions})
        self.current, self.is_deleted = current, "DeletedDate" in secret

    def check(self, change: dict, last: int, has_gap: bool) -> None:
        effects = self.effects[: last + 1]
        call = effects[round(change["at"] / 60) - 1]
        arrivals = [each for each in effects if each["before"] != each["after"] == change.get("after")]
        if "who" in change:
            assert change["who"] == call["who"]
        if "recordId" in change:
            # Within a gap, a call can be missing that a later one only repeats. The page warns of gaps.
            assert call["is_change"] or change.get("mayBeRepeat") or has_gap
            arrival = call if call["is_change"] else None
        elif change["kind"] in ("changed", "rotated", "tookBack"):
            assert arrivals, "the version was never current"
            arrival = arrivals[-1 if change.get("isTimeGuessed") else 0]
        else:
            arrival = arrivals[0] if arrivals else {"before": None}
        if arrival and "before" in change and not change.get("isBeforeGuessed"):
            assert change["before"] == arrival["before"]


def test_no_author_is_wrong_and_each_guess_is_flagged(window, node, name):
    iam, clients = node.client(service="iam"), {"root": node.client()}
    for who in (f"ann-{name}", f"ben-{name}"):
        iam.create_user(UserName=who)
        iam.put_user_policy(UserName=who, PolicyName="p", PolicyDocument=document(["secretsmanager:*"], Resource="*"))
        key = iam.create_access_key(UserName=who)["AccessKey"]
        clients[who] = node.client(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])
    draw = random.Random(SEED)
    stories = [Story(node, f"{name}/{number}", clients, draw) for number in range(SECRETS)]
    page = window(node).load().sign_in().page
    total = sum(len(story.states) for story in stories)
    trail = wait_for(
        lambda: len(found := json.loads(page.evaluate(RECORDS, f"{name}/"))) == total and found, 30, "all records"
    )
    seen = Counter()
    for story in stories:
        records = [record for record in trail if record["secrets"] == [story.name]]
        records = [{**record, "at": time_of(index) + 0.5} for index, record in enumerate(records)]
        for replay in json.loads(page.evaluate(REPLAYS, json.dumps({"states": story.states, "records": records}))):
            changes, last = replay["changes"], replay["last"]
            for change in changes:
                try:
                    story.check(change, last, replay["hasGap"])
                except AssertionError as error:
                    raise AssertionError(f"{change} with cut {replay['cut']} of {story.effects[: last + 1]}") from error
                seen[change["kind"], bool(change.get("isBeforeGuessed"))] += 1
            if not replay["cut"] and not replay["hasGap"]:
                assert len(changes) == sum(effect["is_change"] for effect in story.effects[: last + 1])
                assert not any(change.get("isBeforeGuessed") or change.get("mayBeRepeat") for change in changes)
    assert all(seen[kind, False] for kind in ("changed", "tookBack", "deleted", "restored")) and seen["changed", True]
