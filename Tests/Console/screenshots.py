"""Makes the pictures of docs/use/console.md, from a node with the sample company:

    CONCLAVE_BINARY=PATH .venv/bin/python Tests/Console/screenshots.py

The pictures in the repository have the console's preferred font, Inter (Debian: fonts-inter).
"""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "Tests/Clients"), str(ROOT / "Cluster")]

from browser import Console, chromium  # noqa: E402
from company import create_company  # noqa: E402

from support import findings  # noqa: E402
from support.admin import admin_output  # noqa: E402
from support.grants import Person, node_with_sign_in  # noqa: E402
from support.node import ACCOUNT, Node, new_value  # noqa: E402
from support.runner import running_runner  # noqa: E402
from support.sign_in import MockProvider  # noqa: E402
from support.waiting import wait_for  # noqa: E402

WIDTH = 1280
ROTATING = "prod/shop/SESSION_SECRET"
DAYS_TO_EXPIRY = {"prod/mailer/DKIM_KEY": -2, "prod/payments/ADYEN_API_KEY": 12, "prod/search/ELASTIC_PASSWORD": 26}


def work_a_day(node: Node, ann: Person, ben: Person, folder: Path) -> None:
    """Gives the pages something to show: expiry dates, a rotation, a change, a refusal and a waiting request."""
    with running_runner(node, folder, uses_test_python=False):
        for name, days in DAYS_TO_EXPIRY.items():
            end = (datetime.now(timezone.utc) + timedelta(days=days)).strftime("%Y-%m-%d")
            ann.sm.tag_resource(SecretId=name, Tags=[{"Key": "conclave:expires", "Value": end}])
        for command in (
            "access grant --team search --write dev/search/*",
            f"function create new-token --kind generated --secret {ROTATING}",
            f"secret rotate {ROTATING} --function new-token --every 30d",
        ):
            done = ann.run(*command.split())
            assert done.returncode == 0, done.stderr
    ben.sm.put_secret_value(SecretId="dev/shop/STRIPE_SECRET_KEY", SecretString=new_value())
    for environment in "dev", "staging", "prod":
        ben.read(f"{environment}/shop/DATABASE_URL")
    ben.request("prod/shop/*", Reason="Orders are stuck")
    wait_for(
        lambda: any(each["code"] == "secret-expired" for each in findings.status(node)["findings"]),
        findings.SECONDS,
        "the findings",
        every=0.5,
    )


@contextmanager
def company_at_work() -> Iterator[tuple[Person, Person]]:
    """Yields an administrator and a member of the team `shop`."""
    with (
        tempfile.TemporaryDirectory() as folder,
        MockProvider(Path(folder)) as provider,
        node_with_sign_in(Path(tempfile.mkdtemp(dir=folder)), provider) as node,
    ):
        admin_output(node, "cluster", "account", "set", ACCOUNT)
        create_company(node)
        ann = Person(node, provider, "platform", email="ann@example.org")
        ben = Person(node, provider, "shop", email="ben@example.org")
        work_a_day(node, ann, ben, Path(folder))
        yield ann, ben


def save(console: Console, name: str, height: int) -> None:
    console.page.set_viewport_size({"width": WIDTH, "height": height})
    console.page.mouse.move(0, 0)
    console.active_area.wait_for()
    console.page.evaluate("() => { document.activeElement.blur(); scrollTo(0, 0) }")
    console.page.screenshot(path=ROOT / "docs/use" / f"{name}.png", caret="initial")


def main() -> None:
    with company_at_work() as people, chromium() as browser:
        ann, ben = (Console(browser, each.node).load().sign_in_as(each.provider, each.subject) for each in people)
        save(ann, "console-home", 925)
        ben.follow("shop")
        save(ben, "console-locked", 536)
        ann.go("audit", person="ben@example.org", action="GetSecretValue", since="1h")
        save(ann, "console-audit", 750)
        ann.go("environments", near="dev/shop")
        ann.press("Compare values")
        save(ann, "console", 795)


if __name__ == "__main__":
    main()
