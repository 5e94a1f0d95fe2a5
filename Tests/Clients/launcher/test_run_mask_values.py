"""What `conclave run --mask` hides and leaves in the output of real programs."""

from __future__ import annotations

import json
import random
import re
import shutil
import string
import sys

import pytest

from support.launched import run, store
from support.marks import IS_LONG
from support.programs import conda, system_program

pytestmark = pytest.mark.about("launcher")

# The default alphabet of GetRandomPassword.
ALPHABET = string.ascii_letters + string.digits + string.punctuation
# Text that needs an escape, or that looks like one.
AWKWARD = [*"'\"\\$%&+/ \t\nüß€я😀", "\\n", "\\u00", "\\x41", "%41", "%5C", "$$"]
PRINTERS = {
    "bash": r"""
        exec 2>&1
        for LC_ALL in C C.UTF-8; do for name in ${!VALUE_*}; do
            v=${!name}
            set -x; : "$v" "a=$v"; set +x
            declare -p v
            printf '%s\n%q\n%q\n' "$v" "$v" "${v@Q}"
        done; done""",
    "python": """if True:
        import html, json, os, re, shlex
        from urllib.parse import quote, quote_plus
        for v in (value for name, value in os.environ.items() if name.startswith("VALUE_")):
            for escape in (repr, ascii, json.dumps, shlex.quote, quote, quote_plus, html.escape, re.escape):
                print(escape(v), json.dumps(escape(v)), sep="\\n")
            print({"v": v}, v.encode(), quote(quote(v)), quote(json.dumps(v)), sep="\\n")""",
    "jq": """env | to_entries[] | select(.key | startswith("VALUE_")).value
        | @json, @sh, @uri, @html, ([.] | @csv, @tsv), (@json | @json)""",
    "node": """
        for (const [name, v] of Object.entries(process.env)) if (name.startsWith("VALUE_")) {
            console.log({v});
            for (const escape of [JSON.stringify, encodeURI, encodeURIComponent]) console.log(escape(v));
            console.log(new URLSearchParams({v}).toString());
        }""",
}

SETTINGS = """
    APP_NAME=Laravel APP_ENV=local APP_DEBUG=true APP_URL=http://localhost:3000 APP_LOCALE=en APP_VERSION=2.14.0
    NODE_ENV=production PORT=3000 HOST=0.0.0.0 TZ=Europe/Berlin LOG_LEVEL=error LOG_CHANNEL=stack LOG_FORMAT=json
    DB_CONNECTION=mysql DB_HOST=shop.c9akciq32x7b.example.com DB_PORT=5432 DB_NAME=shop DB_DATABASE=orders
    DB_USERNAME=root DB_CHARSET=utf8mb4 CACHE_STORE=database QUEUE_CONNECTION=sync SESSION_DRIVER=file
    REDIS_URL=redis://cache:6379/0 REDIS_PASSWORD=null MAIL_MAILER=smtp MAIL_PASSWORD=null TOKEN_TTL=3600
    MAIL_FROM_ADDRESS=hello@example.com S3_BUCKET=shop-assets S3_REGION=eu-west-1 BUILD_DIR=dist MODE=debug
"""
SECRETS = ["DB_PASSWORD=Zx81kfQ0pw", "DATABASE_URL=postgres://shop:Hq72%2FmmTe@db:5432/shop", "PIN=4711", "THEME=dark"]
BUILD_LOG = """\
> shop@2.14.0 build
\x1b[32m✓\x1b[0m production build, debug symbols, 13000 files to dist in eu-west-1 (100%)
::error file=a.js::can't resolve "C:\\new\\darkroom" && $$ %25
::add-mask::shop_tok_8f3a91c2
CREATE TABLE shop_orders; INSERT 13000
postgres://report:Zq81xxPw@db:5432/stats
"""


def printer(program):
    if program == "node":
        return [shutil.which("node") or conda("nodejs=20") / "bin" / "node", "-e"]
    if program == "jq":
        return [system_program("jq", "jq"), "-nr"]
    return [sys.executable if program == "python" else program, "-c"]


def runs_of_eight(text):
    return {text[start : start + 8] for start in range(len(text) - 7)}


@pytest.mark.parametrize("seed", range(20 if IS_LONG else 1))
@pytest.mark.parametrize("program", PRINTERS)
def test_no_eight_characters_of_a_password_survive(node, sm, program, seed):
    generator = random.Random(seed)
    passwords = ["".join(generator.choices(ALPHABET, k=32)) for _ in range(80)]
    passwords += ["".join(generator.choices([*ALPHABET, *AWKWARD * 2], k=24)).strip() for _ in range(20)]
    secret = store(sm, {f"VALUE_{number}": password for number, password in enumerate(passwords)})
    done = run(node, "--mask", "--secret", secret, "--", *printer(program), PRINTERS[program], PYTHONUTF8="1")
    assert done.returncode == 0, done.stderr
    output = done.stdout.decode(errors="replace")
    assert output.count("***") >= 5 * len(passwords)
    assert not runs_of_eight(output) & set().union(*map(runs_of_eight, passwords))
    # A densely escaped password would pass the check above, although it can be read.
    assert not [line for line in output.splitlines() if "***" not in line and len(re.findall(r"\w", line)) > 8]


def test_output_without_secrets_is_unchanged_under_a_typical_env_file(node, sm, name):
    for line in SETTINGS.split() + SECRETS:
        variable, value = line.split("=")
        store(sm, value, f"{name}/{variable}")
    report = {"next": None, "ok": True, "ms": 130004, "port": 3000, "settings": SETTINGS, "log": BUILD_LOG}
    harmless = BUILD_LOG + json.dumps(report, indent=2)
    text = harmless + "\nZx81kfQ0pw postgresql://shop:Hq72%2FmmTe@db Hq72/mmTe id4711 dark"
    options = ["--mask", f"--prefix={name}/"]
    done = run(node, *options, "--", "cat", how={"input": text.encode()})
    assert (done.stdout.decode(), done.stderr) == (harmless + "\n*** postgresql://shop:***@db *** id*** ***", b"")


def test_each_placeholder_of_the_env_map_is_judged_by_its_own_name(node, sm, tmp_path):
    login = store(sm, {"username": "shop", "password": "it's/1", "host": "db.example.org", "port": 5432})
    templates = {
        "AUTH_DB": "postgres://<username|url>:<password|url>@<host>:<port|json|raw>",
        "LISTEN": "<port>",
        "DB_NAME": "<password|base64>",
    }
    variables = {name: re.sub("<(.*?)>", rf"{{{{secret:{login}#\1}}}}", text) for name, text in templates.items()}
    (tmp_path / ".conclave.yaml").write_text(json.dumps({"environments": {"dev": {"env": variables}}}))
    script = """echo $AUTH_DB $DB_NAME "xit's/1" $LISTEN shop db.example.org"""
    done = run(node, "--mask", "--environment=dev", "--", "sh", "-c", script, how={"cwd": tmp_path})
    assert done.stdout == b"*** *** x*** 5432 shop db.example.org\n", done.stderr
