"""How long each page of the console takes to become usable in a large cluster.

`make bench` runs it with 1,000 topics, 100,000 partitions and 1,000 subjects, and prints the times.
CONSOLE_TOPICS changes the number of topics and subjects; each topic has 100 partitions.
"""

import os
import pathlib
import re
import tempfile
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from console_browser import User
from console_fixtures import ConsoleNode, shared_browser  # noqa: F401
from martlet_server import children, cpu_seconds, wait_for

TOPICS = int(os.environ.get("CONSOLE_TOPICS", "1000"))
PARTITIONS = 100
GROUPS = min(TOPICS, 50)
IDLE_SECONDS = 10
# Each page, and an element that it has only once its content has loaded.
PAGES = {
    "": ".tile", "topics": "tbody th a", "topics?sort=bytes&order=desc": "tbody th a",
    "topics/topic-0": ".records tbody tr", "topics/topic-0/records/0/0": ".tree",
    "topics/topic-0/charts": ".span span", "topics/topic-0/partitions": "tbody th a",
    "topics/topic-0/consumers": "tbody th a", "topics/topic-0/config": ".configs tbody tr",
    "topics/topic-0/acls": ".state .title", "groups": "tbody th a", "groups/group-0": "tbody th a",
    "schemas": "tbody th a", "schemas/topic-0-value": "pre.code", "schemas/topic-0-value/changes": ".diff",
    "connectors": ".state .title", "brokers": ".plain tbody th a", "brokers/1": ".configs tbody tr",
    "access": ".state .title",
}


@pytest.fixture
def node():
    """On a disk, creating the partitions' directories would take minutes."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
        node = ConsoleNode(pathlib.Path(folder))
        try:
            node.start()
            yield node
        finally:
            node.kill()


def fill(node):
    names = [f"topic-{number}" for number in range(TOPICS)]
    fields = [{"name": f"field{number}", "type": "string", "default": ""} for number in range(20)]
    for number, name in enumerate(names):
        node.register(f"{name}-value", {"type": "record", "name": f"R{number}", "fields": fields})
    node.register("topic-0-value", {"type": "record", "name": "R0", "fields": fields[1:]})
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for start in range(0, TOPICS, 50):
        batch = [NewTopic(name, PARTITIONS, 1) for name in names[start:start + 50]]
        for created in admin.create_topics(batch, request_timeout=120, operation_timeout=120).values():
            created.result(120)
    last = [node.folder / "data" / f"{names[-1]}-{partition}" for partition in range(PARTITIONS)]
    wait_for(lambda: all(path.exists() for path in last), "last topic", 120)
    node.produce("topic-0", *[{"value": f'{{"n": {n}}}', "partition": n % PARTITIONS} for n in range(10_000)])
    for number, name in enumerate(names[:GROUPS]):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"group-{number}"})
        offsets = [confluent_kafka.TopicPartition(name, partition, 0) for partition in range(PARTITIONS)]
        consumer.commit(offsets=offsets, asynchronous=False)
        consumer.close()
    wait_for(lambda: node.call("GET", f"/console/api/topics/{names[-1]}")["records"] == 0, "offsets", 90, 0.5)
    wait_for(lambda: node.call("GET", "/console/api/topics/topic-0")["records"] == 10_000, "records", 90, 0.5)


@pytest.mark.timing
def test_every_page_is_usable_within_a_second(browser, node):
    started = time.monotonic()
    fill(node)
    seconds = time.monotonic() - started
    print(f"\n{TOPICS} topics and subjects, {TOPICS * PARTITIONS} partitions: set up in {seconds:.0f} s")
    processes = {"node": node.process.pid, "gateway": children(node.process.pid)[0]}
    before = {name: cpu_seconds(pid) for name, pid in processes.items()}
    time.sleep(IDLE_SECONDS)
    for name, pid in processes.items():
        print(f"idle {name}: {100 * (cpu_seconds(pid) - before[name]) / IDLE_SECONDS:.1f} % of a core")

    # Locators poll too rarely to measure with, and the page's policy forbids evaluating a predicate.
    user = User(browser, node, bypass_csp=True)
    times = {}
    for path, ready in PAGES.items():
        started = time.monotonic()
        user.page.goto(f"{node.url}/console/{path}", wait_until="commit")
        user.page.wait_for_function("selector => document.querySelector(selector)", arg=ready)
        times[path] = time.monotonic() - started
        print(f"{times[path] * 1000:6.0f} ms  /console/{path}")
    user.leave()
    peak = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{processes['gateway']}/status").read_text())
    print(f"gateway's peak memory: {int(peak[1]) // 1024} MiB")
    assert {path: seconds for path, seconds in times.items() if seconds > 1} == {}
