"""The scenarios that a sample's folder `recoveries` has from level 12 on: what recoveries and failovers leave behind.

Each function gets running nodes, where the other regions are standbys of the first for the prefix `db`.
"""

from __future__ import annotations

import json
import shutil
from contextlib import ExitStack

from harness.program import read_status
from support import functions, grants
from support.admin import admin_output
from support.identities import client_with_credentials
from support.node import Node
from support.regions import AWAY, HOME
from support.release import FIXTURES, unpack
from support.reverted_backups import write
from support.samples.incidents import extra_node
from support.samples.nodes import FORMER_MEMBER, PEER_PORTS, save_initial_state
from support.samples.recoveries import wait_for_code
from support.samples.row_types import row_types
from support.samples.two_regions import TIMEOUT_SECONDS, create_access_key, wait_until_delivered
from support.stand_in import would_ask
from support.standby import signing_for
from support.waiting import wait_for

LOGIN = "noise/login"


def former_member(home: Node) -> Node:
    """Returns node 2 of `returned_member`, not yet started."""
    node = Node(home.directory.parent / FORMER_MEMBER, peer_address=f"127.0.0.1:{PEER_PORTS['primary']}")
    node.secret_access_key = home.secret_access_key
    return node


def join(node: Node, home: Node) -> None:
    token = admin_output(home, "cluster", "token", "create").strip()
    node.start(options=["--join", home.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token})
    wait_for(lambda: all(row["voter"] for row in read_status(home.data)["nodes"]), TIMEOUT_SECONDS, "a vote", every=0.2)


def recover(node: Node) -> None:
    admin_output(node, "cluster", "recover", "--accept-data-loss")
    save_initial_state(node)


def returned_member(home: Node) -> None:
    """Node 1 was recovered from a cluster of three. Node 2 has returned since, and only it has the secret `late`."""
    second = former_member(home)
    third = Node(home.directory / "third", peer_address=f"127.0.0.1:{PEER_PORTS['restored']}")
    third.secret_access_key = home.secret_access_key
    with ExitStack() as stack:
        for node in (second, third):
            stack.callback(node.end)
            join(node, home)
        assert home.stop() == 0
        write(second, "late")
        for node in (second, third):
            node.kill()
        recover(home)
        home.start()
        second.start(wait=False)
        wait_for_code(home, "former-members-returned")
        wait_for_code(second, "cluster-superseded")


def recovery_during_held_upgrade(home: Node) -> None:
    """The cluster is at level 11, which cannot record its recovery, so only the file `pending-recovery` has that."""
    assert home.stop() == 0
    earlier = home.directory / "earlier"
    unpack(FIXTURES / "0.12.0.tar.xz", earlier)
    shutil.rmtree(home.data)
    (earlier / "recoveries" / "unforwarded-records" / HOME / "data").rename(home.data)
    shutil.rmtree(earlier)
    admin_output(home, "cluster", "upgrade", "--hold")
    with extra_node(home.start()) as second:
        join(second, home)
    home.end()
    recover(home)


def failover_client(home: Node, away: Node) -> None:
    """The standby has served the user `shop`, who signs for the primary's region, and has told the primary."""
    key = create_access_key(home, "shop")
    wait_until_delivered(home)
    client_with_credentials(signing_for(HOME, away), key, "secretsmanager").get_secret_value(SecretId="db")
    wait_for(lambda: would_ask(home, "standby", "remove", AWAY), TIMEOUT_SECONDS, "the standby's report", every=0.5)


def personal_login(home: Node) -> None:
    """The user `reader` has a grant for a personal login, and no audit trail tells who has read it."""
    admin_output(home, "audit", "disable")
    function = functions.register(home, "conclave.postgresql-personal-user", variables={"MEMBER_OF": "people"})
    home.client().create_secret(Name=LOGIN, SecretString=json.dumps({"username": "person", "dbname": "shop"}))
    home.client().rotate_secret(
        SecretId=LOGIN,
        RotationLambdaARN=function,
        RotationRules={"AutomaticallyAfterDays": 365},
        RotateImmediately=False,
    )
    # Passes the test that a schedule begins with.
    functions.Invocation(home, function).end()
    home.client(service="iam").create_user(UserName="reader")
    grants.access(home, "grant", "--user", "reader", "--read", LOGIN)
    wait_for(lambda: row_types(home.data)["accessRequests", "LoginHolders"], TIMEOUT_SECONDS, "the holders", every=1)


# Each scenario with its regions. Its name is a folder in the samples, so it never changes.
AFTERMATHS = {
    "returned-member": (returned_member, (HOME,)),
    "recovery-during-held-upgrade": (recovery_during_held_upgrade, (HOME,)),
    "failover-client": (failover_client, (HOME, AWAY)),
    "personal-login": (personal_login, (HOME,)),
}
