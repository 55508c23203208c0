"""Creates and deletes every kind of item continuously, and checks that each process levels off.

    .build/venv/bin/python bench/churn.py [--minutes 30] [--only PATTERN]

The first third of the run is a warm-up. A process has levelled off if, from the second third to the last, the median
of its private resident memory (RssAnon) has grown by at most 5% or 2 MiB, and the median of its descriptors by at most
5% or 5. The exit code is 1 if a process has not, if one was restarted, or if an activity failed. MARTLET overrides the
binary's path.
"""

import argparse
import collections
import contextlib
import dataclasses
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from churn_activities import ACTIVITIES, Activity  # noqa: E402
from churn_site import ChurnSite  # noqa: E402
from martlet_server import children  # noqa: E402
from sessions import Failure  # noqa: E402

SAMPLES_PER_THIRD = 60
MAX_GROWTH = 0.05
# Growth that is allowed in any case: MiB of memory, and descriptors.
MEMORY_ALLOWANCE, DESCRIPTOR_ALLOWANCE = 2, 5
# An activity that completes a smaller share of its planned steps in a third has not caused steady churn.
MIN_PACE = 0.25


@dataclasses.dataclass(frozen=True)
class Sample:
    third: int
    pid: int
    mebibytes: float
    descriptors: int


def family(name: str, pid: int) -> Iterator[tuple[str, int]]:
    """Returns a process and its descendants, which are named after their commands."""
    yield name, pid
    for child in children(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            arguments = pathlib.Path(f"/proc/{child}/cmdline").read_text().split("\0")
            if len(arguments) > 1:
                yield from family(f"{name}: {arguments[1]}", child)


def take_samples(site: ChurnSite, third: int) -> Iterator[tuple[str, Sample]]:
    servers: dict[str, Any] = {f"node {node.number}": node for node in site.nodes}
    servers["source of the links"] = site.source
    for name, pid in (one for title, server in servers.items() for one in family(title, server.process.pid)):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if memory := re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text()):
                yield name, Sample(third, pid, int(memory[1]) / 1024, len(os.listdir(f"/proc/{pid}/fd")))


class Client(threading.Thread):
    """Repeats one activity at its pace. A failed step is recorded, and the next one starts with new connections."""

    def __init__(self, site: ChurnSite, activity: Activity, stopped: threading.Event) -> None:
        super().__init__(daemon=True)
        self.site, self.activity, self.stopped = site.for_thread(), activity, stopped
        self.third = 0
        self.steps = [0, 0, 0]
        self.failures: list[str] = []

    def run(self) -> None:
        due = time.monotonic()
        while not self.stopped.wait(max(0, due - time.monotonic())):
            due = time.monotonic() + self.activity.seconds
            try:
                self.activity.step(self.site, self.site.names(self.activity.items))
                self.steps[self.third] += 1
            except (Failure, AssertionError, OSError, subprocess.TimeoutExpired) as error:
                self.failures.append(str(error).strip())
                print(f"  {self.activity.name}: {self.failures[-1]}", file=sys.stderr, flush=True)
                self.site.disconnect()
        self.site.disconnect()

    def misses(self, seconds: float) -> Iterator[str]:
        if self.failures:
            yield f"{self.activity.name}: {len(self.failures)} steps failed, the first with: {self.failures[0]}"
        if min(self.steps) < MIN_PACE * (planned := seconds / 3 / self.activity.seconds):
            yield f"{self.activity.name}: the thirds completed {self.steps} steps of {planned:.0f} each"


def watch(site: ChurnSite, clients: list[Client], seconds: float) -> dict[str, list[Sample]]:
    history: dict[str, list[Sample]] = collections.defaultdict(list)
    begun, total = time.monotonic(), 3 * SAMPLES_PER_THIRD
    for index in range(total):
        for client in clients:
            client.third = index // SAMPLES_PER_THIRD
        time.sleep(max(0, begun + (index + 1) * seconds / total - time.monotonic()))
        samples = list(take_samples(site, index // SAMPLES_PER_THIRD))
        for name, sample in samples:
            history[name].append(sample)
        if index % 10 == 9:
            sizes = ", ".join(f"{name} {sample.mebibytes:.0f}" for name, sample in samples)
            print(f"  MiB after {time.monotonic() - begun:.0f} s: {sizes}", file=sys.stderr, flush=True)
    return history


def judge(name: str, samples: list[Sample]) -> Iterator[str]:
    """Prints a process's line of the table, and returns what it has missed."""
    thirds = [[one for one in samples if one.third == third] for third in range(3)]
    if len({one.pid for one in samples}) > 1 or any(len(third) != SAMPLES_PER_THIRD for third in thirds[1:]):
        yield f"{name} has exited or was restarted, or did not start during the warm-up"
    memory = [statistics.median([one.mebibytes for one in third] or [0]) for third in thirds]
    descriptors = [statistics.median([one.descriptors for one in third] or [0]) for third in thirds]
    print(f"| {name} | {' / '.join(f'{one:.1f}' for one in memory)} | "
          f"{' / '.join(f'{one:.0f}' for one in descriptors)} |")
    for unit, (_, middle, last), allowance in [
            ("MiB", memory, MEMORY_ALLOWANCE), ("descriptors", descriptors, DESCRIPTOR_ALLOWANCE)]:
        if last - middle > max(allowance, MAX_GROWTH * middle):
            yield f"{name} has grown from {middle:.1f} to {last:.1f} {unit}"


def churn(site: ChurnSite, activities: list[Activity], seconds: float) -> list[str]:
    stopped = threading.Event()
    clients = [Client(site, activity, stopped) for activity in activities]
    for client in clients:
        client.start()
    try:
        history = watch(site, clients, seconds)
        misses = [f"{one.activity.name}: the thread has ended" for one in clients if not one.is_alive()]
    finally:
        stopped.set()
        for client in clients:
            client.join()
    print("| process | median MiB in each third | median descriptors in each third |\n|---|--:|--:|")
    misses += [miss for name in sorted(history) for miss in judge(name, history[name])]
    print("\n| items | completed in each third |\n|---|--:|")
    for client in clients:
        print(f"| {client.activity.name} | {' / '.join(f'{one * client.activity.items:,}' for one in client.steps)} |")
        misses += client.misses(seconds)
    return misses


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=30, help="the length of the run (default: 30)")
    parser.add_argument("--only", type=re.compile, default="", metavar="PATTERN",
                        help="selects the activities whose name matches a regular expression")
    parser.add_argument("--directory", default="/dev/shm", help="where the nodes keep their data (default: /dev/shm)")
    options = parser.parse_args()
    activities = [one for one in ACTIVITIES if options.only.search(one.name)]
    if not activities:
        parser.error(f"--only matches none of: {'; '.join(one.name for one in ACTIVITIES)}")
    with (tempfile.TemporaryDirectory(prefix="martlet-churn-", dir=options.directory) as folder,
          contextlib.closing(ChurnSite(pathlib.Path(folder))) as site):
        site.start()
        misses = churn(site, activities, options.minutes * 60)
    for miss in misses:
        print(f"Missed: {miss}", file=sys.stderr)
    return 1 if misses else 0


if __name__ == "__main__":
    sys.exit(main())
