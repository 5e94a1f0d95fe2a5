"""Every command that takes `--data-dir`, with the arguments that would harm the example application most.

A key of the tables is an argument, as `--option` or `<value>`. Words before it limit it to a command or a group.
"""

# As list literals, the names of options would take one line each.
# ruff: noqa: SIM905

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from support.admin import admin_json, admin_output
from support.failover import ops_address
from support.identity_provider import IdentityProvider
from support.node import Node
from support.operator import conclave
from support.pair_states import PARAMETER, RULE_PREFIX, SECRET, ServedPair
from support.sign_in_providers import ScriptedProvider
from support.switch_over import save_snapshot

# `prepare_fields` gives the fields. An optional argument gets a run of its own, and so does every flag.
VALUES = {
    "<region>": "{partner}",
    "--from": "{partner}",
    "--to": "{partner}",
    "--region": "{partner}",
    "--endpoint": "{partner_peer}",
    "--accept-timeline": "{timeline}",
    "region add --token-file": "{pairing_token}",
    "--own-endpoint": "none",
    "<account>": "{account}",
    "--account": "{account}",
    "operator account <id>": "{account}",
    "operator account create <id>": "210987654321",
    "operator account root-key --disable": "{root_key}",
    "<person>": "{user}",
    "operator undo --principal": "{user}",
    "--prefix": "{rule_prefix}",
    "<secret>": "{secret}",
    "<arn>": "{secret}",
    "operator snapshot restore-secret <name>": "{secret}",
    "region standby detach <name>": "{parameter}",
    "operator undo --since": "1h",
    "--node": "1",
    "--with": "1",
    "--repair-from": "1",
    "cluster transfer-leader --to": "1",
    "cluster token revoke <id>": "{join_token_id}",
    "apply <file>": "{empty_access_file}",
    "operator snapshot save <file>": "{scratch}/snapshot",
    "operator snapshot restore <file>": "{snapshot}",
    "operator snapshot restore-secret --from": "{snapshot}",
    "operator snapshot schedule --every": "1d",
    "operator seal <name>": "file",
    "operator seal add file <file>": "{scratch}/seal",
    "operator seal add file --name": "second",
    "<credential>": "seal",
    "--key-id": "alias/seal",
    "operator seal add kms --endpoint-url": "{endpoint}",
    "--credentials-file": "{credentials}",
    "notify <name>": "ops",
    "--kind": "webhook",
    "--url-file": "{receiver_url}",
    "<issuer>": "{issuer}",
    "--issuer": "{issuer}",
    "--client-id": "conclave",
    "--client-secret-file": "{client_secret}",
    "--public-url": "{endpoint}",
    "--ca-file": "{issuer_ca}",
    "<provider>": "{provider}",
    "access provider-keys <file>": "{key_set}",
    "<keys>": "{key_set}",
    "--identity-file": "{pod_token}",
    "--listen": "{listen}",
    "--peer-listen": "{peer_listen}",
    "--ops-listen": "{ops_listen}",
}
# Optional arguments that every run of their command has. With the node's own addresses, no default port is touched.
ALWAYS = {
    *"<region> <secret> <keys> --listen --peer-listen --ops-listen --ca-file --client-secret-file".split(),
    *"--credentials-file --identity-file".split(),
    *(f"sign-in enable {option}" for option in ("--issuer", "--client-id", "--public-url")),
    "apply <file>",
    "operator account create <id>",
    "operator seal add file --name",
    "operator snapshot restore-secret --from",
    "operator undo --prefix",
    "access explain --last-denied",
}
# Optional arguments that no run has: consent, output, and those that only tune a command or choose its input.
LEFT_OUT = {
    *"--yes --accept-data-loss --drop-protection --dry-run --plan --help --version --format --data-dir".split(),
    *"""<address> <arguments> --access-key-id --action --allow-host --as --at --ca-bundle --ca-path --context --count
    --days --every --groups-claim --helper --keep --keys-url --kms-key --limit --mfa-acr --mfa-amr --name --name-claim
    --no-wait --principal --public-client --request-id --reset --resource --scope --seal --seal-key-file --secrets-dir
    --session-limit --share-file --shares --since --snapshot-directory --snapshot-url --strict --threshold --tls-names
    --timeout-seconds --token-file --until --userinfo --valid-for""".split(),
    "apply --export",
    "region standby add --account",
    "region standby add --prefix",
}
# The same for whole sections of the help, and for the commands whose options are a node's settings.
LEFT_OUT_SECTIONS = re.compile(r"From another machine|Filters|S3")
SETTINGS_COMMANDS = {"serve", "operator check", "check"}
# This command only reads, and runs until it is interrupted.
ENDLESS = ("audit", "tail")


class Run(NamedTuple):
    words: list[str]
    # The first sentence of the command's help.
    abstract: str


def node_commands(command: dict, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], dict]]:
    if path != ENDLESS and any(spelling(argument) == "--data-dir" for argument in command.get("arguments", [])):
        yield path, command
    for child in command.get("subcommands", []):
        yield from node_commands(child, (*path, child["commandName"]))


def spelling(argument: dict) -> str:
    is_positional = argument["kind"] == "positional"
    return f"<{argument['valueName']}>" if is_positional else f"--{argument['preferredName']['name']}"


def key_in(table: Collection[str], path: tuple[str, ...], name: str) -> str | None:
    """Returns the most specific key that the table has for a command's argument."""
    keys = (" ".join((*path[:length], name)) for length in range(len(path), -1, -1))
    return next((key for key in keys if key in table), None)


def is_left_out(path: tuple[str, ...], argument: dict) -> bool:
    if " ".join(path) in SETTINGS_COMMANDS or LEFT_OUT_SECTIONS.match(argument.get("sectionTitle", "")):
        return True
    left_out, value = (key_in(table, path, spelling(argument)) for table in (LEFT_OUT, VALUES))
    return len(left_out or "") > len(value or "")


def words_of(path: tuple[str, ...], argument: dict) -> list[str]:
    name = spelling(argument)
    if argument["kind"] == "flag":
        return [name]
    key = key_in(VALUES, path, name)
    assert key, (
        f"'conclave {' '.join(path)}' takes {name}, which has no value here. Add its most harmful value to VALUES in "
        "support/operator_commands.py, or add it to LEFT_OUT if it is optional and cannot affect clients."
    )
    return [VALUES[key]] if argument["kind"] == "positional" else [name, VALUES[key]]


def command_runs() -> dict[str, Run]:
    """Returns each run by its name, which is a command and at most one optional argument."""
    runs = {}
    for path, command in node_commands(json.loads(conclave("--experimental-dump-help").stdout)["command"]):
        arguments, abstract = command["arguments"], command["abstract"]
        fixed = [one for one in arguments if not one["isOptional"] or key_in(ALWAYS, path, spelling(one))]
        base = [*path, *(word for one in fixed for word in words_of(path, one))]
        runs[" ".join(path)] = Run(base, abstract)
        for argument in arguments:
            if argument not in fixed and not is_left_out(path, argument):
                runs[" ".join((*path, spelling(argument)))] = Run(base + words_of(path, argument), abstract)
    return runs


def prepare_fields(pair: ServedPair, provider: ScriptedProvider) -> dict[Node, dict[str, object]]:
    """Creates what the fields of VALUES name, and returns them for each region. Both regions must run."""

    def private_file(name: str, text: str) -> Path:
        path = pair.directory / name
        path.touch(0o600)
        path.write_text(text)
        return path

    home, iam = pair.home, pair.home.client(service="iam")
    # `apply` removes only the grants that a file has declared.
    exported = admin_output(home, "apply", "--export", "--name", "main")
    admin_output(home, "apply", private_file("access.yaml", exported), "--yes")
    platform = IdentityProvider(pair.directory, provider.host)
    registered = iam.create_open_id_connect_provider(Url=provider.url, ClientIDList=["sts.amazonaws.com"])
    shared = {
        "account": home.account,
        "root_key": home.access_key_id,
        "user": iam.list_users()["Users"][0]["UserName"],
        "rule_prefix": RULE_PREFIX,
        "secret": SECRET,
        "parameter": PARAMETER,
        "endpoint": pair.endpoint,
        "scratch": pair.scratch,
        "timeline": "0" * 16,
        "empty_access_file": private_file("empty.yaml", "name: main\ngrants: []\n"),
        "credentials": private_file("credentials", "[default]\naws_access_key_id = a\naws_secret_access_key = b\n"),
        "receiver_url": private_file("receiver-url", provider.url),
        "issuer": provider.url,
        "issuer_ca": provider.ca_file,
        "client_secret": provider.secret_file,
        "provider": registered["OpenIDConnectProviderArn"],
        "key_set": platform.key_set,
        "pod_token": private_file("pod", platform.token(**{"kubernetes.io": {"pod": {"name": "a", "uid": "1"}}})),
    }

    def own_fields(node: Node, partner: Node) -> dict[str, object]:
        admin_output(node, "cluster", "token", "create")
        return {
            "partner": partner.region,
            "partner_peer": partner.options[-1],
            "pairing_token": private_file(f"token-{node}", admin_output(partner, "region", "token", "create")),
            "join_token_id": admin_json(node, "cluster", "token", "list")[0]["tokens"][0]["id"],
            "snapshot": save_snapshot(node, node.directory / "snapshot"),
            "listen": node.host,
            "peer_listen": node.peer_address,
            "ops_listen": ops_address(node),
        }

    return {node: shared | own_fields(node, pair.partner(node)) for node in pair.regions.nodes}
