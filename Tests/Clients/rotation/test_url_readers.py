"""libpq and Python read the same login as Conclave from every PostgreSQL URL that it agrees to rotate."""

from __future__ import annotations

import ctypes
import ctypes.util
import itertools
import json
import random
import re
from collections import Counter
from urllib.parse import parse_qsl, unquote, urlsplit

import pytest

from support.functions import call
from support.marks import LONG, long_cases
from support.node import new_name

pytestmark = pytest.mark.about("rotation")

URLS_PER_SEED = 80
PARTS = ("user", "password", "host", "port", "dbname")
# Every drawn part is made of such words, so that a test can tell if a message quotes one.
WORD = r"zq\d{4}"
ESCAPES = [
    "%40",
    "%2F",
    "%2f",
    "%3A",
    "%25",
    "%2540",
    "%20",
    "%2B",
    "%23",
    "%3F",
    "%C3%A9",
    "%00",
    "%FF",
    "%",
    "%4",
    "%zz",
]
RAW = [*"@/?#[]+ :,=&;!$'\"\\~*()é\t\n"]


class Option(ctypes.Structure):
    """libpq's PQconninfoOption."""

    _fields_ = [
        *((name, ctypes.c_char_p) for name in ("keyword", "envvar", "compiled", "val", "label", "dispchar")),
        ("dispsize", ctypes.c_int),
    ]


@pytest.fixture(scope="module")
def libpq():
    library = ctypes.CDLL(ctypes.util.find_library("pq") or pytest.skip("libpq is missing: apt-get install libpq5"))
    library.PQconninfoParse.restype = ctypes.POINTER(Option)
    return library


def read_with_libpq(libpq, url):
    """Returns None for a URL that libpq refuses. It only parses, and connects to nothing."""
    options = libpq.PQconninfoParse(url.encode(), None)
    if not options:
        return None
    given = itertools.takewhile(lambda option: option.keyword, (options[index] for index in itertools.count()))
    parts = {option.keyword.decode(): option.val.decode(errors="replace") for option in given if option.val}
    libpq.PQconninfoFree(options)
    assert "hostaddr" not in parts and "service" not in parts, url
    return normalized(parts)


def read_with_python(url):
    """Reads the URL as Django's and SQLAlchemy's users do: options of the query go to the driver, and win."""
    split = urlsplit(url)
    written = (split.username, split.password, split.hostname, split.port, split.path[1:])
    return normalized(
        {name: unquote(str(part)) for name, part in zip(PARTS, written) if part} | dict(parse_qsl(split.query))
    )


def normalized(parts):
    login = {name: parts.get(name) for name in PARTS}
    return login | {"host": (login["host"] or "").lower(), "port": int(login["port"] or 5432)}


def draw_url(rng):
    def word():
        return f"zq{rng.randrange(10_000):04}"

    def text():
        oddity = rng.choices(["", rng.choice("-_."), rng.choice(ESCAPES), rng.choice(RAW)], [8, 2, 3, 2])[0]
        return rng.choices([word() + oddity + word(), oddity + word(), word() + oddity], [4, 1, 1])[0]

    def usually(usual, *odd):
        return rng.choice(odd) if rng.random() < 0.12 else usual

    name = f"{word()}.example.org"
    host = rng.choice([name, name, name.upper(), "192.0.2.7", "[2001:db8::7]"])
    host = usually(
        host, "", "2001:db8::7", "[2001:db8::7", "[fe80::1%25lo]", f"{name},{word()}", f"%2F{word()}", text()
    )
    port = usually(
        rng.choice(["", ":6432"]), ":", ":0", ":06432", ":65536", ":+1", ":1:2", f":1,{name}:2", f":{word()}"
    )
    login = usually(f"{text()}:{text()}@", "", f"{text()}@", f":{text()}@", f"{text()}:@")
    path = usually(f"/{text()}", "", "/", f"/{word()}/{word()}", f"//{word()}")
    options = rng.sample(["sslmode=require", "connect_timeout=5", f"application_name={text()}"], rng.randrange(3))
    if not login:
        options += [f"user={text()}", f"password={text()}"]
    if rng.random() < 0.2:
        key = rng.choice([*PARTS, "hostaddr", "service", "pass%77ord", "%68ost"])
        options.insert(rng.randint(0, len(options)), f"{key}={7432 if key == 'port' else text()}")
    query = "?" + "&".join(options) if options else ""
    end = usually("", f"#{word()}", " ", "\n", "?", "&")
    return f"{rng.choice(['postgres', 'postgresql'])}://{login}{host}{port}{path}{query}{end}"


@LONG
@pytest.mark.parametrize("seed", [0, *long_cases(*range(1, 7))])
def test_readers_agree_on_accepted_urls_and_refusals_quote_nothing(node, sm, libpq, seed):
    rng = random.Random(seed)
    outcomes = Counter()
    disagreements = []
    stored = []
    for url in (draw_url(rng) for _ in range(URLS_PER_SEED)):
        # An earlier URL could be a copy of this one.
        while stored:
            sm.delete_secret(SecretId=stored.pop(), ForceDeleteWithoutRecovery=True)
        folder = new_name("url")
        secret = f"{folder}/{folder}"
        stored.append(sm.create_secret(Name=secret, SecretString=url)["ARN"])
        plan = call(node, "PlanRotation", SecretId=secret)
        if plan["Status"] != "ready":
            outcomes["refused"] += 1
            assert not re.search(WORD, json.dumps([plan.get("Refusal"), plan.get("Notes")]), flags=re.I), url
            continue
        # White space around a URL, as from an editor, is no part of it.
        url = url.strip()
        expected = read_with_libpq(libpq, url)
        if expected is None:
            # No program that uses libpq logs in with this URL, so a rotation cannot lock one out.
            continue
        outcomes["accepted"] += 1
        # The plan shows no password, but it lists a secret with the same password as a copy.
        copy = {"engine": "postgres", "host": "copy.example.org", "password": expected["password"]}
        stored.append(sm.create_secret(Name=f"{folder}/copy", SecretString=json.dumps(copy))["ARN"])
        found = call(node, "PlanRotation", SecretId=secret)
        copies = found["Copies"] + found["PossibleCopies"]
        server = urlsplit("//" + plan["Login"]["Server"])
        ours = {
            "user": plan["Login"]["User"],
            "password": expected["password"] if f"{folder}/copy#password" in copies else "another password",
            "host": server.hostname,
            "port": server.port,
            "dbname": plan["Login"].get("Database"),
        }
        try:
            python = read_with_python(url)
        except ValueError as error:
            python = repr(error)
        if not normalized(ours) == expected == python:
            disagreements.append(f"{url!r}\n  Conclave: {ours}\n  libpq: {expected}\n  Python: {python}")
    assert not disagreements, "\n".join(disagreements)
    assert min(outcomes["accepted"], outcomes["refused"]) > URLS_PER_SEED / 5, outcomes
