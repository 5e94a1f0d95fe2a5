"""Pastes a finding's `conclave with aws` commands, as an operator who has a profile for each of two regions."""

from __future__ import annotations

import re

from support.manual import Terminal
from support.node import Node, new_name
from support.regions import Regions


def run_aws_advice(regions: Regions, node: Node, finding: dict) -> None:
    """The shell's variables select `node`, which has reported the finding. Both regions accept the home's root key."""
    other = regions.away if node is regions.home else regions.home
    key = {"AWS_ACCESS_KEY_ID": regions.home.access_key_id, "AWS_SECRET_ACCESS_KEY": regions.home.secret_access_key}
    connection = {"AWS_ENDPOINT_URL": node.endpoint, "AWS_REGION": node.region, "AWS_CA_BUNDLE": str(node.ca_file)}
    terminal = Terminal(regions.directory / new_name("operator-"), **key, **connection)
    folder = terminal.directory / ".aws"
    folder.mkdir()
    (folder / "config").write_text(
        f"[profile other]\nendpoint_url = {other.endpoint}\nregion = {other.region}\nca_bundle = {other.ca_file}\n"
    )
    (folder / "credentials").touch(0o600)
    (folder / "credentials").write_text("[other]\n" + "".join(f"{name.lower()} = {key[name]}\n" for name in key))
    script = finding["advice"][finding["advice"].index("conclave with ") :]
    terminal.run(re.sub(r"\b(ITS|STANDBY)_PROFILE\b", "other", script))
