"""A cluster of the previous release is upgraded node by node under load, as docs/operations/upgrading.md describes.

`make previous-release` builds that release. PREVIOUS_MARTLET names another binary to start from.
"""

import os
import pathlib
import re
import subprocess

import pytest

import expiry_workloads
import test_all_features
import test_chaos
import tiered
import workloads
from cluster import Cluster, Martlet
from martlet_server import BINARY, ROOT, wait_for
from secured_cluster import SecuredCluster
from share_queues import martlet

PREVIOUS = pathlib.Path(os.environ.get("PREVIOUS_MARTLET", ROOT / ".build/previous/martlet")).resolve()
# Each kind of cluster, with its workloads. The add-ons' workloads need a secured cluster of combined nodes.
CLUSTERS = {
    "secured": (SecuredCluster, None, [workloads.Link, workloads.Capture, workloads.Table]),
    "dedicated controllers": (Cluster, ["broker"] * 3 + ["controller"] * 3, []),
}
COMMON = [
    workloads.Numbered, workloads.Transactions, workloads.Queue, workloads.Compaction, workloads.Tiering,
    expiry_workloads.Expiry, expiry_workloads.LocalExpiry]
SETTINGS = {key: value for key, value in test_all_features.SETTINGS.items() if key not in test_chaos.CLUSTER}


@pytest.fixture(params=CLUSTERS)
def name(request):
    return request.param


@pytest.fixture
def cluster(name, tmp_path):
    assert PREVIOUS.exists(), f"{PREVIOUS} does not exist: run `make previous-release`"
    kind, roles, _ = CLUSTERS[name]
    cluster = kind(tmp_path / "cluster", roles=roles, **tiered.in_directory(tmp_path / "store") | SETTINGS)
    for node in cluster.nodes:
        node.software = Martlet(PREVIOUS)
    yield cluster
    cluster.close()


@pytest.mark.slow
@pytest.mark.soak_only
@pytest.mark.postgres
@pytest.mark.tables
def test_no_record_is_lost_in_a_rolling_upgrade(cluster, name):
    with workloads.running(cluster, COMMON + CLUSTERS[name][2], workloads.TIERED) as running:

        def restart(node, end):
            end()
            workloads.await_progress(running)
            node.start(workloads.TIMEOUT)
            cluster.healed(workloads.TIMEOUT)
            martlet(cluster, "leader-election", "--election-type=preferred", "--all-topic-partitions",
                    *cluster.tool_options)
            workloads.await_progress(running)

        for node in cluster.nodes:
            node.software = Martlet()
            restart(node, node.stop)
            # While versions are mixed, a node of the previous release must recover from upgraded ones.
            last = cluster.nodes[2]
            if node.number == 2:
                restart(last, last.kill)
        mapping = subprocess.check_output([BINARY, "storage", "version-mapping"], text=True)
        release = re.findall(r"metadata.version=\d+ \((.*)\)", mapping)[0]
        upgrade = ["features", *cluster.tool_options, "upgrade", "--release-version", release]
        # It raises kraft.version, for which the last controller must have rejoined the quorum.
        wait_for(lambda: martlet(cluster, *upgrade, "--dry-run", check=False).returncode == 0,
                 "successful dry run", workloads.TIMEOUT, 0.5)
        martlet(cluster, *upgrade)
        restart(cluster.node(1), cluster.node(1).kill)
        workloads.finish(running)
    cluster.stop()
