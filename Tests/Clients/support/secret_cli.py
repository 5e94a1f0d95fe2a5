"""Runs `conclave secret`, with pipes or on a terminal."""

from __future__ import annotations

import fcntl
import json
import os
import pty
import select
import subprocess
import termios
from contextlib import contextmanager

from support.functions import command, policy
from support.keys import user
from support.node import MARKER, executable, new_name
from support.waiting import wait_for


class SecretCLI:
    def __init__(self, environment):
        self.environment = environment

    def with_variables(self, **variables):
        return SecretCLI(self.environment | variables)

    def as_identity(self, somebody):
        return self.with_variables(
            AWS_ACCESS_KEY_ID=somebody.credentials["AccessKeyId"],
            AWS_SECRET_ACCESS_KEY=somebody.credentials["SecretAccessKey"],
        )

    def attempt(self, *words, typed=b""):
        done = subprocess.run(
            [executable(), "secret", *map(str, words)],
            env=self.environment,
            input=typed,
            capture_output=True,
            timeout=60,
        )
        assert MARKER.encode() not in done.stderr, "a value is in an error"
        return done

    def __call__(self, *words, typed=b""):
        done = self.attempt(*words, typed=typed)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def json(self, *words, typed=b""):
        return json.loads(self(*words, "--format", "json", typed=typed))

    def refusal(self, *words, typed=b"", status=1):
        done = self.attempt(*words, typed=typed)
        assert (done.returncode, done.stdout) == (status, b""), done.stderr
        return done.stderr.decode()

    @contextmanager
    def on_terminal(self, *words, stdin=None):
        session = TerminalSession(self.environment, words, stdin)
        try:
            yield session
        finally:
            session.close()


class TerminalSession:
    """A subcommand of `conclave secret`, or of another `group`, that runs on a pseudo-terminal."""

    def __init__(self, environment, words, stdin=None, group="secret"):
        self.keyboard, self.device = pty.openpty()
        streams = {"stdin": stdin or self.device, "stdout": self.device, "stderr": self.device}
        # With another standard input, the command finds the keyboard through its controlling terminal.
        take_terminal = (lambda: fcntl.ioctl(2, termios.TIOCSCTTY, 0)) if stdin else None
        self.process = subprocess.Popen(
            [executable(), group, *words],
            env=environment,
            start_new_session=True,
            preexec_fn=take_terminal,
            **streams,
        )
        self.seen = b""

    def screen(self):
        while select.select([self.keyboard], [], [], 0)[0]:
            self.seen += os.read(self.keyboard, 4096)
        return self.seen

    def answer(self, question, keys):
        wait_for(lambda: question in self.screen(), 30, "the question")
        os.write(self.keyboard, keys)

    def end(self):
        status = self.process.wait(30)
        assert termios.tcgetattr(self.device)[3] & termios.ECHO, "the terminal was left without its echo"
        return status

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.keyboard)
        os.close(self.device)


def current_value(sm, name):
    return sm.get_secret_value(SecretId=name)["SecretString"]


def labels(sm, name):
    return [
        version.get("VersionStages", [])
        for version in sm.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
    ]


def make_folder(sm, values):
    """Creates a new folder with these secrets, and returns its name. A dict is stored as JSON."""
    folder = new_name() + "/"
    for name, value in values.items():
        text = json.dumps(value) if isinstance(value, dict) else value
        sm.create_secret(Name=folder + name, **{"SecretBinary" if isinstance(text, bytes) else "SecretString": text})
    return folder


def granted_user(node, **folders):
    """Creates a user who has only the rights of `access grant`, as in `read="staging/"`."""
    somebody = user(node)
    for access, folder in folders.items():
        done = command(node, "access", "grant", "--user", somebody.arn.rpartition("/")[2], f"--{access}", folder + "*")
        assert done.returncode == 0, done.stderr
    return somebody


def deny(node, somebody, action, secret):
    """Denies the user an action of Secrets Manager on one secret."""
    resource = f"arn:aws:secretsmanager:*:*:secret:{secret}-??????"
    node.client(service="iam").put_user_policy(
        UserName=somebody.arn.rpartition("/")[2],
        PolicyName=new_name("deny"),
        PolicyDocument=policy({"Effect": "Deny", "Action": f"secretsmanager:{action}", "Resource": resource}),
    )


def profile_files(tmp_path, **nodes):
    """Returns the variables that select a configuration file with a profile for each node."""
    (tmp_path / "config").touch(0o600)
    (tmp_path / "config").write_text(
        "".join(
            f"[profile {name}]\nendpoint_url = {node.endpoint}\nca_bundle = {node.ca_file}\nregion = {node.region}\n"
            f"aws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
            for name, node in nodes.items()
        )
    )
    return {"AWS_CONFIG_FILE": str(tmp_path / "config")}
