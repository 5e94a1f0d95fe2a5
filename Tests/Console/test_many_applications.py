"""With 1,000 applications, no page makes more calls than with 100."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from browser import fragment
from playwright.sync_api import expect

from support.marks import LONG

# The name of a secret of an application, and the folder of that environment.
LAYOUTS = {
    "environment-first": ("{stage}/{app}/API_KEY", "{stage}/{app}/"),
    "one-json-secret": ("{stage}/{app}", "{stage}/{app}/"),
    "application-first": ("{app}/{stage}/API_KEY", "{app}/{stage}/"),
    "suffix": ("{app}-{stage}/API_KEY", "{app}-{stage}/"),
}
STAGES = ("dev", "prod")


def pages_of(folders):
    query = {"folders": " ".join(folders)}
    return {
        "home": fragment(("overview",)),
        "applications": fragment(("environments",)),
        "new": fragment(("environments", "new")),
        "variables": fragment(("environments",), query),
        "history": fragment(("environments", "history"), query),
        "access": fragment(("environments", "access"), query),
        "link": fragment(("environments",), {"near": folders[0]}),
        "secrets": fragment(("secrets",)),
        "audit": fragment(("audit",), {"secret": folders[0]}),
    }


def wait_for_idle_network(console):
    """A page goes on to discover applications once it is shown. Playwright's "networkidle" fires only once."""
    count = None
    while count != len(console.requests):
        count = len(console.requests)
        for request in list(console.requests):
            request.response()
        console.page.wait_for_timeout(500)


def is_stale_retry(request, requests):
    """The console repeats a slow read as a stale one, so a busy machine adds calls."""
    return "x-conclave-consistency" in request.headers and any(
        "x-conclave-consistency" not in other.headers
        and (other.headers.get("x-amz-target"), other.post_data)
        == (request.headers.get("x-amz-target"), request.post_data)
        for other in requests
    )


def calls_of(console, page):
    """Counts the calls for data. The checks of rights go out in batches, whose number depends on timing."""
    console.go("keys")
    console.requests.clear()
    console.visit(page)
    wait_for_idle_network(console)
    posts = [each for each in console.requests if each.method == "POST"]
    targets = [each.headers.get("x-amz-target", "IAM") for each in posts if not is_stale_retry(each, posts)]
    return Counter(target for target in targets if "ListMissingRights" not in target)


@LONG
@pytest.mark.parametrize("layout", LAYOUTS)
def test_no_page_makes_more_calls_and_the_last_application_is_found(window, fresh_node, layout):
    secret, folder = LAYOUTS[layout]
    sm, console, calls = fresh_node.client(), window(fresh_node).load("keys").sign_in(), []
    for numbers in range(100), range(100, 1000):
        names = [secret.format(stage=stage, app=f"app{number:03}") for number in numbers for stage in STAGES]
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda name: sm.create_secret(Name=name, SecretString="x"), names))
        # The last application is the hardest to find.
        folders = [folder.format(stage=stage, app=f"app{numbers[-1]:03}") for stage in STAGES]
        calls.append({title: calls_of(console, page).total() for title, page in pages_of(folders).items()})
    few, many = calls
    assert all(few.values())
    assert {title: (few[title], count) for title, count in many.items() if count > few[title]} == {}

    console.visit(pages_of(folders)["link"])
    expect(console.active_area.locator("thead .environment")).to_have_count(2)
    if layout in ("application-first", "suffix"):
        # Each of these applications takes a call of its own, so the list says that it is incomplete.
        console.go("environments")
        console.assert_text("applications may be missing")
        return
    console.control("Application", "combobox").focus()
    expect(console.active_area.locator("option")).to_have_count(1000)
    console.go("environments")
    console.assert_text("The first ")
    console.enter("Search applications", "app999")
    expect(console.active_area.locator(".application li")).to_have_count(2)
    console.go("environments")
    console.press("Show all")
    console.assert_text("1,000 applications")
