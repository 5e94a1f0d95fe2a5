"""A primary and its standby that serve the example application behind one name, in each state of a failover."""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from harness.images import load_image, save_images
from harness.network import free_ports
from harness.program import Refused, read_status
from support.admin import admin_output, run_admin
from support.example import example_application
from support.failover_calls import error_of, promote
from support.node import Node
from support.outdated_data import health, wait_for_health
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.relay import relay
from support.standby import signing_for
from support.waiting import wait_for

RULE_PREFIX = "prod/"
SECRET = "prod/web/DATABASE_URL"
PARAMETER = "/prod/web/PORT"
SHOP_COMMAND = "exec conclave run --environment prod --prefix ssm:/prod/web/ -- python3 shop.py"
# A change reaches a linked region in milliseconds, but `region list` counts only those of secrets and accounts.
QUIET_SECONDS = 0.2


def modification_times(directory: Path) -> dict[str, int]:
    times = {}
    for file in directory.iterdir():
        # A node writes a draft of a file, and renames it.
        with suppress(FileNotFoundError):
            if file.is_file():
                times[file.name] = file.stat().st_mtime_ns
    return times


class ServedPair:
    """Two regions of one node each. The shop keeps its first settings: one name, both CAs, and the first region."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self.directory = directory
        # For the files that commands and backups write. `reset` empties it.
        self.scratch = directory / "scratch"
        self.scratch.mkdir()
        self.regions = Regions(directory, options=("--snapshot-directory", str(self.scratch)))
        stack.callback(self.regions.end)
        self.home, self.away = self.regions.nodes
        for node in self.regions.nodes:
            stack.callback(node.kill)
        share_accounts(self.regions)
        self.regions.region_command(self.home, "standby", "add", AWAY, "--prefix", RULE_PREFIX)
        self.ca_file = directory / "ca.pem"
        self.ca_file.write_text(admin_output(self.home, "cluster", "authority"))
        (self._port,) = free_ports(1)
        self.endpoint = f"https://127.0.0.1:{self._port}"
        self._name = stack.enter_context(ExitStack())
        self.move_name(self.home)
        self._images: dict[Node, Path] = {}
        # The caller sets this when it changes the saved state, and `reset` clears it.
        self.is_changed = False
        self._set_up_shop(stack)

    def _set_up_shop(self, stack: ExitStack) -> None:
        shop = self.shop = stack.enter_context(example_application(self.home, self.directory / "shop"))
        shop.terminal.run(
            "cd docs/example; psql --quiet --file setup.sql\n"
            "sed -i /^PORT=/d .env; conclave import env .env --prefix prod/web/ --write-project-file; rm .env"
        )
        self.home.client(service="ssm").put_parameter(Name=PARAMETER, Value=str(shop.port), Type="SecureString")
        self._settings = shop.reader_environment("prod/web/*", "ssm:/prod/web/*")
        self._settings |= {"AWS_ENDPOINT_URL": self.endpoint, "AWS_CA_BUNDLE": str(self.ca_file)}

    @property
    def running(self) -> list[Node]:
        return [node for node in self.regions.nodes if node.is_running]

    def partner(self, node: Node) -> Node:
        return self.away if node is self.home else self.home

    def move_name(self, target: Node) -> None:
        self._name.close()
        self._name.enter_context(relay(target.port, listen_port=self._port))
        self.serving = target

    def outage(self) -> str | None:
        """Starts the shop, which assumes its role, reads its settings and logs in. Returns why that has failed."""
        if not self.serving.is_running:
            return "the node has exited"
        if (status := health(self.serving)) != 200:
            return f"/health answers {status}, so a load balancer sends nobody there"
        try:
            self.shop.start(SHOP_COMMAND, self._settings)
            self.shop.wait_for_login("app")
        except AssertionError as error:
            return self.shop.output.strip() or str(error)
        finally:
            self.shop.stop()
        return None

    def fingerprint(self) -> list[object]:
        """Differs after a change of a node's log, its health, or its own files such as its seals."""
        parts: list[object] = []
        for node in self.running:
            parts.append(health(node))
            with suppress(Refused):
                parts.append([row.get("applied") for row in read_status(node.data)["nodes"]])
            parts.append(modification_times(node.data))
        return parts

    def _links(self) -> list[dict]:
        """Each running region's row about the other. A closed region has none."""
        answers = [run_admin(node, "region", "list") for node in self.running]
        return [row for done in answers if done.returncode == 0 for row in json.loads(done.stdout)["regions"]]

    def settle(self) -> None:
        """Waits until the regions have told each other what they can, and neither changes any more."""

        def is_settled() -> bool:
            before = self.fingerprint()
            if any(row["state"] == "linked" and row["pending_changes"] for row in self._links()):
                return False
            time.sleep(QUIET_SECONDS)
            return self.fingerprint() == before

        if len(self.running) > 1:
            wait_for(is_settled, ARRIVES_SECONDS, "the regions to settle")

    def enter(self, state: str) -> None:
        """Takes the steps to a state of STATES with the shop served after each, and saves it for `reset`."""
        for step in (lambda _: None, *STATES[state]):
            step(self)
            self.settle()
            outage = self.outage()
            assert not outage, f"the shop is not served on the way to the state {state}: {outage}"
        self.settle()
        self._images = {node: node.directory / "image" for node in self.running}
        save_images(self._images)

    def reset(self) -> None:
        """Returns to the state that `enter` has saved, with a client that has just read through the name."""
        for node in self._images:
            node.kill()
        shutil.rmtree(self.scratch)
        self.scratch.mkdir()
        for node, image in self._images.items():
            load_image(node, image)
        for node in self._images:
            self.regions.start(node)
        wait_for_health(self.serving, 200)
        self.is_changed = False
        assert not error_of(signing_for(HOME, self.serving), "GetSecretValue", {"SecretId": SECRET})
        if len(self.running) > 1:
            wait_for(lambda: all(row["state"] != "waits" for row in self._links()), ARRIVES_SECONDS, "the links")
        self.settle()


def lose_primary(pair: ServedPair) -> None:
    pair.home.kill()
    pair.move_name(pair.away)


def promote_standby(pair: ServedPair) -> None:
    promote(pair.regions)


def return_primary(pair: ServedPair) -> None:
    pair.regions.start(pair.home)
    wait_for_health(pair.home, 503)


def rejoin(pair: ServedPair) -> None:
    pair.regions.region_command(pair.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_health(pair.home, 200)


def switch_back(pair: ServedPair) -> None:
    pair.regions.region_command(pair.away, "switch-over", "--to", HOME)


def switch_over(pair: ServedPair) -> None:
    pair.regions.region_command(pair.home, "switch-over", "--to", AWAY)
    pair.move_name(pair.away)


# The steps to each state. Except in the first, the name points at the region that was the standby.
STATES: dict[str, tuple[Callable[[ServedPair], None], ...]] = {
    "normal": (),
    "name-moved": (lose_primary,),
    "promoted": (lose_primary, promote_standby),
    "primary-returned": (lose_primary, promote_standby, return_primary),
    "rejoined": (lose_primary, promote_standby, return_primary, rejoin),
    "switched-back": (lose_primary, promote_standby, return_primary, rejoin, switch_back),
    "switched-over": (switch_over,),
}
