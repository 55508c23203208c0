"""Runs the stages of release_stages.py that have not passed yet, and prints a table of their results.

Each stage's log and result are kept in .build/release-check, so an interrupted check resumes with the
stages that were running. The exit code is 0 only if every selected stage has passed.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import hashlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import IO
from xml.etree import ElementTree

from release_stages import PREREQUISITES, ROOT, STAGES, Lane, Stage

# Only detects a hang: the longest builds take about an hour.
TIMEOUT_SECONDS = 4 * 3600
CLEANUP_SECONDS = 30
POLL_SECONDS = 0.05
# With these, a stage would test another binary or other tests than it reports, or overwrite the expected results.
IGNORED_VARIABLES = {"MARTLET", "QUICK", "RECORD", "REWRITE", "FAULTS", "TARGET", "FILTER", "TSAN_TESTS", "MAKEFLAGS"}


@dataclasses.dataclass(frozen=True)
class Result:
    status: str  # passed, failed, skipped, or not run
    revision: str = ""
    seconds: float = 0
    note: str = ""
    command: str = ""


def revision(root: pathlib.Path) -> str:
    """Returns the commit, followed by a hash of the uncommitted changes if there are any."""

    def git(*arguments: str) -> bytes:
        return subprocess.check_output(["git", *arguments], cwd=root)

    changes = git("diff", "--binary", "HEAD")
    for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0")[:-1]:
        path = root / os.fsdecode(name)
        changes += name + (path.read_bytes() if path.is_file() else b"")
    commit = git("rev-parse", "--short=8", "HEAD").decode().strip()
    return f"{commit}-dirty-{hashlib.sha256(changes).hexdigest()[:4]}" if changes else commit


def select(stages: list[Stage], names: list[str]) -> list[Stage]:
    """Returns the named stages and groups of stages, or all stages."""

    def matches(stage: Stage, name: str) -> bool:
        return f"{stage.name}/".startswith(f"{name.rstrip('/')}/")

    for name in names:
        if not any(matches(stage, name) for stage in stages):
            groups = ", ".join(dict.fromkeys(stage.name.split("/")[0] for stage in stages))
            sys.exit(f"There is no stage or group '{name}'. The groups are {groups}; --list prints their stages.")
    return [stage for stage in stages if not names or any(matches(stage, name) for name in names)]


def judge_tests(report: pathlib.Path, code: int, missing: list[str]) -> tuple[str, str]:
    """Returns the status and the note of a pytest run, from its JUnit report and the missing prerequisites."""
    if not report.exists():
        return "failed", f"exit code {code} without a report of pytest"
    counts: collections.Counter[str] = collections.Counter()
    reasons = ""
    for case in ElementTree.parse(report).iter("testcase"):
        tags = {child.tag for child in case}
        counts["failed" if tags & {"failure", "error"} else "skipped" if "skipped" in tags else "passed"] += 1
        reasons += "".join(skip.get("message", "") for skip in case.iter("skipped"))
    note = ", ".join(f"{count} {outcome}" for outcome, count in sorted(counts.items())) or "no tests"
    if code != 0 or counts["failed"]:
        return "failed", note if counts["failed"] else f"{note}; exit code {code}"
    if needed := [name for name in missing if name in reasons]:
        return "skipped", f"{note}; needs {' and '.join(needed)}"
    return "passed" if counts["passed"] else "failed", note


class Runner:
    def __init__(self, root: pathlib.Path, prerequisites: dict[str, Callable[[], bool]]) -> None:
        self.root, self.directory = root, root / ".build/release-check"
        self.missing = [name for name, is_present in prerequisites.items() if not is_present()]
        # The revision on which each target was last built. Even a build without work takes a minute.
        self.built: dict[str, str] = {}
        self.building: dict[str, threading.Lock] = {}
        self.interrupted = threading.Event()
        self.directory.mkdir(parents=True, exist_ok=True)

    def path(self, stage: Stage, suffix: str) -> pathlib.Path:
        return self.directory / f"{stage.name.replace('/', '.')}.{suffix}"

    def result(self, stage: Stage) -> Result:
        """Returns the stage's last result, unless its command has changed since."""
        path = self.path(stage, "json")
        stored = Result(**json.loads(path.read_text())) if path.exists() else None
        return stored if stored and stored.command == stage.command else Result("not run")

    def forget(self, stage: Stage) -> None:
        self.path(stage, "json").unlink(missing_ok=True)

    def run_pending(self, stages: list[Stage]) -> None:
        """Runs the stages that have not passed. In each lane, those that have failed before come last."""
        pending = [stage for stage in stages if self.result(stage).status != "passed"]
        pending.sort(key=lambda stage: self.result(stage).status == "failed")
        print(f"{time.strftime('%H:%M')} {len(pending)} stages to run; their logs are in {self.directory}", flush=True)
        lanes = {lane: [stage for stage in pending if stage.lane is lane] for lane in Lane}
        alone = lanes.pop(Lane.ALONE)
        with concurrent.futures.ThreadPoolExecutor(len(lanes)) as pool:
            try:
                for lane in concurrent.futures.as_completed([pool.submit(self.run_all, one) for one in lanes.values()]):
                    lane.result()
            except BaseException:
                self.interrupted.set()
                raise
        self.run_all(alone)

    def run_all(self, stages: list[Stage]) -> None:
        for stage in stages:
            result = self.run(stage)
            staged = self.path(stage, "new")
            staged.write_text(json.dumps(dataclasses.asdict(result)))
            staged.replace(self.path(stage, "json"))
            note = f" ({result.note})" if result.note else ""
            log = f"; see {self.path(stage, 'log')}" if result.status == "failed" else ""
            print(f"{time.strftime('%H:%M')} {stage.name}: {result.status}{note}{log}", flush=True)

    def run(self, stage: Stage) -> Result:
        if needed := [name for name in stage.needs if name in self.missing]:
            return Result("skipped", note=f"needs {' and '.join(needed)}", command=stage.command)
        before, start = revision(self.root), time.monotonic()
        log = self.path(stage, "log")
        if log.exists():
            log.replace(self.path(stage, "previous.log"))
        with open(log, "a") as output:
            try:
                status, note = self.build(stage, before, output) or self.test(stage, output)
            except subprocess.TimeoutExpired:
                status, note = "failed", f"not finished after {TIMEOUT_SECONDS} s"
        after = revision(self.root)
        tested = before if before == after else f"{before}, then {after}"
        return Result(status, tested, time.monotonic() - start, note, stage.command)

    def build(self, stage: Stage, tree: str, output: IO[str]) -> tuple[str, str] | None:
        """Returns a status and a note if a target cannot be built."""
        for target in stage.targets:
            with self.building.setdefault(target, threading.Lock()):
                if self.built.pop(target, None) != tree and self.execute(f"make {target}", stage.lane, output) != 0:
                    return "failed", f"make {target} failed"
                self.built[target] = tree
        return None

    def test(self, stage: Stage, output: IO[str]) -> tuple[str, str]:
        if not stage.is_pytest:
            code = self.execute(stage.command, stage.lane, output)
            return ("passed", "") if code == 0 else ("failed", f"exit code {code}")
        report = self.path(stage, "xml")
        report.unlink(missing_ok=True)
        # pytest would delete the files of a failed test a few stages later.
        files = tempfile.mkdtemp(prefix="martlet-")
        print(f"Failed tests keep their files in {files}", file=output)
        options = f"--junitxml='{report}' --basetemp='{files}'"
        code = self.execute(stage.command, stage.lane, output, PYTEST_ADDOPTS=options)
        status, note = judge_tests(report, code, self.missing)
        if status != "failed":
            shutil.rmtree(files, ignore_errors=True)
        return status, note

    def execute(self, command: str, lane: Lane, output: IO[str], **variables: str) -> int:
        """Returns a command's exit code. No process of its group is left for the next stage."""
        print(f"$ {command}", file=output, flush=True)
        inherited = {name: value for name, value in os.environ.items() if name not in IGNORED_VARIABLES}
        priority = ["chrt", "--idle", "0"] if lane is Lane.COMPUTING else []
        # Not a session of its own, because Linux divides the cores equally among sessions, whatever their priority.
        process = subprocess.Popen(
            [*priority, "bash", "-c", command], cwd=self.root, env=inherited | variables | {"TEST_PORTS": lane.value},
            stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)
        deadline = time.monotonic() + TIMEOUT_SECONDS
        try:
            while process.poll() is None:
                if self.interrupted.wait(POLL_SECONDS):
                    raise KeyboardInterrupt
                if time.monotonic() > deadline:
                    raise subprocess.TimeoutExpired(command, TIMEOUT_SECONDS)
            return process.returncode
        finally:
            with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                # Lets pytest stop the servers that have left the group, such as PostgreSQL.
                os.killpg(process.pid, signal.SIGINT)
                process.wait(CLEANUP_SECONDS)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def table(results: dict[str, Result]) -> str:
    """Returns a Markdown table, followed by the totals."""

    def clock(seconds: float) -> str:
        return f"{int(seconds) // 3600}:{int(seconds) // 60 % 60:02}:{int(seconds) % 60:02}"

    rows = [["stage", "result", "commit", "duration", "note"]] + [
        [name, one.status, one.revision, clock(one.seconds) if one.revision else "", one.note]
        for name, one in results.items()]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    rows.insert(1, ["-" * width for width in widths])
    lines = [f"| {' | '.join(map(str.ljust, row, widths))} |" for row in rows]
    counts = collections.Counter(one.status for one in results.values())
    totals = ", ".join(f"{counts[status]} {status}" for status in ("passed", "failed", "skipped", "not run"))
    return "\n".join([*lines, "", f"{totals}; {clock(sum(one.seconds for one in results.values()))} in total"])


def main(arguments: list[str], stages: list[Stage], runner: Runner) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="a stage, or a group such as soak; default: all")
    parser.add_argument("--again", action="store_true", help="discard the results of the selected stages first")
    parser.add_argument("--current", action="store_true", help="discard only their results of other revisions")
    parser.add_argument("--list", action="store_true", help="only print the table")
    options = parser.parse_args(arguments)
    selected, current = select(stages, options.names), revision(runner.root)
    if not options.list:
        for stage in selected:
            if options.again or (options.current and runner.result(stage).revision != current):
                runner.forget(stage)
        try:
            runner.run_pending(selected)
        except KeyboardInterrupt:
            print("interrupted. To resume, repeat the command without AGAIN or --again.")
    results = {stage.name: runner.result(stage) for stage in selected}
    print(f"\n{table(results)}")
    if other := sum(one.revision not in ("", current) for one in results.values()):
        print(f"Results of another revision than {current}: {other}")
    return 0 if all(one.status == "passed" for one in results.values()) else 1


if __name__ == "__main__":
    # Background jobs start with SIGINT ignored, which the stages would inherit.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    sys.exit(main(sys.argv[1:], STAGES, Runner(ROOT, PREREQUISITES)))
