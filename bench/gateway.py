"""What the gateway costs, and what it costs the clients of the node beside it."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator

import wire
from martlet_server import BINARY, Server, free_port, wait_for
from quiet import compared
from topics import acknowledged, create

READERS = pathlib.Path(__file__).parent / "http_readers.py"
INSTANCES, FOLLOWERS = 1000, 200
SCHEMA = {"type": "record", "name": "Order", "fields": [{"name": name, "type": "long"} for name in ("id", "count")]}
# Posts 100 records of 100 bytes each time.
PRODUCE = """
wrk.method = "POST"
wrk.headers["Content-Type"] = "application/vnd.kafka.binary.v2+json"
wrk.body = '{"records":[' .. string.rep('{"value":"' .. string.rep("A", 136) .. '"},', 99)
    .. '{"value":"' .. string.rep("A", 136) .. '"}]}'
"""


def flood(port: int, path: str, seconds: int, script: pathlib.Path | None = None) -> float:
    """Answers a second to 32 connections that ask without a pause."""
    command = ["wrk", "-t1", "-c32", f"-d{seconds}", f"http://127.0.0.1:{port}{path}"]
    done = subprocess.run(
        command + (["-s", script] if script else []), check=True, stdout=subprocess.PIPE, text=True)
    if "Non-2xx" in done.stdout:
        raise AssertionError(done.stdout)
    return float(re.search(r"Requests/sec:\s+([\d.]+)", done.stdout)[1])


def resident_megabytes(process: subprocess.Popen) -> float:
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) / 1024


def give_way(process: subprocess.Popen) -> None:
    """As if it had been started by `chrt --idle 0`."""
    for thread in os.listdir(f"/proc/{process.pid}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setscheduler(int(thread), os.SCHED_IDLE, os.sched_param(0))


@contextlib.contextmanager
def halted(*processes: subprocess.Popen) -> Iterator[None]:
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def running(server: Server) -> Iterator[tuple[int, subprocess.Popen]]:
    port = free_port()
    process = subprocess.Popen([
        BINARY, "gateway", "--bootstrap-server", server.bootstrap, "--listener", f"http://127.0.0.1:{port}"],
        stdout=subprocess.DEVNULL)

    def answers() -> bool:
        try:
            urllib.request.urlopen(f"http://127.0.0.1:{port}/subjects").close()
            return True
        except OSError:
            return False

    try:
        wait_for(answers, "gateway")
        yield port, process
    finally:
        process.terminate()
        process.wait()


def measure(folder: pathlib.Path, load: Callable, rounds: int, seconds: int) -> Iterator[tuple]:
    """Lines for the table: what, unit, goal, figures."""
    server = Server(folder / "gateway", **{"martlet.durability": "replicated"})
    server.start()
    create(server.bootstrap, ["read", "written"], 1)
    for topic in ("read", "written"):
        acknowledged(server.port, topic, 0)
    frame = wire.produce("written", 0, wire.record_batch([bytes(100)]))
    script = folder / "produce.lua"
    script.write_text(PRODUCE)

    def slowest() -> float:
        return load("roundtrip", server.port, 1000, 1000 * seconds, input=frame)[1]

    def by_turns(when: str, *others: subprocess.Popen) -> Iterator[tuple]:
        """What else the machine does falls on both figures."""
        alone, beside = [], []
        for _ in range(rounds):
            with halted(*others):
                alone.append(slowest())
            time.sleep(1)  # What they make up for is not measured.
            beside.append(slowest())
        return compared(beside, alone, when, goal=1.2)

    with running(server) as (port, process):
        urllib.request.urlopen(urllib.request.Request(
            f"http://127.0.0.1:{port}/subjects/orders/versions", json.dumps({"schema": json.dumps(SCHEMA)}).encode(),
            {"Content-Type": "application/json"})).close()
        yield ("schemas by their id, by HTTP", "/s", "> 20000",
               [flood(port, "/schemas/ids/1", seconds) for _ in range(rounds)])
        yield ("records by HTTP, 100 of 100 B a request", "/s", "> 50000",
               [100 * flood(port, "/topics/written", seconds, script) for _ in range(rounds)])
    with running(server) as (port, process):
        readers = subprocess.Popen(
            [sys.executable, READERS, str(port), "read", str(INSTANCES), str(FOLLOWERS)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        try:
            if not readers.stdout.readline():
                raise AssertionError("the readers have ended")
            yield from by_turns("while readers wait at the gateway", process, readers)
            readers.stdin.write(b"\n")
            yield from by_turns("while each gets a record a second", process, readers)
            give_way(process)
            give_way(readers)
            yield from by_turns("while they do so at idle priority", process, readers)
            yield (f"memory of a gateway with {INSTANCES} consumer instances and {FOLLOWERS} followers", "MB",
                   "< 300", [resident_megabytes(process)])
        finally:
            readers.kill()
            readers.wait()
    server.stop()
