"""`conclave setup` on machines with the packages and systemd. The machines of a test share one loopback network."""

from __future__ import annotations

import base64
import json
import os
import pty
import re
import select
import shlex
import shutil
import subprocess
import sys
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone

import pytest

from installation import output_of, wait_until_serving
from machine import ENVIRONMENT, Machine, run
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

CONFIG = "etc/conclave/conclave.yaml"


def addresses(number: int) -> str:
    host = f"127.0.0.{number}"
    return f"--host {host} --listen {host}:8443 --peer-listen {host}:8444"


CREATE = f"--create --region eu-test-1 {addresses(1)}"


@pytest.fixture
def first(make_machine, installed) -> Machine:
    machine = make_machine(installed)
    machine.boot()
    return machine


@pytest.fixture
def another(make_machine, installed, first):
    def boot() -> Machine:
        machine = make_machine(installed)
        machine.boot(beside=first)
        return machine

    return boot


def shell(machine: Machine, line: str, **options) -> subprocess.CompletedProcess:
    return machine.run("sh", "-ec", line, **options)


def set_up(machine: Machine, flags: str, token: str = "") -> dict:
    return json.loads(shell(machine, f"conclave setup --format json {flags}", typed=token).stdout.splitlines()[-1])


def refusal(machine: Machine, flags: str, token: str = "") -> str:
    done = shell(machine, f"conclave setup {flags}", typed=token, check=False)
    assert done.returncode == 1, done.stdout
    return done.stdout


def operate(machine: Machine, command: str, typed: str = ""):
    line = f"sudo -u conclave conclave {command} --format json --data-dir /var/lib/conclave"
    return json.loads(shell(machine, line, typed=typed).stdout)


def active_root_keys(machine: Machine) -> list[str]:
    (account,) = operate(machine, "operator account list")["accounts"]
    return [key["access_key_id"] for key in account["root_keys"] if key["active"]]


def as_client(machine: Machine, result: dict, command: str, **options) -> str:
    variables = (
        "AWS_ACCESS_KEY_ID={access_key_id} AWS_SECRET_ACCESS_KEY={secret_access_key} AWS_REGION={region} "
        "AWS_ENDPOINT_URL={endpoint_url} AWS_CA_BUNDLE={ca_file}"
    ).format(**result)
    return shell(
        machine, f"{variables} setpriv --reuid=nobody --regid=nogroup --clear-groups conclave {command}", **options
    ).stdout


def assert_keys_work(machine: Machine, result: dict) -> None:
    assert result["account"] in as_client(machine, result, "whoami")
    assert active_root_keys(machine) == [result["access_key_id"]]
    assert operate(machine, "operator seal check --shares", "\n".join(result["shares"][2:]))["entered"] == [3, 4, 5]
    assert len([seal for seal in operate(machine, "operator seal list") if seal["kind"] == "shares"]) == 1


def assert_rotates(machine: Machine, result: dict) -> None:
    as_client(machine, result, "secret set token", typed="first")
    as_client(machine, result, "function create new --kind generated --secret token")
    as_client(machine, result, "secret rotate token --function new --every 30d")
    wait_for(lambda: as_client(machine, result, "secret get token") != "first", 60, "the rotation")


def change_times(machine: Machine, folders: str = "/etc /srv") -> str:
    return shell(machine, f"find {folders} -printf '%p %C@\\n'").stdout


BUCKET_SERVER = """
import http.server, ssl

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, body = 404, b"<Error><Code>NoSuchBucket</Code></Error>"
        if self.path.startswith("/backups"):
            status, body = 200, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("tls.pem", "tls.key")
server = http.server.HTTPServer(("127.0.0.1", 9000), Handler)
server.socket = tls.wrap_socket(server.socket, server_side=True)
print(flush=True)
server.serve_forever()
"""


@contextmanager
def empty_bucket(machine: Machine):
    """Serves the bucket `backups` on the machine's loopback, with the certificate in its /root."""
    command = ["nsenter", f"--target={machine._init}", "--net", sys.executable, "-c", BUCKET_SERVER]
    with subprocess.Popen(command, cwd=machine.root / "root", stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline()
            yield
        finally:
            server.kill()


def converse(machine: Machine, answers: dict[str, str]) -> str:
    """Runs `conclave setup` on a terminal, answers each question, and returns what the terminal has shown."""
    terminal, device = pty.openpty()
    command = ["nsenter", f"--target={machine._init}", "--all", "--wdns=/", "conclave", "setup"]
    shown = ""
    with subprocess.Popen(command, stdin=device, stdout=device, stderr=device, env=ENVIRONMENT) as process:
        os.close(device)
        try:
            while select.select([terminal], [], [], 120)[0]:
                shown += os.read(terminal, 65536).decode()
                for question in [question for question in answers if question in shown]:
                    os.write(terminal, answers.pop(question).encode() + b"\n")
        except OSError:  # The command has closed the terminal.
            pass
        finally:
            os.close(terminal)
    assert process.returncode == 0 and not answers, shown
    return shown


def test_tokens_lead_to_three_nodes_and_a_runner_and_replace_a_wiped_node(first, another):
    second, third = another(), another()
    shared = "--tls-names secrets.example.org --proxy-protocol-from 192.0.2.0/24"
    created = set_up(first, f"{CREATE} {shared}")
    assert "not for a runner" in refusal(second, "--runner", created["token"])
    joined = set_up(second, f"--join {addresses(2)}", created["token"])
    assert "used up" in refusal(third, f"--join {addresses(9)}", created["token"])
    last = set_up(third, f"--join {addresses(3)}", joined["token"])
    assert [node["voter"] for node in operate(third, "cluster members")["nodes"]] == [True] * 3
    assert 'proxy-protocol-from: "192.0.2.0/24"' in (third.root / CONFIG).read_text()

    _, details, _, secret = last["token"].split(".")
    key_id = json.loads(base64.urlsafe_b64decode(details + "=="))["runner"]["access_key"]
    user = as_client(first, created | {"access_key_id": key_id, "secret_access_key": secret}, "whoami")
    user = re.search(r"conclave-runner-\w+", user)[0]
    explain = f"access explain --principal {user} --action conclave:ReceiveInvocations --resource '*'"
    assert "enrollment" in as_client(first, created, explain, check=False)
    arn = f"arn:aws:iam::{created['account']}:user/{user}"
    exchange = f"access explain --principal {user} --action iam:CreateAccessKey --resource {arn}"
    assert "ALLOWED" in as_client(first, created, exchange)
    expired = f"{datetime.now(timezone.utc) + timedelta(hours=1):%FT%TZ}"
    assert "REFUSED" in as_client(first, created, f"{exchange} --context aws:CurrentTime={expired}", check=False)
    set_up(second, "--runner", last["token"])
    # This is the state after an interruption just before the last step.
    shell(second, f"cd /etc/conclave-runner; mv credentials credentials.{user}")
    set_up(second, "--runner", last["token"])
    assert f"delete the access keys of the IAM user {user}" in refusal(first, "--runner", last["token"])
    assert_rotates(third, created)
    assert_keys_work(third, created)

    for machine, flags in ((first, f"{CREATE} {shared}"), (second, f"--join {addresses(2)}"), (second, "--runner")):
        before = change_times(machine)
        assert not set_up(machine, flags).keys() & {"token", "shares", "secret_access_key"}
        assert change_times(machine) == before
        assert not shell(machine, "find /var/lib/conclave ! -user conclave").stdout
        secrets = "\n".join([created["secret_access_key"], created["token"].split(".")[-1], secret, *created["shares"]])
        assert not shell(machine, "grep -rlFf - /etc /var/log /var/lib/conclave", typed=secrets, check=False).stdout
    assert "is a node already" in refusal(first, f"{CREATE} --tls-names other.example.org")
    assert "a cluster of its own" in refusal(first, "--join")

    shell(first, "systemctl stop conclave; rm -r /var/lib/conclave")
    assert "has lost its data" in refusal(first, CREATE)
    said = shell(first, f"conclave setup --join {addresses(1)}", typed=set_up(third, "--next node")["token"]).stdout
    shell(first, re.search(r"sudo .* cluster replace .*", said)[0])
    assert [node["id"] for node in operate(first, "cluster members")["nodes"]] == [2, 3, 4]


def test_refusals_and_dry_runs_change_nothing(make_machine, installed):
    machine = make_machine(installed)
    unbooted = ["unshare", "--net", "--mount-proc", f"--root={machine.root}", "conclave", "setup", *CREATE.split()]
    assert "needs a running systemd" in run(*unbooted, check=False, env=ENVIRONMENT).stdout
    machine.boot()
    assert "with sudo" in shell(machine, f"sudo -u conclave conclave setup {CREATE}", check=False).stdout
    shell(machine, f"echo 'tls-names: [mine.example.org]' >>/{CONFIG}; mkdir /srv/empty; ln -s empty /srv/link")
    folders = "/etc /srv /var/lib/conclave"
    before = change_times(machine, folders)
    for flags, reason in {
        "--region r --host 127.0.0.1": "give --create",
        "--create --region r": "give --host",
        "--create --region r --host missing.invalid": "does not resolve",
        f"--join {addresses(1)}": "no token was given",
        f"{CREATE} >&-": "would be lost",
        f"{CREATE} >/dev/null": "would be lost",
        f"{CREATE} --ops-listen 127.0.0.1:8443": "already in use",
        f"{CREATE} --ops-listen 127.0.0.1:80": "may not bind",
        f"{CREATE} --share-count 2": "--share-threshold",
        f"{CREATE} --tls-names other.example.org": "keeps your lines",
        f"{CREATE} --proxy-protocol-from balancer": "--proxy-protocol-from",
        f"{CREATE} --snapshot-directory /srv/missing": "mount",
        f"{CREATE} --snapshot-directory /srv/link/": "cannot write",
        f"{CREATE} --snapshot-directory /etc": "cannot write",
        f"{CREATE} --snapshot-directory /tmp": "hides",
    }.items():
        assert reason in refusal(machine, flags), flags
    steps = set_up(machine, f"{CREATE} --snapshot-directory /srv/empty --dry-run")["steps"]
    assert any("Create a cluster" in step for step in steps)
    assert change_times(machine, folders) == before

    shell(machine, f"mv /{CONFIG} /srv/managed; ln -s /srv/managed /{CONFIG}")
    assert "is a link" in refusal(machine, CREATE)
    shell(machine, f"echo 'reserve-free-bytes: {1 << 50}' >>/{CONFIG}")
    assert "make room" in refusal(machine, CREATE)
    shell(machine, "mkdir /var/lib/conclave/state; touch /var/lib/conclave/state/data.mdb")
    assert "but not its keyring" in refusal(machine, CREATE)


def test_run_that_is_killed_at_each_step_continues(first):
    flags = f"{CREATE} --snapshot-directory '/srv/100% safe'"
    (first.root / "srv/100% safe").mkdir()
    for step in set_up(first, f"{flags} --dry-run")["steps"]:
        setup = shlex.quote(f"echo $$; exec conclave setup {flags} 2>&1 >/dev/full")
        summary = shlex.quote(step.splitlines()[0])
        shell(first, f"sh -c {setup} | (read pid; grep -qF {summary} && kill -9 $pid || true)")
    said = refusal(first, f"{flags} >/dev/full")
    assert "cannot show the result" in said
    for command in re.findall(r"sudo .* --disable .*", said):
        shell(first, command)
    assert_keys_work(first, set_up(first, flags))
    operate(first, "operator snapshot schedule --every 6h --keep 2")
    wait_for(lambda: list((first.root / "srv").rglob("*.snapshot")), 60, "a backup")


def test_half_created_cluster_is_created_again(first):
    shell(first, "ln -s /srv/absent /var/lib/conclave/tls")
    assert "run setup again" in refusal(first, CREATE)
    shell(first, "rm /var/lib/conclave/tls")
    # A power cut before the last rename of `operator init` leaves this.
    operate(first, "operator init --region old --seal-key-file /etc/conclave/seal.key")
    shell(first, "cd /var/lib/conclave; mv keyring keyring.draft")
    assert_keys_work(first, set_up(first, CREATE))


def test_questions_hide_the_token_and_a_sealed_node_is_reported(first, another):
    host = {"reach this machine": "https://127.0.0.1:8443", "is not a DNS name": "127.0.0.1"}
    shown = converse(first, {"Type 'create'": "create", **host, "Region": "", "for backups": "", "Public name": ""})
    exports = "\n".join(re.findall(r"export [^\r]*", shown))
    assert ":root" in shell(first, f"{exports}\nconclave whoami").stdout
    token = set_up(first, "--next runner")["token"]
    runner = another()
    assert token[-20:] not in converse(runner, {"Type 'create'": "runner", "Paste the token": token})
    assert output_of(runner, "systemctl", "is-enabled", "conclave-runner") == "enabled"
    operate(first, "operator close")
    assert "operator open" in refusal(first, "--next node")


def test_tokens_do_not_trust_another_cluster_at_the_same_address(first, another):
    node_token, runner_token = set_up(first, CREATE)["token"], set_up(first, "--next runner")["token"]
    shell(first, "systemctl stop conclave; rm -r /var/lib/conclave /etc/conclave/setup.json")
    assert_keys_work(first, set_up(first, CREATE))
    second = another()
    assert "the token was not sent" in refusal(second, f"--join {addresses(2)}", node_token)
    assert "no node of the token's cluster" in refusal(second, "--runner", runner_token)


def test_replaced_ca_is_reported_until_its_copies_are_updated(first):
    created = set_up(first, f"{CREATE} --next runner")
    set_up(first, "--runner", created["token"])
    operate(first, "operator rotate-authority")
    operate(first, "operator rotate-authority --finish")
    for flags, copy in (("", "/etc/conclave/ca.pem"), ("--runner", "/etc/conclave-runner/ca.pem")):
        done = shell(first, f"conclave setup {flags}", check=False)
        # Without the right CA, the node still serves, but the runner rotates nothing.
        assert re.search(f"Warning: .*{copy}", done.stdout) and done.returncode == (1 if flags else 0)
        shell(first, f"conclave cluster authority --data-dir /var/lib/conclave >{copy}")
        assert "Warning" not in shell(first, f"conclave setup {flags}").stdout
    assert_rotates(first, created)


def test_own_certificate_and_s3_key_are_checked_and_copied_for_the_service(first, another):
    new = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
    shell(
        first,
        f"""cd /root; umask 077
        {new} -subj /CN=ca -keyout ca.key -out ca.pem
        {new} -subj /CN=node -keyout tls.key -out tls.pem -CA ca.pem -CAkey ca.key \
            -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:secrets.example.org,IP:127.0.0.1
        printf '[default]\\naws_access_key_id = a\\naws_secret_access_key = b\\n' >s3""",
    )
    flags = (
        f"{CREATE} --tls-certificate-file root/tls.pem --tls-key-file root/tls.key --snapshot-url s3://backups/a "
        "--s3-endpoint-url https://127.0.0.1:9000 --s3-credentials-file root/s3 --s3-ca-file root/ca.pem"
    )
    assert "--ca-bundle" in refusal(first, flags)
    said = refusal(first, f"{flags} --ca-bundle root/ca.pem --tls-names other.example.org")
    assert "cannot list 's3://backups/a'" in said
    assert "key usage" in said and "lacks the name 'other.example.org'" in said
    shell(first, "chgrp conclave /root/s3; chmod 640 /root/s3")
    with empty_bucket(first):
        assert "NoSuchBucket" in refusal(first, f"{flags} --ca-bundle root/ca.pem".replace("backups", "typo"))
        created = set_up(first, f"{flags} --ca-bundle root/ca.pem")
    assert set_up(first, f"{flags} --ca-bundle root/ca.pem --dry-run") == {"steps": []}
    for name in ("tls.key", "s3-credentials"):
        assert output_of(first, "stat", "--format=%U:%G %a", f"/etc/conclave/{name}") == "root:conclave 640"
    second = another()
    assert "--tls-certificate-file" in refusal(second, f"--join {addresses(2)}", created["token"])
    run("cp", "--archive", first.root / "root", second.root)
    join = flags.replace(CREATE, f"--join {addresses(2)} --dry-run")
    assert "Warning: cannot list" in shell(second, f"conclave setup {join}", typed=created["token"]).stdout
    set_up(second, "--runner", set_up(first, "--next runner")["token"])
    assert_rotates(first, created)


def test_questions_lead_to_a_node_behind_a_balancer_and_to_its_restore(first, another):
    machine = {"reach this machine": "127.0.0.1", "backups: a directory": "/srv/backups"}
    balancer = {
        "Public name": "secrets.example.org",
        "PROXY protocol": "balancer",
        "is not": "192.0.2.9",
        "health check": "",
    }
    shell(first, "mkdir /srv/backups")
    shown = converse(first, {"Type 'create'": "create", "Region": "", **machine, **balancer})
    said = " ".join(shown.split())
    for hint in ("/health on port 9100", "shares a disk with the data", "seal add tpm", "sudo conclave apply"):
        assert hint in said
    settings = (first.root / CONFIG).read_text()
    for line in ('tls-names: "secrets.example.org"', 'proxy-protocol-from: "192.0.2.9"', 'ops-listen: "0.0.0.0:9100"'):
        assert line in settings
    assert (
        int(re.search(r'^audit-keep-bytes: "(\d+)"', settings, flags=re.M)[1])
        <= shutil.disk_usage(first.root).total / 4
    )
    back_up(first)

    second = another()
    run("cp", "--archive", first.root / "srv/backups", second.root / "srv")
    shares = "\n".join(re.findall(r"conclave-share\S+", shown)[:3])
    answers = {"Type 'create'": "restore", **machine, "Public name": "", "seal key of": "", "Enter a share": shares}
    shown = converse(second, answers)
    assert "sudo conclave operator resume" in shown and "conclave-setup-v1." in shown
    assert shares[-20:] not in shown


def back_up(machine: Machine) -> None:
    """Saves a backup, and stops the node."""
    operate(machine, "operator snapshot schedule --every 6h --keep 2")
    wait_for(lambda: operate(machine, "operator snapshot schedule").get("lag", {}).get("seconds") == 0, 60, "a backup")
    shell(machine, "systemctl stop conclave")


def test_restore_with_a_seal_key_continues_after_a_failure_and_restarts_without_that_key(first, another):
    shell(first, "mkdir /srv/backups")
    created = set_up(first, f"{CREATE} --snapshot-directory /srv/backups")
    as_client(first, created, "secret set token", typed="kept")
    flags = f"--restore {addresses(1)} --snapshot-directory /srv/backups"
    assert "is a node already" in refusal(first, flags)
    back_up(first)

    second = another()
    run("cp", "--archive", first.root / "srv/backups", second.root / "srv")
    shell(second, "useradd --create-home ann; install -o ann -m 600 /dev/null /home/ann/old.key")
    assert "give --snapshot-directory" in refusal(second, f"--restore {addresses(1)}")
    shell(
        second,
        "for key in /root/other.key /etc/conclave/seal.key; do head -c 32 /dev/urandom >$key; done; chmod 600 /root/*.key",
    )
    assert "does not open" in refusal(second, f"{flags} --seal-key-file /root/other.key")
    # A power cut during the restore leaves this.
    progress = {"phase": "preparing", "restore": {}, "unshown_root_keys": []}
    (second.root / "etc/conclave/setup.json").write_text(json.dumps(progress))
    shell(second, "cd /var/lib/conclave; sudo -u conclave sh -c 'mkdir -p state; touch lock state/data.mdb'")
    shutil.copyfile(first.root / "etc/conclave/seal.key", second.root / "home/ann/old.key")
    shell(
        second,
        f"SUDO_UID=$(id -u ann) conclave setup {flags} --seal-key-file /home/ann/old.key --format json >/srv/out",
    )
    assert output_of(second, "stat", "--format=%a", "/srv/out") == "600"
    assert json.loads((second.root / "srv/out").read_text())["next"] == "node"

    shell(second, "rm /home/ann/old.key; systemctl restart conclave; conclave setup")
    assert as_client(second, created, "secret get token").strip() == "kept"
    assert "restored" in shell(second, "conclave status", check=False).stdout
    assert not shell(second, "find /var/lib/conclave ! -user conclave").stdout


def test_steps_of_the_resume_restore_a_newer_backup_in_place(first):
    shell(first, "mkdir /srv/backups")
    created = set_up(first, f"{CREATE} --snapshot-directory /srv/backups")
    back_up(first)
    shell(first, "cp --archive /var/lib/conclave /srv/image; systemctl start conclave; conclave setup")
    as_client(first, created, "secret set token", typed="only in the backup")
    back_up(first)
    shell(first, "find /var/lib/conclave -mindepth 1 -delete; cp --archive /srv/image/. /var/lib/conclave")
    shell(first, "systemctl start conclave")

    def printed_steps() -> re.Match | None:
        plan = shell(first, "conclave operator resume --dry-run", check=False).stdout
        return re.search(r"^(  sudo .* &&\n)+  sudo .*$", plan, flags=re.M)

    shell(first, wait_for(printed_steps, 60, "the newer backup", every=0.5)[0])
    shell(first, "systemctl start conclave")
    wait_until_serving(first)
    assert as_client(first, created, "secret get token").strip() == "only in the backup"
    assert list((first.root / "var/lib/conclave-survivor").iterdir())


def test_runner_without_a_sandbox_is_reported(first):
    token = set_up(first, f"{CREATE} --next runner")["token"]
    shell(first, "ln -sf false /usr/bin/bwrap; umask 022; cat >/srv/token", typed=token)
    said = shell(first, "conclave setup --runner --token-file /srv/token").stdout
    assert "database functions will fail" in said and "every user may have read the token" in said
