"""The standby and failover guides work as printed: clients that keep their settings run through a failover and back."""

from __future__ import annotations

from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest
from botocore.exceptions import ClientError

from harness.system import write_whole
from support.ci_repositories import SECRET
from support.example import example_application
from support.failover import FAILOVER, GUIDE, FailoverSite, ops_address
from support.failover_clients import FailoverClients
from support.manual import blocks
from support.marks import LONG
from support.regions import HOME
from support.standby import secret_value, wait_for_value
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas", "agent", "launcher", "watch"), LONG, pytest.mark.timeout(600)]


def wait_for_health(node, status):
    def health():
        with closing(HTTPConnection(ops_address(node), timeout=10)) as connection:
            connection.request("GET", "/health")
            return connection.getresponse().status

    wait_for(lambda: health() == status, 60, f"/health of {node.region} to be {status}", every=0.2)


@checks_transcripts("docs/run/standby.md", "docs/run/failover.md")
def test_clients_keep_their_settings_through_a_failover_and_back(tmp_path):
    with ExitStack() as stack:
        site = FailoverSite(tmp_path, stack, existing_secrets=["prod/billing/db"])
        regions, primary, standby = site.regions, site.primary, site.standby
        (add_rule,) = steps(f"{GUIDE}#add-a-rule")
        add_rule.varying(r"\d replicated, \d waiting").with_extra_lines().assert_matches(site.rule_output)
        clients = FailoverClients(site, stack)
        shop = stack.enter_context(example_application(primary, tmp_path / "shop"))
        shop.terminal.run(
            "cd docs/example; psql --quiet --file setup.sql\n"
            "conclave import env .env --prefix prod/web/ --write-project-file; rm .env"
        )
        shop_command = "conclave run --restart --environment prod -- python3 shop.py"
        shop_environment = shop.reader_environment("prod/web/*") | site.connection_variables
        shop.start(shop_command, shop_environment)
        clients.start_all()
        clients.start_persons_agent()
        shop.wait_for_login("app")
        profile = clients.laptop.config.read_text()
        assert "conclave_endpoints" not in profile
        # A profile from before the rule loses its list of the primary's nodes.
        node_list = f"conclave_endpoints = {site.endpoint},{primary.endpoint}\n"
        write_whole(clients.laptop.config, profile.replace("login_session", node_list + "login_session"))
        assert "Removed conclave_endpoints" in clients.laptop.login("ann", "--profile", "conclave")

        (readiness,) = steps(f"{GUIDE}#what-would-we-lose")
        check(site.terminals[primary], readiness, retry_seconds=60)

        def write(client, word):
            """Gives the clients a new value, and the shop a new database user."""
            shop.terminal.run(f"psql --quiet -c \"CREATE ROLE {word} LOGIN PASSWORD 'pw' IN ROLE app\"")
            url = shop.with_ports(f"postgres://{word}:pw@127.0.0.1:5432/shop")
            client.put_secret_value(SecretId="prod/web/DATABASE_URL", SecretString=url)
            assert client.put_secret_value(SecretId=clients.arn, SecretString=word)["ARN"] == clients.arn

        def expect(word):
            clients.wait_for_value(word)
            shop.wait_for_login(word)

        def move_name(target):
            site.move_name(target)
            site.client().close()
            clients.serving = target

        # The primary's last write reaches the standby but no client. Then the primary falls silent.
        with site.frozen_balancer():
            write(primary.client(), "last_write")
            regions.wait_until_delivered(primary)
            primary.pause()
        move_name(standby)
        expect("last_write")
        shop.start(shop_command, shop_environment)
        shop.wait_for_login("last_write")
        with pytest.raises(ClientError, match="replica"):
            site.client().put_secret_value(SecretId=SECRET, SecretString="too_early")

        primary.kill()
        (promote,) = steps(f"{FAILOVER}#fail-over")
        promote.varying(r"(?<=at that time: )\d+(?:, the oldest for \d+ s)?").assert_matches(site.promote())
        write(site.client(), "promoted")
        expect("promoted")

        # The primary returns, and cannot reach its standby. It is healthy and outdated, but gets no client.
        site.wait_for_log(f"backend '{HOME}' has no server available")
        regions.cut()
        regions.start(primary)
        wait_for_health(primary, 200)
        site.wait_for_log(f"Server {HOME}/node-1 is UP")
        site.client().close()
        write(site.client(), "returned")
        expect("returned")
        assert secret_value(primary, SECRET) == "last_write"
        regions.heal()
        wait_for_health(primary, 503)

        (rejoin,) = steps(f"{FAILOVER}#fail-back")
        check(site.terminals[primary], rejoin.with_extra_lines())
        wait_for_health(primary, 200)
        write(site.client(), "rejoined")
        expect("rejoined")

        site.terminals[standby].run(blocks(FAILOVER, "Fail back")[1])
        write(primary.client(), "switched")
        expect("switched")
        move_name(primary)
        write(site.client(), "home_again")
        expect("home_again")
        wait_for_value(standby, SECRET, "home_again")
        assert clients.laptop.config.read_text() == profile

        preview, switch_over = steps(f"{GUIDE}#switch-over")
        regions.wait_until_delivered(primary)
        check(site.terminals[primary], preview, retry_seconds=60)
        check(site.terminals[primary], switch_over)

        # The first region is lost for good, and a new cluster takes its place.
        move_name(standby)
        primary.kill()
        # The promotion ends the switch-over, if the loss has kept its last message from arriving.
        regions.region_command(standby, "promote", "--from", HOME, "--accept-data-loss")
        successor = regions.add_cluster(HOME)
        site.terminals[standby].run(f"(umask 077; conclave region token create --data-dir {successor.data} > token)")
        (replace,) = steps(f"{FAILOVER}#replace-a-lost-primary")
        peer = successor.options[-1]
        check(site.terminals[standby], replace.rewritten(lambda text: text.replace("node-1.us.example.org:8444", peer)))
        write(site.client(), "replaced")
        expect("replaced")
