"""`martlet scrub` and the console find damage, follow its repair, and accept a loss."""

import json
import shlex
import subprocess

import pytest
from playwright.sync_api import expect

import wire
from console_fixtures import check_looks, new_user, shared_browser, shared_node  # noqa: F401
from file_damage import await_batches, flip, flip_record, log_bytes, segments
from martlet_server import BINARY, wait_for
from share_queues import create_topic, martlet

# Three batches to a segment.
CONFIG = {"segment.ms": "2", "retention.ms": "-1", "index.interval.bytes": "1"}


def fill(node, topic):
    with wire.connect(node.port) as connection:
        def append(timestamp):
            connection.sendall(wire.produce(topic, 0, wire.record_batch([b"value"], timestamp=timestamp)))
            return wire.produce_result(wire.read_frame(connection))[0] == 0

        for offset in range(12):
            wait_for(lambda timestamp=offset: append(timestamp), "a leader")
    await_batches([node], topic, 12)


def scrub(target, *options):
    """Returns the number of findings on each broker, and the damage that remains."""
    done = martlet(target, "scrub", "start", "--wait", "--json", *options, check=False)
    assert done.stdout, done.stderr
    report = json.loads(done.stdout)
    assert done.returncode == bool(report["damage"]), report
    return [broker["requestFindings"] for broker in report["brokers"]], report["damage"]


def test_a_single_node_rebuilds_an_index_and_discards_only_a_named_loss(new_server):
    node = new_server()
    node.start()
    for topic in ("index", "lost"):
        create_topic(node, topic, config=CONFIG)
        fill(node, topic)
    assert scrub(node) == ([0], [])
    flip(segments(node, "index", pattern="*.timeindex")[1], 5)
    batch = flip_record(segments(node, "lost")[1], 1)
    before = log_bytes(node, "lost")
    assert scrub(node, "--topic", "index") == ([1], [])
    findings, [damage] = scrub(node)
    assert (findings, damage["topic"], damage["offsets"]) == ([1], "lost", "4-4")

    for arguments, message in {
        ("start", "--topic", "unknown"): "UNKNOWN_TOPIC_OR_PARTITION",
        ("accept-loss",): "--loss",
        ("accept-loss", f"--loss={damage['losses'][0]}0"): "No broker reports the loss",
    }.items():
        rejected = martlet(node, "scrub", *arguments, check=False)
        assert rejected.returncode != 0 and message in rejected.stderr
    assert log_bytes(node, "lost") == before

    status = martlet(node, "scrub", "status", check=False)
    assert status.returncode == 1 and "lost-0 on broker 1, offsets 4-4: blocked" in status.stdout
    subprocess.run([BINARY, *shlex.split(status.stdout.splitlines()[-1])[1:]], check=True, timeout=120)
    assert scrub(node) == ([0], [])
    after = log_bytes(node, "lost")
    assert after.startswith(before[:4 * batch.size]) and after.endswith(before[5 * batch.size:])
    assert "accepted.loss" not in martlet(node, "configs", "--describe", "--broker", 1).stdout
    node.stop()


@pytest.mark.slow
def test_every_replica_and_an_isolated_controller_are_scrubbed(new_cluster):
    cluster = new_cluster(roles=["broker", "broker", "broker", "controller"])
    cluster.start(120)
    *brokers, controller = cluster.nodes
    create_topic(cluster, "t", replicas=3, config=CONFIG | {"min.insync.replicas": "3"})
    fill(cluster.node(cluster.leader("t")), "t")
    await_batches(brokers, "t", 12)
    intact = log_bytes(brokers[0], "t")
    for index, node in enumerate(brokers):
        flip_record(segments(node, "t")[index - 1])
    flip_record(segments(controller, "__cluster_metadata")[0], 1)
    assert scrub(cluster)[0] == [1, 1, 1]
    wait_for(lambda: martlet(cluster, "scrub", "status", check=False).returncode == 0, "the repairs", 120, 0.2)
    assert [log_bytes(node, "t") for node in brokers] == [intact] * 3
    wait_for(lambda: "failed verification" in controller.output.read_text(), "the controller's finding")
    assert scrub(cluster) == ([0, 0, 0], [])


@pytest.mark.slow
def test_the_console_shows_damage_and_progress(user, node):
    fill(node, node.create("orders", config=CONFIG))
    flip_record(segments(node, "orders")[1])
    scrub(node)
    page = user.open("brokers", "Brokers")
    table = page.get_by_role("table", name="Damage and repairs")
    for text in ("orders 0", "3-3", "blocked", "martlet scrub status"):
        expect(table).to_contain_text(text)
    expect(page.get_by_text("Last verified")).to_be_visible()
    check_looks(user, "repairs")
    # A real repair is too brief to be observed.
    found = node.call("GET", "/console/api/repairs")
    found["rows"][0] |= {"state": "repairing", "bytesDone": 1000, "bytesTotal": 4000}
    page.route("**/console/api/repairs*", lambda route: route.fulfill(json=found))
    expect(page.get_by_role("progressbar", name="Repair of orders 0 on broker 1")).to_have_js_property("position", 0.25)
    found |= {"rows": [], "differing": 2}
    expect(page.get_by_text("The replicas of 2 partitions differ")).to_be_visible(timeout=15_000)
    expect(page.get_by_text("No damage is known")).to_have_count(0)
    found |= {"damagedJournals": 1}
    expect(page.get_by_text("may be lost with 1 damaged journal")).to_be_visible(timeout=15_000)
