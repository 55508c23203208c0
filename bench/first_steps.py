#!/usr/bin/env python3
"""Measures a newcomer's waits in a fresh clone: for the first record, for the console, and for `make test`.

    first_steps.py CLONE start|test

The CPU time is that of the whole machine, which must otherwise be idle.
`start` needs kcat, and the ports 9092 and 8082.
"""

import os
import pathlib
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable

POLL_SECONDS = 1
BROKER = "localhost:9092"
CONSOLE = "http://localhost:8082/"


def busy_seconds() -> float:
    user, nice, system, _idle, _io_wait, interrupts, soft_interrupts = map(
        int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + interrupts + soft_interrupts) / os.sysconf("SC_CLK_TCK")


class Stopwatch:
    def __init__(self) -> None:
        self.wall = time.monotonic()
        self.cpu = busy_seconds()

    def report(self, event: str) -> None:
        wall = time.monotonic() - self.wall
        print(f"{event}: {wall:.0f} s, with {busy_seconds() - self.cpu:.0f} s of CPU", flush=True)


def serves_a_record() -> bool:
    kcat = ["kcat", "-b", BROKER, "-t", "first"]
    produced = subprocess.run(
        [*kcat, "-P", "-X", "message.timeout.ms=5000"], input=b"hello\n", capture_output=True, check=False)
    return produced.returncode == 0 and subprocess.check_output([*kcat, "-C", "-q", "-c", "1"]) == b"hello\n"


def serves_the_console() -> bool:
    try:
        with urllib.request.urlopen(CONSOLE, timeout=5):
            return True
    except OSError:
        return False


def measure_start(clone: pathlib.Path, log: pathlib.Path) -> None:
    if serves_the_console():
        sys.exit(f"Another server responds at {CONSOLE}. Stop it first.")
    events: dict[str, Callable[[], bool]] = {"first record": serves_a_record, "console": serves_the_console}
    watch = Stopwatch()
    with log.open("w") as output:
        make = subprocess.Popen(["make", "start"], cwd=clone, stdout=output, stderr=output, start_new_session=True)
    try:
        for event, has_happened in events.items():
            # No record is sent before the clone's own node has created its data directory.
            while not ((clone / "data").exists() and has_happened()):
                if make.poll() is not None:
                    sys.exit(f"`make start` ended with exit code {make.returncode}. Its output is in {log}.")
                time.sleep(POLL_SECONDS)
            watch.report(event)
    finally:
        if make.poll() is None:
            os.killpg(make.pid, signal.SIGINT)
            make.wait()


def measure_test(clone: pathlib.Path, log: pathlib.Path) -> None:
    watch = Stopwatch()
    with log.open("w") as output:
        code = subprocess.call(["make", "test"], cwd=clone, stdout=output, stderr=output)
    watch.report("make test")
    if code:
        sys.exit(f"`make test` ended with exit code {code}. Its output is in {log}.")


def main(arguments: list[str]) -> None:
    measurements = {"start": measure_start, "test": measure_test}
    if len(arguments) != 2 or arguments[1] not in measurements:
        sys.exit(__doc__)
    clone = pathlib.Path(arguments[0]).resolve()
    measurements[arguments[1]](clone, clone.with_name(f"{clone.name}-{arguments[1]}.log"))


if __name__ == "__main__":
    main(sys.argv[1:])
