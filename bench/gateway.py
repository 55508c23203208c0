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
from martlet_server import BINARY, Server, children, free_port, wait_for
from quiet import compared
from topics import acknowledged, create

READERS = pathlib.Path(__file__).parent / "http_readers.py"
INSTANCES, FOLLOWERS = 1000, 200
# A shorter look misses the commits of the instances, which come at the node's clients' cost.
COMMIT_SECONDS = 5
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
    command = ["wrk", "-t1", "-c32", f"-d{seconds}", address(port) + path]
    done = subprocess.run(
        command + (["-s", script] if script else []), check=True, stdout=subprocess.PIPE, text=True)
    if "Non-2xx" in done.stdout:
        raise AssertionError(done.stdout)
    return float(re.search(r"Requests/sec:\s+([\d.]+)", done.stdout)[1])


def resident_megabytes(process: subprocess.Popen) -> float:
    statuses = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in [process.pid, *children(process.pid)]]
    return sum(int(re.search(r"VmRSS:\s+(\d+)", status)[1]) for status in statuses) / 1024


def address(port: int) -> str:
    return f"http://127.0.0.1:{port}"


def start(server: Server) -> None:
    server.start()
    create(server.bootstrap, ["read", "written"], 1)
    for topic in ("read", "written"):
        acknowledged(server.port, topic, 0)


@contextlib.contextmanager
def halted(*processes: subprocess.Popen) -> Iterator[None]:
    pids = [pid for process in processes for pid in [process.pid, *children(process.pid)]]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def running(server: Server) -> Iterator[tuple[int, subprocess.Popen]]:
    port = free_port()
    process = subprocess.Popen([
        BINARY, "gateway", "--bootstrap-server", server.bootstrap, "--listener", address(port)],
        stdout=subprocess.DEVNULL)

    def answers() -> bool:
        try:
            urllib.request.urlopen(f"{address(port)}/subjects").close()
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
    start(server)
    frame = wire.produce("written", 0, wire.record_batch([bytes(100)]))
    script = folder / "produce.lua"
    script.write_text(PRODUCE)

    def slowest(node: Server) -> float:
        return load("roundtrip", node.port, 1000, 1000 * max(seconds, COMMIT_SECONDS), input=frame)[1]

    def by_turns(when: str, node: Server, *others: subprocess.Popen) -> Iterator[tuple]:
        """Beside the node that has no gateway. What else the machine does falls on both figures."""
        alone, beside = [], []
        for _ in range(rounds):
            with halted(*others):
                alone.append(slowest(server))
            time.sleep(1)  # What they make up for is not measured.
            beside.append(slowest(node))
        return compared(beside, alone, when, goal="<= 1.2")

    def with_readers(where: str, node: Server, port: int, process: subprocess.Popen, groups: int) -> Iterator[tuple]:
        readers = subprocess.Popen(
            [sys.executable, READERS, str(port), "read", str(INSTANCES), str(FOLLOWERS), str(groups)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        try:
            if not readers.stdout.readline():
                raise AssertionError("the readers have ended")
            yield from by_turns(f"while readers wait at {where}, groups: {groups}", node, process, readers)
            readers.stdin.write(b"\n")
            yield from by_turns("while each gets a record a second", node, process, readers)
            # Real ones are on other machines, and take no core from the node.
            os.sched_setscheduler(readers.pid, os.SCHED_IDLE, os.sched_param(0))
            yield from by_turns("while those readers have idle priority", node, process, readers)
            yield (f"memory with {INSTANCES} consumer instances and {FOLLOWERS} followers", "MB", "< 300",
                   [resident_megabytes(process)])
        finally:
            readers.kill()
            seconds_each = readers.communicate()[0].split()
        yield "until all of them have a record", "ms", "", [1000 * float(one) for one in seconds_each]

    with running(server) as (port, process):
        urllib.request.urlopen(urllib.request.Request(
            f"{address(port)}/subjects/orders/versions", json.dumps({"schema": json.dumps(SCHEMA)}).encode(),
            {"Content-Type": "application/json"})).close()
        yield ("schemas by their id, by HTTP", "/s", "> 20000",
               [flood(port, "/schemas/ids/1", seconds) for _ in range(rounds)])
        yield ("records by HTTP, 100 of 100 B a request", "/s", "> 50000",
               [100 * flood(port, "/topics/written", seconds, script) for _ in range(rounds)])
    # The instances of one group commit together, those of a group each one by one.
    for groups in (1, INSTANCES):
        with running(server) as (port, process):
            yield from with_readers("a gateway", server, port, process, groups)
        port = free_port()
        both = Server(
            folder / f"both-{groups}", martlet_durability="replicated", martlet_gateway_listener=address(port))
        start(both)
        wait_for(lambda both=both: "The REST API is at" in both.tail(), "gateway")
        yield from with_readers("a node's own gateway", both, port, both.process, groups)
        both.stop()
    server.stop()
