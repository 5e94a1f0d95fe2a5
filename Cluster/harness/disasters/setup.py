"""Starts the regions, and gives them what the manual advises for production."""

from __future__ import annotations

import json
import shutil
import time
from itertools import combinations, permutations

from support.functions import policy
from support.runner import write_credentials

from ..system import HarnessError, wait_for
from .ledger.records import ACCESS, ACCESS_KEYS, ALLOWED, LOGIN, PARAMETERS, SECRETS, TAG, Fact, State
from .script import Step
from .site import ADMINISTRATOR, APPLICATION, TIMEOUT_SECONDS, Result, Site
from .workload import KEY_ALIAS, Workload
from .world import REGIONS, World


def set_up(world: World, workload: Workload, sizes: tuple[int, ...]) -> None:
    world.production = [world.add_site(region, size=size) for region, size in zip(REGIONS, sizes)]
    _start_nodes(world)
    _create_users(world)
    _connect_regions(world)
    _configure_application(world)
    for site in world.production:
        site.start_runner()
        world.receiver.add_to(site.node)
    _create_items(world, workload)
    # The backups begin last, so that every restore has all of the above.
    for site in world.production:
        _require(site.operate("operator", "snapshot", "schedule", "--every", "6h", "--keep", 100))
    for site in world.production:
        site.series = list(wait_for(site.series_in_backup, TIMEOUT_SECONDS, f"a snapshot of {site}", every=0.2))
        for node in site.nodes:
            node.watch_health()
    world.mark(Step("mark", "start"))


def _require(result: Result) -> None:
    if result.status:
        raise HarnessError(f"a command of the set-up failed: {result.stderr}")


def _start_nodes(world: World) -> None:
    for site in world.production:
        made = site.program.init(site.node.data, site.region, site.node.peer_address, [])
        world.shared.keys.setdefault("root", (made["access_key_id"], made["secret_access_key"]))
        world.shared.keys[ADMINISTRATOR] = world.shared.keys["root"]
        shutil.copy(site.node.data / "seal.key", site.seal_key)
        site.node.start()
    for site in world.production:
        first, *others = site.nodes
        first.wait_until_serving(TIMEOUT_SECONDS)
        for node in others:
            node.join(first)
            node.wait_until_serving(TIMEOUT_SECONDS)
    for site in world.production:
        site.wait_until_healthy()


def _create_users(world: World) -> None:
    iam = world.primary.node.client("iam")
    rights = policy({"Effect": "Allow", "Action": ["secretsmanager:*", "ssm:*", "kms:*"], "Resource": "*"})
    for user in ("guest", "script", APPLICATION, *ACCESS_KEYS):
        iam.create_user(UserName=user)
        if user == APPLICATION:
            _require(world.primary.run(["conclave", "access", "grant", "--user", user, "--read", LOGIN]))
        else:
            iam.put_user_policy(UserName=user, PolicyName="work", PolicyDocument=rights)
        key = iam.create_access_key(UserName=user)["AccessKey"]
        world.shared.keys[user] = (key["AccessKeyId"], key["SecretAccessKey"])
    write_credentials(world.primary.node, world.shared.folder / "runner-key")


def _connect_regions(world: World) -> None:
    primary, *standbys = world.production
    for one, other in combinations(world.production, 2):
        world.pair(one, other)
    for site in standbys:
        _require(site.operate("region", "accounts", "follow", primary.region))
        _require(primary.operate("region", "accounts", "share", site.region))
    wait_for(lambda: all(map(follows_accounts, standbys)), TIMEOUT_SECONDS, "the accounts to arrive", every=0.3)
    for site in world.production:
        create_customer_key(site)
    # A takeover reverses only the rule between its two regions, so two standbys need rules for each other.
    for source, target in [*((primary, site) for site in standbys), *permutations(standbys, 2)]:
        _require(source.operate("region", "standby", "add", target.region))


def create_customer_key(site: Site) -> None:
    kms = site.node.client("kms")
    kms.create_alias(AliasName=KEY_ALIAS, TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])


def _configure_application(world: World) -> None:
    ca_file = world.shared.folder / "application-ca.pem"
    world.shared.application_settings.update(region=world.primary.region, ca_file=str(ca_file))
    _require(world.hand_out_ca_file(world.primary))


def follows_accounts(site: Site) -> bool:
    return all(row["state"] == "follows" for row in site.operate("region", "accounts", "show").json["accounts"])


def _create_items(world: World, workload: Workload) -> None:
    primary = world.primary
    for item in (*SECRETS, *PARAMETERS):
        workload.create(primary, item)
    primary.node.client().create_secret(Name=LOGIN, SecretString=json.dumps(world.database.new_user()))
    effects: State = {Fact(item, ACCESS): ALLOWED for item in (LOGIN, *ACCESS_KEYS)}
    world.history.record(primary.name, {**effects, Fact(LOGIN, TAG): "untagged"}, time.time())
    world.rotations.hand_over(primary.name, time.time())
    _require(primary.run(["conclave", "secret", "rotate", LOGIN, "--every", "30d", "--yes"]))
    state = world.observe(primary).state
    wait_for(
        lambda: all(world.reader.read(site).state == state for site in world.production[1:]),
        TIMEOUT_SECONDS,
        "the items to arrive",
        every=0.5,
    )
