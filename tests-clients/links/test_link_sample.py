"""A log directory with links, as the first release with links stored it (Tests/Golden/README.md)."""

import json
import subprocess

from linking import ALONE, Link, read, set_aside, write
from martlet_server import ROOT


def test_a_stored_link_opens_with_its_state_and_reports(new_server):
    node = new_server(**ALONE)
    subprocess.run(["tar", "xSzf", ROOT / "Tests/Golden/links.tar.gz", "-C", node.folder], check=True)
    node.start()
    link = Link(node)
    status = link.status()
    assert status["state"] == "paused" and status["settings"]["topics"] == "orders|payments|stock"
    topics = {topic["name"]: topic for topic in status["topics"]}
    assert [topic["state"] for topic in topics.values()] == ["copying", "failed-over", "promoted"]
    assert topics["orders"]["report"]["setAside"] == [{"partition": 0, "start": 0, "end": 3, "broker": 1}]
    assert topics["payments"]["report"]["aborted"] == [{"partition": 0, "producerID": 3, "firstOffset": 3}]
    assert list(set_aside(node, "orders-0").values()) == ["0", "1", "2"]
    assert all(topic["isWritable"] for topic in json.loads(link.run("failover", "--json"))["topics"])
    for name in topics:
        assert not write(node, name, ["3"])
        assert read(node, name) == ["0", "1", "2", "3"]
