"""The servers that production.py, capacity.py and volume.py compare, their common options, and their tables."""

import argparse
import dataclasses
import fnmatch
import json
import os
import pathlib
import statistics
from collections.abc import Collection, Iterator

from cluster import KAFKA_HOME
from martlet_server import BINARY

# The value of each round, by server and figure.
Results = dict[str, dict[str, list[float]]]


@dataclasses.dataclass
class Contender:
    """A server with its settings. `binary` is a build of Martlet, or None for Apache Kafka."""

    name: str
    binary: pathlib.Path | None
    settings: dict[str, str] = dataclasses.field(default_factory=dict)


def parse_build(text: str) -> Contender:
    """Parses NAME=PATH[,KEY=VALUE...]."""
    pairs = [part.partition("=")[::2] for part in text.split(",")]
    (name, path), *settings = pairs
    if not all(map(all, pairs)) or not name.replace("-", "_").isidentifier():
        raise argparse.ArgumentTypeError(f"expected NAME=PATH[,KEY=VALUE...], got {text}")
    return Contender(name, pathlib.Path(path).absolute(), dict(settings))


def positive(text: str) -> float:
    if not float(text) > 0:
        raise argparse.ArgumentTypeError(f"expected a positive number, got {text}")
    return float(text)


def count(text: str) -> int:
    positive(text)
    return int(text)


def new_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--martlet", action="append", type=parse_build, metavar="NAME=PATH[,KEY=VALUE...]",
                        help="a build of martlet or martlet-core, and its settings; repeat it to compare builds;\n"
                             "default: `martlet`, which is $MARTLET or the release build")
    parser.add_argument("--servers", nargs="+", metavar="NAME",
                        help="names of builds, `kafka`, or `replicated`, which is the first build with that\n"
                             "durability; default: the builds, and Kafka if KAFKA_HOME is set")
    parser.add_argument("--json", type=pathlib.Path, help="merges the figures of all rounds into this file")
    return parser


def chosen_contenders(parser: argparse.ArgumentParser, options: argparse.Namespace,
                      also: Collection[str] = ()) -> list[Contender]:
    """Returns the servers that --servers names, or else the builds, `also`, and Kafka if it is available."""
    builds: list[Contender] = options.martlet or [Contender("martlet", BINARY)]
    replicated = Contender("replicated", builds[0].binary, builds[0].settings | {"martlet.durability": "replicated"})
    known = {contender.name: contender for contender in (*builds, replicated, Contender("kafka", None))}
    if len(known) < len(builds) + 2:
        parser.error("each build needs its own name, other than `kafka` and `replicated`")
    names = options.servers or [*(build.name for build in builds), *also, *(["kafka"] if KAFKA_HOME else [])]
    for name in names:
        if name not in known:
            parser.error(f"unknown server {name}; choose from {', '.join(known)}")
        binary = known[name].binary
        if not binary and not KAFKA_HOME:
            parser.error("the server `kafka` needs KAFKA_HOME")
        if binary and not os.access(binary, os.X_OK):
            parser.error(f"{binary} is not an executable file: run `make build`, or name a build with --martlet")
    return [known[name] for name in dict.fromkeys(names)]


def chosen_workloads(parser: argparse.ArgumentParser, patterns: list[str], names: Collection[str]) -> list[str]:
    for pattern in patterns:
        if not fnmatch.filter(names, pattern):
            parser.error(f"no workload matches {pattern}; choose from {', '.join(names)}")
    return [name for name in names if any(fnmatch.fnmatch(name, pattern) for pattern in patterns)]


def by_turns(names: Collection[str], rounds: int) -> Iterator[str]:
    """Yields every name once in each round. The order alternates, so that a drift of the machine favors no server."""
    for number in range(rounds):
        yield from reversed(list(names)) if number % 2 else names


def add_round(results: Results, server: str, figures: dict[str, float]) -> None:
    for figure, value in figures.items():
        results.setdefault(server, {}).setdefault(figure, []).append(round(value, 3))


def summary(values: list[float]) -> str:
    if not values:
        return ""
    median, low, high = (f"{value:,.0f}" if value >= 100 else f"{value:.3g}"
                         for value in (statistics.median(values), min(values), max(values)))
    return median if len(values) == 1 else f"{median} ({low} to {high})"


class Report:
    """Prints a Markdown table of medians and ranges, and merges the values into a JSON file if it has a path."""

    def __init__(self, columns: tuple[str, ...], path: pathlib.Path | None) -> None:
        self.columns, self.path = columns, path
        print(f"| workload | server | {' | '.join(columns)} | notes |")
        print(f"|---|---|{'--:|' * len(columns)}---|", flush=True)

    def add(self, workload: str, title: str, results: Results) -> None:
        for number, (server, figures) in enumerate(results.items()):
            cells = [summary(figures.get(column, [])) for column in self.columns]
            notes = (f"{name}: {summary(values)}" for name, values in figures.items() if name not in self.columns)
            print("|", " | ".join(["" if number else title, server, *cells, "; ".join(notes)]), "|", flush=True)
        if self.path:
            stored = json.loads(self.path.read_text()) if self.path.exists() else {}
            stored[workload] = stored.get(workload, {}) | results
            lines = (f'"{key}": {json.dumps(value)}' for key, value in stored.items())
            self.path.write_text("{\n" + ",\n".join(lines) + "\n}\n")
