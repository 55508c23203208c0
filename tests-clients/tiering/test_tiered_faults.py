"""A node sees an empty store, or starts from an older copy of its disk."""

import os
import pathlib
import shutil
import subprocess
from typing import Any

import pytest

import tiered
from martlet_server import BINARY, wait_for
from object_store import ObjectStore
from share_queues import create_topic
from tiered import EARLIEST, EARLIEST_LOCAL, SMALL_SEGMENTS

TOPIC = "events"
REMEDY = "martlet remote-storage claim --after-rollback"
# The most records that a segment holds.
SEGMENT = 16


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=180, check=False)


def claim(node: Any, *options: str) -> None:
    done = run("remote-storage", "claim", *options, *node.command()[2:])
    assert done.returncode == 0, done.stdout + done.stderr


def await_log(node: Any, text: str) -> None:
    wait_for(lambda: text in node.tail(10_000), text, 120, interval=0.05)


def await_tiered(cluster: Any, end: int) -> None:
    tiered.await_offsets(cluster, TOPIC, EARLIEST_LOCAL, end - SEGMENT)


def fill(cluster: Any, replicas: int = 1) -> None:
    cluster.start(120)
    create_topic(cluster, TOPIC, 1, replicas, SMALL_SEGMENTS)
    tiered.write(cluster, TOPIC, range(60))
    await_tiered(cluster, 60)


def copy_disk(node: Any, target: pathlib.Path) -> pathlib.Path:
    """Copies the data directory of a running node, like a snapshot of its disk."""
    node.pause()
    # Threads continue to rename and delete files until the signal has stopped all of them.
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    shutil.copytree(node.folder / "data", target, dirs_exist_ok=True)
    node.resume()
    return target


def mount(link: pathlib.Path, target: pathlib.Path) -> pathlib.Path:
    """Points a symbolic link at a directory, atomically."""
    target.mkdir(exist_ok=True)
    link.with_suffix(".new").symlink_to(target)
    return link.with_suffix(".new").replace(link)


def test_a_lost_mount_loses_nothing_until_the_store_is_claimed(new_server, tmp_path):
    link = mount(tmp_path / "mount", tmp_path / "store")
    node = new_server(**tiered.in_directory(link))
    fill(node)
    mount(link, tmp_path / "empty")
    tiered.write(node, TOPIC, range(60, 120))
    wait_for(lambda: "is mounted" in run("doctor", "--bootstrap-server", node.bootstrap).stdout, "finding", 120)
    assert tiered.offsets(node, TOPIC, EARLIEST_LOCAL)[0] <= 60
    mount(link, tmp_path / "store")
    await_tiered(node, 120)
    tiered.check(node, TOPIC, range(120))

    node.stop()
    mount(link, tmp_path / "new")
    node.start(60)
    await_log(node, "are neither on this node nor in a catalog")
    assert tiered.offsets(node, TOPIC, EARLIEST) == [0]
    claim(node)
    tiered.write(node, TOPIC, range(120, 180))
    await_tiered(node, 180)
    (start,) = tiered.offsets(node, TOPIC, EARLIEST)
    assert 120 - SEGMENT <= start <= 120
    tiered.check(node, TOPIC, range(start, 180))


def test_a_bucket_that_lacks_a_topic_for_a_while_loses_nothing(new_server, request):
    store = ObjectStore()
    request.addfinalizer(store.close)
    store.proxy.handle_error = lambda *_: None
    node = new_server(**tiered.in_bucket(store))
    fill(node)
    node.stop()
    hidden = store.objects("tiers/martlet/partitions/") | store.objects(f"tiers/{TOPIC}-")
    for key in hidden:
        store.client.delete_object(Bucket=store.bucket, Key=key)
    node.start(60)
    tiered.write(node, TOPIC, range(60, 120))
    await_log(node, "are neither on this node nor in a catalog")
    for key, content in sorted(hidden.items(), reverse=True):
        store.client.put_object(Bucket=store.bucket, Key=key, Body=content)
    await_tiered(node, 120)
    tiered.check(node, TOPIC, range(120))
    node.stop()


@pytest.mark.parametrize("replicas", [1, pytest.param(3, marks=pytest.mark.slow)])
def test_a_rollback_waits_for_the_operator(new_server, new_cluster, tmp_path, replicas):
    store = tmp_path / "store"
    cluster = (new_server if replicas == 1 else new_cluster)(**tiered.in_directory(store))
    nodes = [cluster] if replicas == 1 else cluster.nodes
    fill(cluster, replicas)
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.copytree(node.folder / "data", node.folder / "snapshot")
        node.spawn()
    tiered.write(cluster, TOPIC, range(1000, 1120))
    await_tiered(cluster, 180)
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.rmtree(node.folder / "data")
        (node.folder / "snapshot").rename(node.folder / "data")
    before = set(store.rglob("*"))

    for node in nodes:
        node.spawn()
    tiered.write(cluster, TOPIC, range(60, 140))
    await_log(nodes[0], REMEDY)
    tiered.check(cluster, TOPIC, range(140))
    assert set(store.rglob("*")) == before and tiered.offsets(cluster, TOPIC, EARLIEST_LOCAL)[0] <= 60

    if replicas == 1:
        nodes[0].kill()
        claim(nodes[0], "--after-rollback")
        undone = run("remote-storage", "claim", *nodes[0].command()[2:])
        assert "Undid" in undone.stdout and "Empty" not in undone.stdout, undone
        nodes[0].spawn()
    claim(nodes[0], "--after-rollback")
    await_tiered(cluster, 140)
    tiered.check(cluster, TOPIC, range(140))
    for node in nodes:
        node.kill()
    stored = b"".join(path.read_bytes() for path in store.glob(f"{TOPIC}-*/0/*.log"))
    assert all(tiered.value(number, 1000) in stored for number in range(1000, 1120 - SEGMENT))
    assert "with abandoned segments" in run("remote-storage", "describe", *nodes[0].command()[2:]).stdout


@pytest.mark.parametrize("is_outdated", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_a_recovery_from_outdated_metadata_is_a_rollback(new_cluster, tmp_path, is_outdated):
    """The outdated metadata has a retention limit that would delete most of the records."""
    cluster = new_cluster(size=1, min_insync_replicas=1, **tiered.in_directory(tmp_path / "store"))
    node = cluster.node(1)
    fill(cluster)
    tiered.configure(cluster, TOPIC, {"retention.bytes": 80_000})
    backup = copy_disk(node, tmp_path / "backup")
    tiered.configure(cluster, TOPIC, {"retention.bytes": -1})
    tiered.write(cluster, TOPIC, range(60, 180))
    await_tiered(cluster, 180)
    node.stop()
    source = backup if is_outdated else node.folder / "data"
    run("metadata-quorum", "recover", "--config", str(node.config), "--use", str(source)).check_returncode()

    node.start(60)
    if is_outdated:
        wait_for(lambda: REMEDY in node.tail(200) or any(tiered.offsets(node, TOPIC, EARLIEST)), "a verdict", 120)
        assert tiered.offsets(node, TOPIC, EARLIEST) == [0]
        tiered.configure(cluster, TOPIC, {"retention.bytes": -1})
        claim(node, "--after-rollback")
    tiered.write(cluster, TOPIC, range(180, 240))
    await_tiered(cluster, 240)
    tiered.check(cluster, TOPIC, range(240))


def test_a_copy_of_a_stopped_node_waits_for_a_claim(new_server, tmp_path):
    settings = tiered.in_directory(tmp_path / "store")
    node = new_server(**settings)
    copy = new_server("copy", **settings)
    fill(node)
    node.stop()
    claim(node)
    shutil.copytree(node.folder / "data", copy.folder / "data", dirs_exist_ok=True)
    copy.start(60)
    tiered.configure(copy, TOPIC, {"retention.ms": 1})
    await_log(copy, "runs on a copy of the files")
    copy.stop()
    node.start(60)
    tiered.write(node, TOPIC, range(60, 120))
    await_tiered(node, 120)
    tiered.check(node, TOPIC, range(120))

    node.stop()
    shutil.rmtree(copy.folder / "data")
    shutil.copytree(node.folder / "data", copy.folder / "data")
    claim(copy)
    copy.start(60)
    tiered.write(copy, TOPIC, range(120, 180))
    await_tiered(copy, 180)
    tiered.check(copy, TOPIC, range(180))


def test_a_copy_of_a_running_node_leaves_its_store_alone(new_server, tmp_path):
    settings = tiered.in_directory(tmp_path / "store")
    node = new_server(**settings)
    # The copy waits for one task interval for the original to respond.
    copy = new_server("copy", **settings | {"remote.log.manager.task.interval.ms": 15_000})
    fill(node)
    copy_disk(node, copy.folder / "data")
    tiered.write(node, TOPIC, range(60, 120))
    await_tiered(node, 120)
    copy.start(60)
    tiered.configure(copy, TOPIC, {"retention.ms": 1})
    await_log(copy, REMEDY)
    tiered.write(node, TOPIC, range(120, 180))
    await_tiered(node, 180)
    tiered.check(node, TOPIC, range(180))
