"""Builds the production guide's cluster with the last release, and upgrades and repairs it while an application reads."""

from __future__ import annotations

import errno
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Callable

import pytest

from emergencies import FIRST, NEED_TWO_REGIONS, PAGE, PROCEDURES, SECOND, THIRD, Cluster
from guide import NODES, RUNNER, Site, empty_site, follow_numbered_steps, join, steps, token_in
from installation import PRODUCTION, released_file
from laptop import Laptop, example_shop
from machine import Machine, run
from support.failing_share import FailingShare, can_mount_shares
from support.node import REPOSITORY
from support.release import VERSION
from support.transcripts import checks_transcripts

pytestmark = pytest.mark.about("kernel", "runner", "seals", "backups")

HEALTHY = "sudo conclave cluster status && echo is-healthy"


@pytest.fixture
def share(tmp_path: Path) -> Iterator[FailingShare]:
    if not can_mount_shares():
        pytest.skip("a share needs /dev/fuse")
    with FailingShare(tmp_path / "share", tmp_path / "server") as share:
        share.backing.chmod(0o777)
        yield share


@pytest.fixture
def cluster(
    make_machine: Callable[..., Machine], released_packages: Path, files: Path, share: FailingShare, tmp_path: Path
) -> Iterator[Cluster]:
    """The cluster of the last release's guide. The user `conclave` has another uid on the third node."""
    (tmp_path / "guide.md").write_text(released_file(PRODUCTION))
    with empty_site(make_machine, released_packages, share.path, tmp_path) as site:
        site.shell(THIRD, "useradd --system other")
        created = follow_numbered_steps(site, str(tmp_path / "guide.md"))
        laptop = Laptop(site, created, tmp_path / "laptop")
        _, store, rotate, _ = steps("Store a first secret")
        laptop.run(store + rotate)
        with example_shop(laptop) as shop:
            yield Cluster(site, laptop, shop, re.findall(r"conclave-share\S+", created), files)


def upgrade(cluster: Cluster, host: str) -> str:
    """Upgrades without a terminal, and checks that the configuration is the same."""
    site = cluster.site
    checksums = "md5sum /etc/conclave*/conclave.yaml /etc/conclave*/*.env 2>/dev/null || true"
    before = site.shell(host, checksums)
    site.shell(host, "rm *.deb")
    for package in cluster.packages.glob("conclave*.deb" if host == RUNNER else "conclave_*.deb"):
        shutil.copy(package, site.machines[host].root / "root")
    output = site.shell(host, "apt-get install --yes ./*.deb </dev/null")
    assert site.shell(host, checksums) == before
    assert VERSION in site.shell(host, "conclave --version")
    return output


def upgrade_while_the_share_fails(cluster: Cluster, share: FailingShare) -> None:
    site = cluster.site
    site.shell(SECOND, "sed -i '1i # Ours' /etc/conclave/conclave.yaml")
    share.fail(errno.EHOSTDOWN)
    for host in NODES:
        assert "Warning" not in upgrade(cluster, host)
        site.wait_for_output(host, HEALTHY, "is-healthy")
        assert site.shell(host, "systemctl show --property=ProtectSystem --value conclave") == "strict\n"
    share.heal()
    upgrade(cluster, RUNNER)
    assert "3 of 3 nodes answer" in cluster.laptop.run("conclave status", check=False).splitlines()[0]


def unify_the_uids(cluster: Cluster, share: FailingShare) -> None:
    site = cluster.site
    site.wait_for_output(FIRST, "sudo conclave status", r"warning backup-[^\n]*node 3[^\n]*\n.*\n?.*uid")
    for host in NODES:
        site.shell(host, steps("In a shared directory", "docs/run/backup.md")[0])
        site.wait_for_output(host, HEALTHY, "is-healthy")
    run("chown", "--recursive", "970", share.backing)
    # As on a share that squashes root, only the service's user has access from now on.
    share.backing.chmod(0o700)
    site.wait_until_green()


def reboot_while_the_share_is_away(cluster: Cluster, share: FailingShare) -> None:
    site = cluster.site
    for host, fault in ((FIRST, lambda: share.fail(errno.ESTALE)), (SECOND, share.hang)):
        fault()
        site.reboot(host)
        site.wait_for_output(host, HEALTHY, "is-healthy")
        site.wait_for_output(host, "sudo conclave status", "warning backup-")
    assert "warning backup-" in cluster.laptop.run("conclave status", check=False)
    share.heal()
    site.wait_until_green()


def replace_a_machine_behind_a_firewall(cluster: Cluster) -> None:
    site = cluster.site
    site.add_machine(SECOND, cluster.packages)
    site.shell(SECOND, steps("One uid for the share")[0])
    print_token, join_block, _, replace, _ = steps("Replace a lost node", "docs/run/operate.md")
    token = token_in(site.shell(FIRST, print_token))
    with site.machines[SECOND].network():
        run("nft", "add table inet wall { chain input { type filter hook input priority 0; tcp dport 8444 drop; }; }")
    with pytest.raises(Exception, match="open TCP port 8444"):
        join(site, SECOND, token)
    with site.machines[SECOND].network():
        run("nft", "delete table inet wall")
    said = site.shell(SECOND, join_block.splitlines()[1].replace("node-4.example.org", SECOND))
    ids = re.search(r"cluster replace (--node \d+ --with \d+)", said)[1]
    site.shell(FIRST, replace.replace("--node 3 --with 4", ids))
    site.wait_until_green()


def test_every_procedure_of_the_emergency_page_is_tried() -> None:
    assert {*PROCEDURES, *NEED_TWO_REGIONS} == set(re.findall(r"^## (.*)", (REPOSITORY / PAGE).read_text(), flags=re.M))


@pytest.mark.timeout(2400)
@checks_transcripts("docs/run/emergencies.md#all-nodes-are-lost")
def test_cluster_of_the_guide_survives_day_two(cluster: Cluster, share: FailingShare) -> None:
    site: Site = cluster.site
    try:
        with cluster.shop.restarting():
            upgrade_while_the_share_fails(cluster, share)
            unify_the_uids(cluster, share)
            reboot_while_the_share_is_away(cluster, share)
            replace_a_machine_behind_a_firewall(cluster)
    finally:
        share.heal()
    for heading, procedure in PROCEDURES.items():
        procedure(cluster, *steps(heading, PAGE))
        site.wait_until_green()
        cluster.shop.assert_serves()
