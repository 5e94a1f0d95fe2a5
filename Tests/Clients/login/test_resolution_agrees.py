"""Conclave resolves identity, endpoints, region and CA as botocore does, for generated variables and files.

botocore sends nothing: a hook answers its requests in this process. The intended differences are:

1. What `--profile` defines wins over AWS's variables.
2. AWS_REGION counts, and wins over AWS_DEFAULT_REGION, as in the AWS CLI 2.
3. AWS_ROLE_ARN also applies to a key or a credential process.
4. Where botocore would call AWS, Conclave calls the cluster, or refuses the call if there is none.
5. Credentials in variables work beside an unknown profile, with a warning.
6. The settings in UNSUPPORTED are refused by name.
7. A profile that botocore cannot parse gets a warning with the line, or an error if its identity is in doubt.
8. AWS_PROFILE and AWS_DEFAULT_PROFILE must not select different profiles.
"""

from __future__ import annotations

import json
import os
import random
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import botocore.loaders
import botocore.session
import pytest
from botocore.awsrequest import AWSResponse
from botocore.configprovider import ConfiguredEndpointProvider
from botocore.exceptions import BotoCoreError, ConfigParseError, ProfileNotFound

from support.marks import LONG, long_cases
from support.node import executable, plain_environment
from support.sts import TracingCluster, sts_response

pytestmark = pytest.mark.about("login", "everyday")

PROFILES = ("default", "a", "b")
SERVICES = {"secretsmanager": "secrets_manager", "ssm": "ssm", "sts": "sts"}
UNSUPPORTED = ("mfa_serial", "credential_source", "sso_account_id")
ROLES = "arn:aws:iam::123456789012:role/"
LOADER = botocore.loaders.create_loader()


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[TracingCluster]]:
    folder = tmp_path_factory.mktemp("servers")
    made = [TracingCluster(folder)]
    made += [TracingCluster(folder, like=made[0]) for _ in range(3)]
    yield made
    for server in made:
        server.end()


@dataclass
class Setup:
    flag: str | None = None
    variables: dict = field(default_factory=dict)
    config: dict = field(default_factory=dict)
    credentials: dict = field(default_factory=dict)


def generate(seed: int, home: Path, urls: list[str], ca: bytes) -> Setup:
    chance = random.Random(seed)
    setup = Setup()

    def file(name: str, content: bytes) -> str:
        (home / name).write_bytes(content)
        return str(home / name)

    def maybe(odds: float, target: dict, **values: Any) -> bool:
        if is_chosen := chance.random() < odds:
            target.update(values)
        return is_chosen

    for name in PROFILES:
        config: dict = {}
        keys: dict = {}
        process = json.dumps({"Version": 1, "AccessKeyId": f"PROCESS{name}", "SecretAccessKey": "s3cr3t"})
        maybe(0.6, keys, aws_access_key_id=f"KEY{name}", aws_secret_access_key="s3cr3t")
        maybe(0.3, config, aws_access_key_id=f"CONFIG{name}", aws_secret_access_key="s3cr3t")
        maybe(0.4, chance.choice([config, config, keys]), credential_process=f"echo '{process}'")
        if maybe(0.45, chance.choice([config, config, keys]), role_arn=ROLES + name):
            if not maybe(0.2, config, web_identity_token_file=file(f"token-{name}", f"TOKEN{name}".encode())):
                config["source_profile"] = chance.choice([*PROFILES * 5, "missing"])
                maybe(0.08, config, **{chance.choice(UNSUPPORTED[:2]): "x"})
            maybe(0.3, config, external_id=f"id-{name}")
            maybe(0.3, config, duration_seconds="1800")
            maybe(0.3, config, role_session_name=f"named-{name}")
        maybe(0.03, config, sso_account_id="1")
        maybe(0.9, config, region=f"config-{name}")
        maybe(0.2, keys, region=f"keys-{name}")
        maybe(0.8, config, endpoint_url=chance.choice(urls))
        maybe(0.1, keys, endpoint_url=chance.choice(urls))
        maybe(0.03, config, ignore_configured_endpoint_urls=chance.choice(["true", "false"]))
        config["ca_bundle"] = file(f"ca-{name}.pem", ca)
        if maybe(0.4, config, services=name):
            chosen = chance.sample(sorted(SERVICES.values()), 2)
            setup.config[f"services {name}"] = {key: f"\n  endpoint_url = {chance.choice(urls)}" for key in chosen}
        setup.config[name if name == "default" else f"profile {name}"] = config
        if keys:
            setup.credentials[name] = keys
    variables = setup.variables
    names = [*PROFILES * 5, "unknown"]
    setup.flag = chance.choice(names) if chance.random() < 0.35 else None
    maybe(0.5, variables, AWS_PROFILE=chance.choice(names))
    maybe(0.2, variables, AWS_DEFAULT_PROFILE=chance.choice(names))
    maybe(0.2, variables, AWS_ACCESS_KEY_ID="VARIABLE", AWS_SECRET_ACCESS_KEY="s3cr3t")
    maybe(0.2, variables, AWS_WEB_IDENTITY_TOKEN_FILE=file("token", b"TOKEN"), AWS_ROLE_ARN=ROLES + "variable")
    maybe(0.2, variables, AWS_REGION="variable-1")
    maybe(0.2, variables, AWS_DEFAULT_REGION="variable-2")
    maybe(0.3, variables, AWS_CA_BUNDLE=file("ca.pem", ca))
    maybe(0.04, variables, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=chance.choice(["True", "false"]))
    for suffix in ("", *(f"_{key.upper()}" for key in SERVICES.values())):
        maybe(0.25, variables, **{f"AWS_ENDPOINT_URL{suffix}": chance.choice(urls)})
    maybe(0.15, setup.config, DEFAULT={"role_arn": ROLES + "inherited", "source_profile": chance.choice(PROFILES)})
    maybe(0.15, setup.credentials, DEFAULT={"aws_access_key_id": "INHERITED", "aws_secret_access_key": "s3cr3t"})
    return setup


def section_lines(section: str, values: dict, chance: random.Random) -> list[str]:
    """Writes a section in one of the spellings that `configparser` and botocore accept."""
    kind, _, name = section.partition(" ")
    if name:
        section = kind + chance.choice([" {}", "  {} ", '\t"{}"', " '{}'"]).format(name)
    lines = [f"[{section}]" + chance.choice(["", " ; comment", "# role_arn = x", "\u00a0"])]
    indent = chance.choice(["", "", "  ", "\t", "\u00a0"])
    if chance.random() < 0.3:
        values = {**values, "s3": f"\n  role_arn = {ROLES}nested\n  aws_access_key_id = NESTED"}
    for key, value in chance.sample(sorted(values.items()), len(values)):
        if key == "credential_process":
            value = value.replace(" ", chance.choice([" ", "\n  ", "\n\n# comment\n\t"]), chance.randint(1, 3))
        separator = chance.choice([" = ", "=", ": ", ":", "\t=\t", "\u00a0=\u00a0"])
        text = chance.choice([key, key, key.upper()]) + separator + value + chance.choice(["", " ", "\u00a0"])
        lines += [indent + line for line in text.split("\n")]
        lines += chance.choice([[], [], [""], ["# region = comment"], ["    ; [default]"]])
    return lines


def write_files(setup: Setup, home: Path, seed: int, encoding: str = "utf-8") -> None:
    chance = random.Random(f"syntax {seed}")
    (home / ".aws").mkdir(exist_ok=True)
    for name, sections in (("config", setup.config), ("credentials", setup.credentials)):
        path = home / ".aws" / name
        lines = []
        has_faults = name == "config" and chance.random() < 0.1
        for section, values in chance.sample(sorted(sections.items()), len(sections)):
            if name == "config" and section == "default":
                section = chance.choice([section, "profile default"])
            header, *body = section_lines(section, values, chance)
            lines += [header, *body]
            if has_faults:
                lines += chance.choice([["stray"], ["output = json", "OUTPUT = text"], [header], [header, *body]])
        path.write_text("\n".join(lines), encoding=encoding, newline=chance.choice(["\n", "\r\n", "\r"]))
        path.chmod(0o600)


def answer_in_process(request: Any, **_: Any) -> AWSResponse:
    body = sts_response(request.headers.get("Authorization", b"").decode(), request.body).encode()
    return AWSResponse(request.url, 200, {}, SimpleNamespace(stream=lambda: [body]))


def refuse_prompt(*_: Any) -> str:
    raise BotoCoreError


def resolve_with_botocore(setup: Setup, home: Path) -> dict | None:
    """Returns None if botocore fails, or has an endpoint for neither STS nor Secrets Manager."""
    variables = dict(setup.variables)
    if "AWS_REGION" in variables:  # Difference 2.
        variables["AWS_DEFAULT_REGION"] = variables["AWS_REGION"]
    environment = {"HOME": str(home), "PATH": os.environ["PATH"], "AWS_EC2_METADATA_DISABLED": "true", **variables}
    with mock.patch.dict(os.environ, environment, clear=True):
        session = botocore.session.Session(profile=setup.flag)
        session.register_component("data_loader", LOADER)
        session.register("before-send", answer_in_process)
        profile = session.get_scoped_config()

        def endpoint(service: str) -> str | None:
            providers = [
                ConfiguredEndpointProvider(session.full_config, profile, service, environ)
                for environ in ([{}, os.environ] if setup.flag else [os.environ])  # Difference 1.
            ]
            return next(filter(None, (provider.provide() for provider in providers)), None)

        for key, variable in (
            ("region", "AWS_DEFAULT_REGION"),
            ("ca_bundle", "AWS_CA_BUNDLE"),
            ("ignore_configured_endpoint_urls", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"),
        ):
            if setup.flag and key in profile:  # Difference 1.
                os.environ.pop(variable, None)
        cluster = endpoint("secretsmanager")
        region = session.get_config_variable("region")
        if (
            session.get_config_variable("ignore_configured_endpoint_urls")
            or not (cluster or endpoint("sts"))
            or not region
        ):
            return None
        chain = session.get_component("credential_provider")
        for method in ("iam-role", "container-role", "boto-config"):
            chain.remove(method)
        chain.get_provider("assume-role")._prompter = refuse_prompt
        try:
            credentials = session.get_credentials()
            identity = credentials and credentials.access_key
        except BotoCoreError:
            return None
        if not identity:
            return None
        if "AWS_ROLE_ARN" in variables and not credentials.method.startswith("assume-role"):  # Difference 3.
            identity += ":variable" + (f"+{profile['role_session_name']}" if "role_session_name" in profile else "")
        return {
            "identity": identity,
            "region": region,
            "ca": session.get_config_variable("ca_bundle"),
            **{service: endpoint(service) or cluster for service in SERVICES},  # Difference 4.
        }


def check(seed: int, home: Path, servers: list[TracingCluster]) -> str:
    """Compares one set-up, and returns the kind of its outcome."""
    setup = generate(seed, home, [server.url for server in servers], servers[0].authority.file.read_bytes())
    write_files(setup, home, seed)
    is_malformed = False
    try:
        expected = resolve_with_botocore(setup, home)
    except (ProfileNotFound, ConfigParseError) as error:
        expected = None
        is_malformed = isinstance(error, ConfigParseError)
    write_files(setup, home, seed, encoding=("utf-8", "utf-8-sig", "utf-16")[seed % 3])
    for server in servers:
        server.requests.clear()
    done = subprocess.run(
        [executable(), "whoami", "--format", "json", *(("--profile", setup.flag) if setup.flag else ())],
        env=plain_environment(HOME=str(home), **setup.variables),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=30,
    )
    context = f"seed {seed}: {setup}\n{done.stderr}"
    called = {server.url for server in servers if server.requests}
    assert "s3cr3t" not in done.stdout + done.stderr, context
    if "unset one of them" in done.stderr:  # Difference 8.
        assert setup.variables["AWS_PROFILE"] != setup.variables["AWS_DEFAULT_PROFILE"] and not setup.flag, context
        assert done.returncode == 1 and not called, context
        return "ambiguous"
    if "unknown" not in (setup.flag, *setup.variables.values()):  # Difference 7.
        assert bool(re.search(r"line \d+ of", done.stderr)) == is_malformed, context
    if is_malformed:
        return "malformed"
    if any(f"has {key}, which" in done.stderr for key in UNSUPPORTED):  # Difference 6.
        assert done.returncode == 1 and not called, context
        return "unsupported"
    if "Warning: the profile unknown" in done.stderr:  # Difference 5.
        assert not setup.flag and {"AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE"} & set(setup.variables), context
        return "warned"
    if expected is None:
        assert done.returncode == 1 and "Error: " in done.stderr and not called, context
        return "refused"
    assert done.returncode == 0, context
    report = json.loads(done.stdout)
    actual = {
        "identity": report["arn"],
        "region": report["region"],
        "ca": next(row["value"] for row in report["settings"] if row["name"] == "ca-bundle"),
        **{service: report["endpoints"].get(service, [None])[0] for service in SERVICES},
    }
    assert actual == expected and called == {expected["sts"]}, context
    return "same"


@LONG
@pytest.mark.parametrize("seeds", [range(12), *long_cases(range(12, 200), range(200, 400))], ids=str)
def test_resolution_agrees_with_botocore(seeds: range, tmp_path: Path, servers: list[TracingCluster]) -> None:
    outcomes = [check(seed, tmp_path, servers) for seed in seeds]
    assert outcomes.count("same") >= len(seeds) // 3, outcomes
