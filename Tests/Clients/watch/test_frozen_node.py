"""Every command that long-polls leaves a frozen node within 15 seconds, and its frequent calls stay cheap."""

from __future__ import annotations

import json
import re
import time

import pytest

from support.agent import FakeCluster
from support.audit import records
from support.cluster import Cluster
from support.identities import document
from support.keys import user
from support.marks import LONG
from support.metrics import metrics
from support.node import REPOSITORY
from support.runner import running_runner
from support.waiting import wait_for
from support.watch import Watcher, watcher_count

pytestmark = pytest.mark.about("watch", "everyday", "launcher", "agent", "runner")

OPTIONS = ["--ops-listen", "127.0.0.1:0", "--audit", "true"]


def test_no_other_program_long_polls() -> None:
    long_poll = re.compile(r'\b(SecretWatcher|WatchClient|longPoll)\(|member\("WaitSeconds"')
    sources = REPOSITORY / "Sources"
    modules = {
        file.relative_to(sources).parts[1] for file in sources.rglob("*.swift") if long_poll.search(file.read_text())
    }
    assert modules - {"AWSClient", "SecretReader"} == {"Everyday", "Launcher", "Agent", "Runner"}


def test_clients_wait_long_enough_to_need_no_timer_on_the_node() -> None:
    def constant(file: str, name: str) -> int:
        return int(re.findall(rf"let {name}\b.*= \D*(\d+)", (REPOSITORY / "Sources" / file).read_text())[0])

    wait = constant("Clients/SecretReader/Watch/WatchClient.swift", "waitSeconds")
    assert wait >= constant("Capabilities/Watch/Watcher.swift", "longWaitThreshold")


def test_watch_quota_covers_the_idle_polls_of_watchers_max(make_node) -> None:
    node = make_node(options=["--requests-per-second-max", "1", "--watchers-max", "45"]).start()
    watcher = Watcher(node, user(node), Prefixes=[""])
    # With the watcher's first call, these are the five calls that 45 idle clients make in a second.
    assert [watcher.poll().status for _ in range(4)] == [200] * 4
    wait_for(lambda: watcher.poll().status == 400, 30, "the quota to throttle a busy loop", every=0)


@LONG
def test_one_late_response_of_the_only_node_is_no_outage(node, watch, tmp_path, request) -> None:
    waits = []

    class LateCluster(FakeCluster):
        def answer(self, headers, body):
            waits.append(json.loads(body)["WaitSeconds"])
            # Holds the response to each long poll until the client calls again.
            if waits[-1]:
                self.responsive.clear()
            else:
                self.responsive.set()
            return 200, json.dumps({"Changes": [], "Cursor": "cursor"})

    cluster = LateCluster(tmp_path)
    request.addfinalizer(cluster.end)
    watcher = watch(node, "--prefix", "prod/", **cluster.environment)
    wait_for(lambda: len(waits) == 4, 20, "the second long poll")
    assert "warning" not in watcher.log.read_text()
    assert waits == [0, 10, 0, 10]


def role_variables(node, folder) -> dict:
    """Returns the variables of a client that assumes a role, and so also depends on a node for its credentials."""
    iam = node.client(service="iam")
    user_arn = iam.create_user(UserName="app")["User"]["Arn"]
    trust = document("sts:AssumeRole", Principal={"AWS": user_arn})
    role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="app", PolicyName="all", PolicyDocument=document("secretsmanager:*", Resource="*"))
    key = iam.create_access_key(UserName="app")["AccessKey"]
    (folder / "config").touch(0o600)
    (folder / "config").write_text(
        f"[default]\nrole_arn = {role}\nsource_profile = user\n[profile user]\n"
        f"aws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
    )
    return {"AWS_CONFIG_FILE": str(folder / "config"), "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}


@LONG
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_clients_leave_a_frozen_node(role, watch, tmp_path, request) -> None:
    cluster = Cluster(tmp_path, options=OPTIONS)
    request.addfinalizer(cluster.end)
    leader, (follower, healthy) = cluster.start().leader_and_others()
    frozen = leader if role == "leader" else follower
    request.addfinalizer(frozen.resume)
    healthy.client().create_secret(Name="db", SecretString="old")
    variables = {"CONCLAVE_ENDPOINTS": f"{frozen.endpoint},{healthy.endpoint}", **role_variables(healthy, tmp_path)}
    file = tmp_path / "db"
    with running_runner([frozen, healthy], tmp_path):
        program = ["sh", "-c", 'echo "$A"; exec sleep 600']
        listen = ["--listen", "127.0.0.1:0", "--token-file", tmp_path / "token"]
        options = ["--env", "A=db", "--restart-delay-seconds", "0"]
        run = watch(frozen, *options, "--", *program, command="run --restart", ready="", **variables)
        watch(frozen, *listen, "--secret", f"db={file}", command="agent", ready="", **variables)
        watcher = watch(frozen, "db", **variables)
        # A freeze at the start of a poll takes longest to notice.
        wait_for(lambda: watcher_count(frozen) == 3 and file.exists(), 30, "three waiting calls")
        frozen.pause()
        deadline = time.monotonic() + 15
        version = healthy.client().put_secret_value(SecretId="db", SecretString="new")["VersionId"]
        for what, has_moved in {
            "secret watch": lambda: version in watcher.output.read_text(),
            "the agent": lambda: file.read_text() == "new",
            "the runner": lambda: "changed to another node" in (tmp_path / "runner/log").read_text(),
            "run --restart": lambda: run.output.read_text() == "old\nnew\n",
        }.items():
            wait_for(has_moved, deadline - time.monotonic(), what)


def call_count(node) -> float:
    return sum(n for name, n in metrics(node).items() if re.match("conclave_requests_total.*WatchSecrets", name))


@LONG
def test_an_idle_watcher_makes_no_call_and_writes_no_audit_record_and_no_cursor(own_node, watch, tmp_path) -> None:
    own_node.stop()
    own_node.start(options=OPTIONS)
    own_node.client().create_secret(Name="prod/db", SecretString="x")
    watcher = watch(own_node, "--prefix", "prod/", "--cursor-file", tmp_path / "cursor")
    cursor = (tmp_path / "cursor").read_text()
    wait_for(lambda: watcher_count(own_node) == 1, 30, "the long poll")
    # These two polls outlast the timeout of the watcher's call.
    polling = Watcher(own_node, Prefixes=["prod/"])
    before = call_count(own_node)
    assert [polling.finish(polling.begin(10)) for _ in range(2)] == [[], []]
    assert call_count(own_node) == before + 2
    assert not records(own_node, "--action", "WatchSecrets")
    assert (tmp_path / "cursor").read_text() == cursor and "warning" not in watcher.log.read_text()
