"""Checks that the three questions of an access review take linear time, and compares them with --beside."""

from __future__ import annotations

import json
import statistics
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from support.grants import Person, node_with_sign_in, put_grant
from support.identities import document
from support.node import ACCOUNT, Node, executable
from support.sign_in import ScriptedProvider

from .access_tools import GROWTH_MAX, ROUNDS, WRITERS, command_seconds
from .compare import add_beside, alternate, programs, using
from .table import Table

SECRETS_PER_APPLICATION = 10
READS_PER_SECRET = 3
FOLDERS = ("prod/", "ssm:/prod/")


def fill(node: Node, provider: ScriptedProvider, applications: int) -> None:
    """Gives each application a folder of secrets, a parameter, a role, and a team with one person."""
    secrets, parameters, iam = (node.client(service=name) for name in ("secretsmanager", "ssm", "iam"))
    trust = document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
    put_grant(node, Team="platform", Right="admin")
    put_grant(node, Team="on-call", Pattern="prod/*", Approvers="platform")

    def add_application(number: int) -> None:
        name = f"app-{number}"
        put_grant(node, Team=name, Pattern=f"prod/{name}/*")
        put_grant(node, Team=name, Pattern=f"ssm:/prod/{name}/*")
        iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)
        parameters.put_parameter(Name=f"/prod/{name}/url", Value="value", Type="SecureString")
        parameters.get_parameter(Name=f"/prod/{name}/url", WithDecryption=True)
        for index in range(SECRETS_PER_APPLICATION):
            secrets.create_secret(Name=f"prod/{name}/{index}", SecretString="value")
            for _ in range(READS_PER_SECRET):
                secrets.get_secret_value(SecretId=f"prod/{name}/{index}")

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(add_application, range(applications)))
    grants = [{"role": f"app-{number}", "read": f"prod/app-{number}/*"} for number in range(applications)]
    text = json.dumps({"name": "benchmark", "grants": grants})
    command_seconds(node, node.client_environment(), "apply", "-", "--yes", text=text, rounds=1)
    for number in range(applications):
        Person(node, provider, f"app-{number}")


def time_questions(auditor: Person) -> dict[str, float]:
    """An incomplete answer fails the run, by its exit status."""
    node = auditor.node
    run = partial(command_seconds, node, node.client_environment() | auditor.environment, rounds=1)
    prefixes = [f"--prefix={folder}" for folder in FOLDERS]
    with using(Path(node.binary)):
        return {
            "secret usage": run("secret", "usage", *FOLDERS, "--since=1d", "--format=csv"),
            "access who-can": run("access", "who-can", *FOLDERS, "--since=1d", "--format=csv"),
            "secret list --older-than": run("secret", "list", *prefixes, "--older-than=1s", "--format=csv"),
        }


def measure_access_review(table: Table, place: Path, *, applications: int, beside: Path | None) -> None:
    sizes = (applications, 10 * applications)
    variants = [(Path(executable()), sizes[0]), *((program, sizes[1]) for program in programs(beside).values())]
    with ExitStack() as stack:
        provider = stack.enter_context(ScriptedProvider(place))
        auditors = []
        for number, (program, size) in enumerate(variants):
            with using(program):
                node = stack.enter_context(node_with_sign_in(place / f"node-{number}", provider))
                fill(node, provider, size)
                put_grant(node, Team="compliance", Right="audit")
                auditors.append(Person(node, provider, "compliance"))
        results = alternate(auditors, time_questions, ROUNDS)
    for command in results[0][0]:
        figures = [[turn[command] for turn in own] for own in results]
        small, large, *_ = map(statistics.median, figures)
        table.add(
            f"{command}, {sizes[0]:,} and {sizes[1]:,} applications: processor time, s",
            f"{small:.3f} and {large:.3f}",
            ratio=f"{large / small:.1f}",
            goal=f"≤ {GROWTH_MAX}",
            met=large / small <= GROWTH_MAX,
        )
        if beside:
            add_beside(table, f"{command}, {sizes[1]:,} applications: processor time, s", figures[1:])
