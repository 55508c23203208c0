"""`martlet scrub` finds a replica whose intact batches differ from those of the others."""

import json
import re

import pytest

import wire
from file_damage import log_bytes, overwrite, segments
from share_queues import martlet
from martlet_server import wait_for
from test_damaged_replicas import ROLES, fill

# The CRC covers neither the base offset, the length nor the leader epoch.
UNCHECKED_BYTES = 16


def replace_value(node, topic, value):
    """Gives the batch at offset 3 another value, and a CRC that matches it."""
    batch = wire.record_batch([value], timestamp=3)
    overwrite(segments(node, topic)[1], UNCHECKED_BYTES, batch[UNCHECKED_BYTES:])


@pytest.mark.slow
def test_differences_are_repaired_or_reported_and_skipped_replicas_are_named(new_cluster):
    cluster = new_cluster(roles=list(ROLES))
    cluster.start(120)
    first, second, third = cluster.nodes[:3]
    fill(cluster, ["outvoted", "undecided"])
    right = log_bytes(second, "outvoted")
    replace_value(first, "outvoted", b"wrong")
    done = martlet(cluster, "scrub", "start", "--wait")
    assert "No damage is known" in done.stdout
    assert "offsets 3-3 differ between brokers 2, 3 and broker 1" in first.output.read_text()
    wait_for(lambda: [log_bytes(node, "outvoted") for node in (first, second, third)] == [right] * 3, "equal files")
    [kept] = (first.folder / "data" / "outvoted-0").glob("set-aside-3/*3.log")
    assert b"wrong" in kept.read_bytes()

    replace_value(first, "undecided", b"wrong")
    replace_value(second, "undecided", b"other")
    done = martlet(cluster, "scrub", "start", "--wait", "--json", check=False)
    [difference] = json.loads(done.stdout)["differences"]
    assert done.returncode == 1 and difference["differences"] == [{"offsets": "3-3", "groups": [[1], [2], [3]]}]

    third.stop()
    done = martlet(cluster, "scrub", "start", "--wait", check=False)
    assert done.returncode == 1 and "No damage is known" not in done.stdout
    assert re.search(r"Broker 3 was not compared for .*outvoted-0.*, because it is offline", done.stdout)
    assert "undecided-0: offsets 3-3 differ" in done.stdout and "The right side is unknown" in done.stdout
