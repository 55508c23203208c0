"""Measures a promotion's last round of group offsets, for many groups and partitions.

    make build clients && .build/venv/bin/python bench/link_groups.py

Each cluster is one node, and each group has one offset. A member at the source holds the promotion back, so that
the round repeats after a pause of one second. MARTLET overrides the binary's path.
"""

import argparse
import contextlib
import itertools
import pathlib
import statistics
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from linked_groups import LIST_GROUPS, OFFSET_FETCH, RequestLog, commit, committed, member, reach  # noqa: E402
from linking import ALONE, Link, create_topic, write  # noqa: E402
from martlet_server import Server, free_port, wait_for  # noqa: E402

PAUSE, ROUNDS, PARTITIONS_PER_TOPIC = 1.0, 5, 50


def measure(source: Server, destination: Server, proxy: RequestLog, groups: list[str], partitions: int) -> None:
    create_topic(source, "orders")
    assert not write(source, "orders", ["one", "two"])
    topics = [f"topic{number}" for number in range(partitions // PARTITIONS_PER_TOPIC)]
    for topic in topics:
        create_topic(source, topic, PARTITIONS_PER_TOPIC)
    commit(source, groups, 1)
    link = Link(destination)
    link.create(source.bootstrap, settings={"sync.interval.ms": 5000})
    reach(destination, groups[-1], 1)
    with contextlib.closing(member(source, "late", 1)):
        link.run("promote", "--timeout-ms", 0, code=1)
        wait_for(lambda: link.status()["unaccepted"], "the last round", 300, 1)
        proxy.requests.clear()
        wait_for(lambda: len(proxy.requests[LIST_GROUPS]) > ROUNDS, "more rounds", 300, 0.1)
        starts = [moment for moment, _ in proxy.requests[LIST_GROUPS]]
        size = sum(size for moment, size in proxy.requests[OFFSET_FETCH] if starts[0] < moment < starts[1])
        commit(source, groups, 2)
    stopped = time.monotonic()
    link.run("promote")
    seconds = time.monotonic() - stopped
    assert committed(destination, groups[0]) == committed(destination, groups[-1]) == 2
    median = statistics.median(later - earlier - PAUSE for earlier, later in itertools.pairwise(starts))
    print(f"{len(groups)} groups, {partitions} partitions: a last round takes {median:.2f} s and {size / 1e3:.0f} kB "
          f"of OffsetFetch; the topics are writable {seconds:.1f} s after the last consumer has stopped")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", type=int, default=1000)
    parser.add_argument("--partitions", type=int, default=4000)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder, port = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())), free_port()
        proxy = stack.enter_context(contextlib.closing(RequestLog(port)))
        settings = ALONE | {"offsets.topic.num.partitions": 50}
        advertised = {"advertised.listeners": f"PLAINTEXT://{proxy.bootstrap}"}
        source = Server(folder / "source", port, **settings | advertised)
        destination = Server(folder / "destination", **settings)
        for node in (source, destination):
            stack.callback(node.kill)
            node.start()
        measure(source, destination, proxy, [f"group{number}" for number in range(options.groups)], options.partitions)


if __name__ == "__main__":
    main()
