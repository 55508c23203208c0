"""A cluster of the previous release is upgraded node by node under load, as docs/operations/upgrading.md describes.

`make previous-release` builds that release. PREVIOUS_MARTLET names another binary to start from.
"""

import os
import pathlib
import re
import subprocess

import pytest

import workloads
from cluster import Cluster, Martlet
from martlet_server import BINARY, ROOT, wait_for
from secured_cluster import SecuredCluster
from share_queues import martlet

PREVIOUS = pathlib.Path(os.environ.get("PREVIOUS_MARTLET", ROOT / ".build/previous/martlet")).resolve()
# The features that the previous release has.
WORKLOADS = [workloads.Numbered, workloads.Transactions, workloads.Compaction]
DEDICATED = ["broker"] * 3 + ["controller"] * 3


@pytest.fixture(params=[(SecuredCluster, None), (Cluster, DEDICATED)], ids=["secured", "dedicated controllers"])
def cluster(request, tmp_path):
    assert PREVIOUS.exists(), f"{PREVIOUS} does not exist: run `make previous-release`"
    kind, roles = request.param
    cluster = kind(tmp_path / "cluster", roles=roles, log_cleaner_backoff_ms=1000, martlet_admin_listener="")
    for node in cluster.nodes:
        node.software = Martlet(PREVIOUS)
    yield cluster
    cluster.close()


@pytest.mark.slow
@pytest.mark.soak_only
def test_no_record_is_lost_in_a_rolling_upgrade(cluster):
    with workloads.running(cluster, WORKLOADS, {}) as running:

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
