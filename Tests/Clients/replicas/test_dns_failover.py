"""Conclave's long-running clients follow a name that moves in DNS, whatever the old address does."""

from __future__ import annotations

import socket
import time
from contextlib import ExitStack

import pytest

from harness.network import free_ports
from support.ci_repositories import SECRET
from support.failover import PUBLIC_NAME, FailoverSite
from support.failover_clients import FIRST_VALUE, FailoverClients
from support.hosts import can_change_hosts, with_hosts
from support.marks import LONG
from support.relay import relay

pytestmark = [pytest.mark.about("replicas", "agent", "launcher", "watch"), LONG]

OLD_ADDRESS = "127.0.0.2"
NEW_ADDRESS = "127.0.0.3"
# Exponential backoff would be at 16 to 32 seconds by then.
LONG_OUTAGE_SECONDS = 32
# Twice the goal, for a busy machine. It is still less than the timeout of a long poll.
GAP_SECONDS_MAX = 10


@pytest.mark.parametrize("old_address", ["still answers", "hangs", "drops packets", "refuses for long"])
def test_clients_follow_the_name_and_miss_no_change(tmp_path, old_address):
    if not can_change_hosts():
        pytest.skip("only root may give a process its own /etc/hosts")
    with ExitStack() as stack:
        site = FailoverSite(tmp_path, stack)
        (port,) = free_ports(1)
        old_listener = stack.enter_context(ExitStack())
        old_listener.enter_context(relay(site.primary.port, host=OLD_ADDRESS, listen_port=port))
        stack.enter_context(relay(site.standby.port, host=NEW_ADDRESS, listen_port=port))
        hosts = tmp_path / "hosts"
        hosts.write_text(f"{OLD_ADDRESS} {PUBLIC_NAME}\n")
        clients = FailoverClients(site, stack)
        clients.start_daemons(with_hosts(hosts), AWS_ENDPOINT_URL=f"https://{PUBLIC_NAME}:{port}")
        clients.wait_for_value(FIRST_VALUE)
        site.regions.wait_until_delivered(site.primary)
        site.regions.cut()
        site.promote()
        site.standby.client().put_secret_value(SecretId=SECRET, SecretString="before-the-move")

        if old_address == "hangs":
            site.primary.pause()
        elif old_address == "drops packets":
            old_listener.close()
            # Linux ignores a SYN while the listener's queue is full.
            stack.enter_context(socket.create_server((OLD_ADDRESS, port), backlog=0))
            stack.enter_context(socket.create_connection((OLD_ADDRESS, port)))
            site.primary.kill()
            clients.wait_for_logs("no answer from")
        elif old_address == "refuses for long":
            old_listener.close()
            site.primary.kill()
            time.sleep(LONG_OUTAGE_SECONDS)
        # Overwrite in place, so that the file never lacks the name.
        with hosts.open("r+") as file:
            file.write(NEW_ADDRESS)
        clients.serving = site.standby
        clients.wait_for_value("before-the-move", GAP_SECONDS_MAX)
        site.standby.client().put_secret_value(SecretId=SECRET, SecretString="after-the-move")
        clients.wait_for_value("after-the-move", GAP_SECONDS_MAX)
