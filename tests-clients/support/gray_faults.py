"""Faults that leave a node running: hung, slow and full disks, and links that fail in one direction.

They need no privileges: gray_faults.c is preloaded into the node, and links pass through its peers'
proxies. `Cluster(gray=True)` gives each node a `faults`; link faults also need `proxied=True`.
"""

import pathlib
import subprocess

from fault_proxy import source_address
from martlet_server import matching

BLOCK = 4096
FOREVER = 1_000_000


def library(directory):
    """Returns the path of the library, which is compiled once for each directory."""
    path = directory / "gray_faults.so"
    if not path.exists():
        source = pathlib.Path(__file__).with_suffix(".c")
        subprocess.run(["gcc", "-shared", "-fPIC", "-Wall", "-o", path, source, "-ldl"], check=True)
    return path


def used_bytes(directory):
    """Returns the space that the library considers used."""
    used = 0
    for path in matching(directory, "**/*"):
        try:
            used += -(-path.stat().st_size // BLOCK) * BLOCK if path.is_file() else 0
        except FileNotFoundError:
            continue
    return used


class GrayFaults:
    """The faults of one server, which must not have started yet. They outlast its restarts."""

    def __init__(self, server, number=1):
        self.number, self.data = number, server.folder / "data"
        self.path = server.folder / "fault-rules"
        self.rules, self.proxies = {}, set()
        server.fault_variables = {
            "LD_PRELOAD": str(library(server.folder.parent)), "FAULT_RULES": str(self.path),
            "FAULT_SOURCE": source_address(number)}

    def slow_disk(self, seconds, part="/", writes=False):
        """Delays each sync, and optionally each write, of the files whose path contains `part`."""
        for kind in ["sync", "write"] if writes else ["sync"]:
            self._add((kind, part), f"{kind} {int(seconds * 1000)} {part}")

    def hang_disk(self, part="/", writes=False):
        """Blocks those calls until `end`."""
        self.slow_disk(FOREVER, part, writes)

    def limit_disk(self, size, directory=None):
        """Sets the size of a log directory's volume. Deletions free space on it."""
        directory = directory or self.data
        self._add(("size", directory), f"size {size} {directory}/")

    def fill_disk(self, free=0, directory=None):
        """Shrinks that volume so that `free` bytes remain."""
        self.limit_disk(used_bytes(directory or self.data) + free, directory)

    def empty_disk(self):
        """Reports the volume of the server's directory as unused, however full this machine's disk is."""
        self._add("empty", f"empty 0 {self.path.parent}/")

    def drop(self, *proxies, above=0):
        """Silently holds the traffic of this node's connections to these listeners. With `above`,
        a connection stalls only at its first larger message, as with a wrong MTU."""
        for proxy in proxies:
            self.proxies.add(proxy)
            proxy.hold(self.number, above)

    def refuse(self, *proxies):
        """Resets this node's connections to these listeners. New ones fail with ECONNREFUSED."""
        for proxy in proxies:
            self._add(proxy, f"refuse {proxy.port} -")
            self.proxies.add(proxy)
            proxy.cut(self.number)

    def end(self):
        """Ends all faults of this node."""
        for proxy in self.proxies:
            proxy.heal(self.number)
        self.rules, self.proxies = {}, set()
        self.path.unlink(missing_ok=True)

    def _add(self, key, rule):
        self.rules[key] = rule
        staged = self.path.with_suffix(".new")
        staged.write_text("".join(f"{line}\n" for line in self.rules.values()))
        staged.replace(self.path)
