"""Writes files for `conclave apply`, and runs it."""

from __future__ import annotations

from support.operator import conclave


def apply(node, *arguments, status=0, **environment):
    done = conclave("apply", *arguments, **node.client_environment() | environment)
    assert done.returncode == status, done.stdout + done.stderr
    assert "never-shown" not in done.stdout + done.stderr
    return done.stdout + done.stderr


def on_node(node, *arguments, status=0):
    return apply(node, *arguments, "--data-dir", node.data, status=status, AWS_SECRET_ACCESS_KEY="")


def issuer_of(provider):
    return {"issuer": provider.url, "ca": provider.ca_file.read_text()}


def sign_in_at(provider, node):
    return issuer_of(provider) | {"client-id": provider.client_id, "public-url": node.endpoint}
