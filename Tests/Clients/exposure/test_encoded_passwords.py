"""`find-value` and offboard name a password in any encoding and surroundings, until it is replaced.

The encoders here are Python's. `EncodedPasswordTests.swift` covers every filter and export format of Conclave.
"""

from __future__ import annotations

import base64
import html
import json
import random
import shlex
import string
from collections.abc import Callable
from urllib.parse import quote

import pytest

from support.exposure import administrator, known, matches
from support.marks import LONG, long_cases
from support.node import new_name

pytestmark = pytest.mark.about("exposure")

ENCODINGS = {
    "plain": str,
    "base64-line": lambda text: base64.b64encode(f"{text}\n".encode()).decode(),
    "base64-wrapped": lambda text: base64.encodebytes(text.encode()).decode(),
    "base64-url": lambda text: base64.urlsafe_b64encode(text.encode()).decode().rstrip("="),
    "docker": lambda text: json.dumps({"auths": {"r": {"auth": base64.b64encode(text.encode()).decode()}}}),
    "json-lines": lambda text: "{}\n" + json.dumps({"a": text}).replace("&", "\\u0026").replace("/", "\\/"),
    "html": html.escape,
    "shell": shlex.quote,
    "url": quote,
}
SURROUNDINGS = [
    "{password}",
    "Bearer {password}",
    "API_KEY={password}",
    "{user}:{password}",
    "{user}:{password}@tcp({host}:3306)/shop",
    "Server={host};Pwd={password}",
    "https://{password}@{host}/1",
]


def new_password(draw: random.Random) -> str:
    words = ["".join(draw.choices(string.ascii_letters + string.digits, k=6)) for _ in range(5)]
    return "".join(word + special for word, special in zip(words, [*draw.sample("&'\"/<ä +", 4), ""], strict=True))


def new_wrapper(draw: random.Random, encoding: str) -> Callable[[str], str]:
    text, inner = draw.choice(SURROUNDINGS), draw.choice(list(ENCODINGS.values()))
    details = {"user": draw.choice(["ci", "app", "shop"]), "host": f"db{draw.randrange(200)}.example.org"}
    return lambda password: ENCODINGS[encoding](inner(text.format(password=password, **details)))


@LONG
@pytest.mark.parametrize("seed", [1, *long_cases(2, 3, 4)])
def test_password_is_named_until_it_is_replaced(runner_server, provider, seed):
    draw, folder = random.Random(seed), new_name()
    person, client = administrator(runner_server, provider), runner_server.client()
    password = new_password(draw)
    wrappers = {name: new_wrapper(draw, name) for name in ENCODINGS}

    def named() -> dict[str, set[str]]:
        found = matches(runner_server, password, "name", "is_current")
        return {
            "find-value": {name.rsplit("/", 1)[1] for name, is_current in found if is_current},
            "offboard": set(known(runner_server, person.email)),
        }

    for name, wrap in wrappers.items():
        client.create_secret(Name=f"{folder}/{name}", SecretString=wrap(password))
        assert person.read(f"{folder}/{name}") == "ok"
        client.put_secret_value(SecretId=f"{folder}/{name}", SecretString=new_wrapper(draw, name)(password))
    assert named() == {"find-value": set(ENCODINGS), "offboard": set(ENCODINGS)}

    for name, wrap in wrappers.items():
        client.put_secret_value(SecretId=f"{folder}/{name}", SecretString=wrap(new_password(draw)))
    assert named() == {"find-value": set(), "offboard": set()}
