"""What kinds of requests cost a node, beside the least server in C that does the same (least.c).

Each of workloads/*.toml is one kind; WORKLOADS='many-*' chooses some. All servers have the same frames, by turns, so
that what else the machine does falls on all of them.
PEER_BOOTSTRAP=host:port and PEER_PID=number name another broker on this machine to measure, too.
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tomllib
from collections.abc import Callable, Iterator

import wire
from martlet_server import Server, free_port, wait_for
from topics import count_records, delete, make_topics, port_of
from workload import Workload

WORKLOADS = pathlib.Path(__file__).parent / "workloads"
NODE, LEAST, PEER, DISK = "the node", "the least server in C", "the peer", "fdatasync"
# Where the middle half of the turns' ratios differ by more, the machine is too busy for a comparison.
MOST_NOISE = 1.6


@contextlib.contextmanager
def least_server(
        program: pathlib.Path, folder: pathlib.Path, files: int = 1, synced: bool = False) -> Iterator[tuple[int, int]]:
    """Its port and its process."""
    folder.mkdir()
    port = free_port()
    process = subprocess.Popen([program, str(port), folder, str(files), str(int(synced))])
    try:
        wait_for(lambda: can_connect(port), "least server")
        yield port, process.pid
    finally:
        process.kill()
        process.wait()
        shutil.rmtree(folder)


def can_connect(port: int) -> bool:
    try:
        wire.connect(port).close()
        return True
    except OSError:
        return False


@contextlib.contextmanager
def broker(
        bootstrap: str, pid: int, workload: Workload, topics: list[str], turns: int,
        config: dict[str, str] | None = None) -> Iterator[tuple[int, int]]:
    """Its port and its process, while it has the topics."""
    make_topics(bootstrap, topics, workload.partitions, config)
    try:
        yield port_of(bootstrap), pid
        stored, written = count_records(bootstrap, topics, workload.partitions), workload.written(turns)
        assert stored >= written, f"{workload.what}: {bootstrap} has {stored} of {written} records"
    finally:
        delete(bootstrap, topics)


def measure(
        folder: pathlib.Path, least: pathlib.Path, load: Callable, workload: Workload,
        rounds: int) -> dict[str, list[list[float]]]:
    """The figures of each server by name, in the order of the rounds."""
    server = Server(folder / "node", martlet_durability="flushed" if workload.synced else "replicated")
    server.start()
    topics, turns = workload.names(f"load-{os.getpid()}-{server.port}"), rounds + 1
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, server.folder)
        stack.callback(server.stop)
        servers = {
            NODE: broker(server.bootstrap, server.process.pid, workload, topics, turns),
            LEAST: least_server(least, folder / "files", workload.topics * workload.partitions, workload.synced)}
        if "PEER_BOOTSTRAP" in os.environ:
            config = {"file.delete.delay.ms": "0"} | ({"flush.messages": "1"} if workload.synced else {})
            servers[PEER] = broker(
                os.environ["PEER_BOOTSTRAP"], int(os.environ["PEER_PID"]), workload, topics, turns, config)
        servers = {name: stack.enter_context(one) for name, one in servers.items()}
        for port, _ in servers.values():
            workload.prepare(load, port, topics)
        figures = {}
        for _ in range(turns):
            for name, (port, pid) in servers.items():
                figures.setdefault(name, []).append(workload.run(load, port, pid, topics))
            if workload.rate and workload.synced:
                figures.setdefault(DISK, []).append(
                    load("fdatasync", server.folder / "synced", workload.rate, workload.requests, len(workload.batch)))
        # The first turn warms up.
        return {name: values[1:] for name, values in figures.items()}


def goal(workload: Workload, index: int, beside: str) -> str:
    """For the node's figure with this index, as a ratio to that of another."""
    if beside == PEER:
        most = workload.wanted[index] if workload.wanted else None
    elif workload.rate:
        most = 1.5 if (beside, workload.figures[index][0]) == (DISK, "p99") else None
    else:
        most = 1.4 if workload.synced else 1.1
    return f"<= {most}" if most else ""


def compare(folder: pathlib.Path, least: pathlib.Path, load: Callable, rounds: int) -> Iterator[tuple]:
    """Lines for the table: what, unit, goal, figures."""
    for path in sorted(WORKLOADS.glob(os.environ.get("WORKLOADS", "*") + ".toml")):
        workload = Workload(**tomllib.loads(path.read_text()))
        measured = measure(folder, least, load, workload, rounds)
        for index, (figure, unit) in enumerate(workload.figures):
            others = {name: [turn[index] for turn in turns] for name, turns in measured.items()}
            own = others.pop(NODE)
            yield f"{workload.what}, {figure}: {NODE}", unit, "", own
            for name, theirs in others.items():
                yield name, unit, "", theirs
                ratios = sorted(ours / other for ours, other in zip(own, theirs, strict=True))
                if ratios[-1 - rounds // 4] <= MOST_NOISE * ratios[rounds // 4]:
                    yield f"{NODE} beside {name}", "", goal(workload, index, name), ratios
                else:
                    print(f"{path.stem}, {figure}: no ratio to {name}, the machine is too busy: "
                          f"the turns gave {min(ratios):.2f} to {max(ratios):.2f}", flush=True)
