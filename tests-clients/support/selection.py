"""A pytest plugin that assigns suites, schedules the tests and lists what was not run."""

import argparse
import os
import pathlib
import re
import zlib
from collections.abc import Iterator

import pytest
from xdist.scheduler import LoadScopeScheduling

import fresh_machine
import suites

MARKERS = {
    "core": "needs no server but Martlet and no browser; assigned automatically",
    "slow": "too long for every commit; one share of `make verify`, and a stage in scripts/release_stages.py run it",
    "soak_only": "a slow test in no share: it takes over two minutes, or needs a program that Debian lacks",
    "timing": "asserts an upper bound on real time; `make release-check` and `make bench`",
} | {suite: "needs a program that scripts/install-servers unpacks" for suite in suites.FIXTURES}
# The files with the longest tests. They start first, so that no worker is left running alone.
LONGEST = [
    "jms_amqp", "jms", "java_plugins", "console", "consumer_groups", "rest", "doctor", "connect_standalone",
    "postgres", "golden", "frames", "signals", "mirror", "mirror_discovery", "manual", "tutorial", "hostile_broker",
    "connect_distributed", "connect_exactly_once", "exactly_once", "groups", "cluster",
    "operator_tools", "swift_client", "compaction_kill", "dashboards", "failover", "add_ons",
    "connect_progress",
]  # fmt: skip
# Files whose module fixtures are too expensive to set up in more than one worker.
UNDIVIDED = {
    "test_hostile_broker.py", "test_jms.py", "test_jms_amqp.py", "test_deployments.py", "test_java_plugins.py",
}  # fmt: skip
PARTS_PER_FILE = 3


class PartsOfFiles(LoadScopeScheduling):  # type: ignore[misc]
    """Hands out each file in a few parts, in the order of collection."""

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.partition("::")[0]
        if os.path.basename(file) in UNDIVIDED:
            return file
        return f"{file} {self.collection.index(nodeid) % PARTS_PER_FILE}"


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> PartsOfFiles:
    config.option.loadscopereorder = False
    return PartsOfFiles(config, log)


def suites_of(item: pytest.Item) -> set[str]:
    return {marker.name for marker in item.iter_markers()} & {"core", *suites.FIXTURES}


def fraction(text: str) -> tuple[int, int]:
    """Parses I/N."""
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not of the form I/N with I from 1 to N, such as 3/20")
    return int(match[1]), int(match[2])


def share_of(item: pytest.Item, count: int) -> int:
    """Depends only on the test's name, so that adding a test moves no other to a different share."""
    return zlib.crc32(f"{item.path.name}::{item.name}".encode()) % count + 1


def keep(items: list[pytest.Item], kept: list[pytest.Item], config: pytest.Config) -> None:
    config.hook.pytest_deselected(items=list(set(items) - set(kept)))
    items[:] = kept


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--part", metavar="I/N", type=fraction, help="run every Nth selected test, from the Ith on")
    parser.addoption("--share", metavar="I/N", type=fraction, help="run the selected tests in the Ith of N shares")


def pytest_configure(config: pytest.Config) -> None:
    for name, description in MARKERS.items():
        config.addinivalue_line("markers", f"{name}: {description}")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Iterator[None]:
    if "timing" not in config.option.markexpr:
        keep(items, [item for item in items if not item.get_closest_marker("timing")], config)
    for item in items:
        for suite, fixture in suites.FIXTURES.items():
            if fixture in getattr(item, "fixturenames", ()):
                item.add_marker(suite)
        if not suites_of(item):
            item.add_marker("core")
        item.user_properties += [("suite", suite) for suite in suites_of(item)]
    ranks = {f"test_{name}": rank for rank, name in enumerate(LONGEST)}
    items.sort(key=lambda item: (ranks.get(item.path.stem, len(ranks)), item.path.name))
    yield  # pytest applies -m and -k
    if config.option.part:
        part, count = config.option.part
        keep(items, items[part - 1::count], config)
    if config.option.share:
        share, count = config.option.share
        keep(items, [item for item in items if share_of(item, count) == share], config)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    suites.available = suites_of(item)
    is_in_make_test = "core" in suites.available and not item.get_closest_marker("slow")
    os.environ["PATH"] = fresh_machine.path() if is_in_make_test else fresh_machine.FULL_PATH


def omissions(reports: list[pytest.TestReport], selected: str) -> Iterator[tuple[str, str]]:
    """Yields what a run left out, each with the command that runs it."""
    ran = [report for report in reports if not report.skipped]
    covered = {suite for report in ran for _, suite in report.user_properties}
    if "core" not in covered:
        yield "core", "make test-all"
    for suite in suites.FIXTURES:
        if suite not in covered:
            yield suite, f"make test-{suite} (make verify runs all suites)"
    if not any("test_mixed_cluster.py" in report.nodeid for report in ran):
        yield "mixed cluster with Apache Kafka", "KAFKA_HOME=FOLDER make test-all"
    if not any("slow" in report.keywords for report in ran):
        yield "long-running tests", "make soak, make release-check"
    if "timing" not in selected:
        yield "bounds on real time", "make release-check STAGES=timing"
    yield "compatibility with releases", "make check-released (part of make verify)"


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    here = pathlib.Path(__file__).parents[1]
    if config.option.collectonly or not any(
        os.path.isdir(path) and here.samefile(path) for path in config.args
    ):
        return
    stats = terminalreporter.stats
    reports = [one for kind in ("passed", "failed", "error") for one in stats.get(kind, [])]
    reports = [one for one in reports if isinstance(one, pytest.TestReport)]
    terminalreporter.section("suites that this pytest run skipped")
    for name, command in omissions(reports, config.option.markexpr):
        terminalreporter.line(f"{name:32} {command}")
