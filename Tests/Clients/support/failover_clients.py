"""A client of each kind, configured once, that reads one secret through a failover."""

from __future__ import annotations

import json
import shutil
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from urllib.error import URLError
from urllib.request import ProxyHandler, Request, build_opener

from botocore.exceptions import BotoCoreError, ClientError

from harness.network import free_ports
from support.ci_jobs import JobIssuer, github_claims
from support.ci_repositories import AUDIENCE, SECRET, Repository, allow_issuer
from support.failover import FailoverSite, start_process
from support.grants import access
from support.identities import document
from support.laptop import Laptop
from support.node import Node, executable, plain_environment
from support.sign_in import Browser, ScriptedProvider, enable
from support.waiting import wait_for

FIRST_VALUE = "first-value"
# boto3 renews a session that has less than 15 minutes left.
SDK_RENEWAL_SECONDS = 20
SDK_WITH_ROLE = f"boto3, role session that it renews every {SDK_RENEWAL_SECONDS} s"
PERSON = "a person, with a scripted new sign-in"
SDK_PROGRAM = """
import boto3, pathlib, sys, time
client = boto3.client("secretsmanager")
while True:
    try:
        pathlib.Path("value").write_text(client.get_secret_value(SecretId=sys.argv[1])["SecretString"])
    except Exception as error:
        print(error, flush=True)
    time.sleep(0.25)
"""


class FailoverClients:
    """Each client has only a grant to read. `readers` return the value that a client has now, or None."""

    def __init__(self, site: FailoverSite, stack: ExitStack) -> None:
        self.site = site
        self.readers: dict[str, Callable[[], str | None]] = {}
        self.logs: dict[str, Path] = {}
        # The region at which the sessions that the agent serves are tried.
        self.serving: Node = site.primary
        self._stack = stack
        self.arn = site.primary.client().create_secret(Name=SECRET, SecretString=FIRST_VALUE)["ARN"]
        self._issuer = stack.enter_context(JobIssuer(self._new_folder("issuer")))
        for node in site.regions.nodes:
            allow_issuer(node, self._issuer)
        self._repository = Repository(site.primary, self._issuer)
        iam = site.primary.client(service="iam")
        trust = document("sts:AssumeRole", Principal={"AWS": iam.create_user(UserName="app")["User"]["Arn"]})
        self._role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        key = iam.create_access_key(UserName="app")["AccessKey"]
        self._key = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
        for kind in ("--user", "--role"):
            access(site.primary, "grant", kind, "app", "--read", "prod/shop/*")

    def _new_folder(self, name: str) -> Path:
        (self.site.directory / name).mkdir()
        return self.site.directory / name

    def _start(self, name: str, command: Sequence[object], variables: dict[str, str]) -> Path:
        """Starts a program that keeps the secret in the file `value`, and returns its folder."""
        folder = self._new_folder(f"client-{len(self.logs)}")
        self.logs[name] = folder / "log"
        environment = plain_environment(HOME=str(folder), AWS_EC2_METADATA_DISABLED="true")
        environment |= self.site.connection_variables | variables
        process = start_process(self._stack, command, folder / "log", cwd=folder, env=environment)

        def read() -> str | None:
            assert process.poll() is None, f"{name} has exited:\n{self.logs[name].read_text()}"
            return (folder / "value").read_text().strip() if (folder / "value").exists() else None

        self.readers[name] = read
        return folder

    def start_daemons(self, through: Sequence[str] = (), **variables: str) -> None:
        """Starts Conclave's long-running clients. `through` is a wrapper command."""
        conclave = (*through, executable())
        role = ("--role-arn", self._role)
        with_key = self._key | variables
        token = self.site.directory / "web-identity"
        token.write_text(
            self._issuer.token(github_claims(self._repository.path, exp=int(time.time()) + 3600), AUDIENCE)
        )
        pod = {"AWS_ROLE_ARN": self._repository.arn, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)} | variables
        agent = (*conclave, "agent", "--listen", "none", "--secret")
        self._start("the agent's file, access key", [*agent, f"{self.arn}=value"], with_key)
        self._start("the agent's file, web identity", [*agent, f"{SECRET}=value"], pod)

        run = (*conclave, "run", *role, "--restart", "--restart-delay-seconds", "0", "--prefix", "prod/shop/")
        program = ("sh", "-c", 'echo "$DB_PASSWORD" >value; exec sleep 3600')
        self._start("run --restart, role", [*run, "--", *program], with_key)

        watch = (*conclave, "secret", "watch", *role, SECRET, "--exec", f"{executable()} secret get {SECRET} >value")
        watcher = self._start("secret watch, role", watch, with_key)
        wait_for(lambda: "watching for changes" in (watcher / "log").read_text(), 60, "the watch to start")
        (watcher / "value").write_text(FIRST_VALUE)

        name = "the session that an agent without files serves, role"
        address = f"127.0.0.1:{free_ports(1)[0]}"
        agent_token = self.site.directory / "agent-token"
        self._start(name, [*conclave, "agent", *role, "--listen", address, "--token-file", agent_token], with_key)
        self.readers[name] = lambda: self._read_with_served_session(address, agent_token)

    def _read_with_served_session(self, address: str, token: Path) -> str | None:
        with suppress(FileNotFoundError, URLError, ClientError, BotoCoreError):
            request = Request(f"http://{address}/credentials", headers={"Authorization": token.read_text()})
            with build_opener(ProxyHandler({})).open(request, timeout=10) as response:
                session = json.load(response)
            client = self.serving.client(
                region_name=self.site.primary.region,
                aws_access_key_id=session["AccessKeyId"],
                aws_secret_access_key=session["SecretAccessKey"],
                aws_session_token=session["Token"],
            )
            return str(client.get_secret_value(SecretId=SECRET)["SecretString"])
        return None

    def start_sdks(self) -> None:
        config = self.site.directory / "sdk-config"
        config.write_text(
            f"[default]\nrole_arn = {self._role}\nsource_profile = host\n"
            f"duration_seconds = {900 + SDK_RENEWAL_SECONDS}\n[profile host]\n"
            + "".join(f"{name.lower()} = {value}\n" for name, value in self._key.items())
        )
        python = (sys.executable, "-c", SDK_PROGRAM)
        self._start("boto3 by name, access key", [*python, SECRET], self._key)
        self._start("boto3 by ARN, access key", [*python, self.arn], self._key)
        self._start(SDK_WITH_ROLE, [*python, SECRET], {"AWS_CONFIG_FILE": str(config)})

    def add_job(self) -> None:
        runner, script = self._repository.job(self.site.directory)
        script = script.replace(self.site.primary.endpoint, self.site.endpoint)
        shutil.copy(self.site.ca_file, runner.directory / "conclave-ca.pem")
        self.readers["a CI job, job token"] = lambda: runner.attempt(
            f"{script} >&2\nsed -n 's/^DB_PASSWORD=//p' variables"
        ).stdout.strip()

    def add_person(self) -> None:
        site = self.site
        provider = self._stack.enter_context(ScriptedProvider(self._new_folder("provider")))
        provider.add_person("ann", groups=["shop"])
        for node in site.regions.nodes:
            enable(node, provider, public_url=site.endpoint)
        access(site.primary, "grant", "--team", "shop", "--read", "prod/shop/*")
        laptop = Laptop(self._new_folder("laptop"), site.primary, Browser(site, provider))
        laptop.login("ann", site.endpoint, "--ca-bundle", site.ca_file)
        self.laptop = laptop

        def read() -> str:
            done = laptop.run("secret", "get", SECRET, "--profile", "conclave")
            if "conclave login" in done.stderr:
                output = laptop.login("ann", "--profile", "conclave")
                assert "Warning" not in output and "not ended" not in output, output
            return str(done.stdout.strip())

        self.readers[PERSON] = read

    def start_persons_agent(self) -> None:
        command = [executable(), "agent", "--profile", "conclave", "--listen", "none", "--secret", f"{SECRET}=value"]
        self._start("the agent's file, a person's session", command, {"HOME": str(self.laptop.home)})

    def start_all(self) -> None:
        self.start_daemons()
        self.start_sdks()
        self.add_job()
        self.add_person()
        self.wait_for_value(FIRST_VALUE)

    def wait_for_logs(self, text: str) -> None:
        wait_for(lambda: all(text in log.read_text() for log in self.logs.values()), 60, f"every client to log: {text}")

    def wait_for_value(self, value: str, seconds: float = 60) -> dict[str, float]:
        """Returns the monotonic time at which each client first had the value."""

        def wait(name: str) -> float:
            try:
                wait_for(lambda: self.readers[name]() == value, seconds, f"'{name}' to have {value}", every=0.1)
            except Exception as error:
                raise AssertionError(f"{error}\n{self.logs[name].read_text() if name in self.logs else ''}") from error
            return time.monotonic()

        with ThreadPoolExecutor(len(self.readers)) as pool:
            return dict(zip(self.readers, pool.map(wait, self.readers)))
