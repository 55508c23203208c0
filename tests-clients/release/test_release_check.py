"""The runner of `make release-check` resumes and judges correctly, and its stages cover every slow test."""

import collections
import re
import shlex

import pytest

import fresh_machine
import release_check
from git_repository import git
from release_stages import PREREQUISITES, ROOT, STAGES, Lane, Stage


@pytest.fixture
def check(tmp_path, monkeypatch):
    """Runs stages in a new repository. Returns the exit code, and the words that they appended to .build/ran."""
    monkeypatch.setenv("PATH", fresh_machine.FULL_PATH)
    (tmp_path / ".gitignore").write_text(".build\n")
    (tmp_path / "Makefile").write_text("tool:\n\techo built >>.build/ran\nbroken:\n\tfalse\n")
    for command in "init", "add .", "commit -m first":
        git(tmp_path, *command.split())

    def run(stages, *arguments):
        runner = release_check.Runner(tmp_path, {"ABSENT": lambda: False, "PRESENT": lambda: True})
        (tmp_path / ".build/ran").write_text("")
        return release_check.main([*arguments], stages, runner), (tmp_path / ".build/ran").read_text().split()

    return run


def stage(name, command="true", **more):
    return Stage(name, f"echo {name} >>.build/ran; {command}", **more)


def test_an_interrupted_check_resumes(check, tmp_path, monkeypatch):
    stages = [stage("a", "test -e .build/fixed"), *(stage(name, targets=("tool",)) for name in ("b/1", "b/2", "bc"))]
    run = release_check.Runner.run

    def interrupted(runner, one):
        if one.name == "b/2":
            raise KeyboardInterrupt
        return run(runner, one)

    with monkeypatch.context() as patches:
        patches.setattr(release_check.Runner, "run", interrupted)
        assert check(stages) == (1, ["a", "built", "b/1"])
    (tmp_path / ".build/fixed").touch()
    assert check(stages) == (0, ["built", "b/2", "bc", "a"])
    assert check(stages) == (0, [])
    assert check(stages, "--again", "b") == (0, ["built", "b/1", "b/2"])
    assert check([stage("a", ": another command")], "--list") == (1, [])
    with pytest.raises(SystemExit, match="no stage or group 'c'"):
        check(stages, "c")


def test_lanes_run_side_by_side_and_the_last_one_alone(check):
    def meeting(name, lane):
        """Ends only when all three have started."""
        wait = f"touch .build/{name}; until test -e .build/a -a -e .build/b -a -e .build/c; do sleep 0.01; done"
        return Stage(name, f"timeout 60 bash -c '{wait}' && echo {name} >>.build/ran", ("tool",), lane=lane)

    stages = [stage("alone", lane=Lane.ALONE), *map(meeting, "abc", (Lane.TESTS, Lane.LONG, Lane.COMPUTING))]
    code, ran = check(stages)
    assert (code, ran[0], sorted(ran[1:-1]), ran[-1]) == (0, "built", ["a", "b", "c"], "alone")


def test_an_interruption_ends_the_other_lanes(check, monkeypatch):
    run = release_check.Runner.run

    def interrupted(runner, one):
        if one.name == "b":
            raise KeyboardInterrupt
        return run(runner, one)

    monkeypatch.setattr(release_check.Runner, "run", interrupted)
    assert check([Stage("a", "sleep 60; echo a >>.build/ran", lane=Lane.LONG), stage("b")]) == (1, [])


def test_results_name_their_revision(check, tmp_path, capsys):
    clean = release_check.revision(tmp_path)
    assert check([stage("a")]) == (0, ["a"])
    assert check([stage("a")], "--current") == (0, [])
    (tmp_path / "new").write_text("1")
    assert check([stage("a"), stage("b"), stage("c", "echo 2 >new")]) == (0, ["b", "c"])
    commits = re.findall(r"\| passed \| (.*?) +\|", capsys.readouterr().out)[-3:]
    assert re.fullmatch(f"{clean};{clean}-dirty-(....);{clean}-dirty-\\1, then {clean}-dirty-....", ";".join(commits))
    assert check([stage("a")], "--current") == (0, ["a"])


def test_only_a_missing_prerequisite_skips_a_stage(check, capsys):
    assert check([stage("a", needs=("PRESENT",)), stage("b", needs=("ABSENT",))]) == (1, ["a"])
    assert re.search(r"b +\| skipped .* needs ABSENT", capsys.readouterr().out)
    assert check([stage("c", targets=("broken",)), stage("d", is_pytest=True)]) == (1, ["d"])
    assert "0 passed, 2 failed, 0 skipped" in capsys.readouterr().out


@pytest.mark.parametrize("cases, code, status", [
    (["", "<skipped/>"], 0, "passed"), (["<skipped/>"], 0, "failed"), ([], 5, "failed"), ([""], 2, "failed"),
    (["", "<error/>"], 1, "failed"), (["", '<skipped message="ABSENT is not set"/>'], 0, "skipped")])
def test_a_pytest_stage_needs_a_passed_test(tmp_path, cases, code, status):
    (tmp_path / "report").write_text(f"<suite>{''.join(f'<testcase>{case}</testcase>' for case in cases)}</suite>")
    assert release_check.judge_tests(tmp_path / "report", code, ["ABSENT"])[0] == status


def test_every_slow_test_is_in_a_stage():
    """Stages select by directory, file and --part, so the text of the files suffices to tell."""
    slow = [path for path in (ROOT / "tests-clients").rglob("*.py") if re.search(r"mark\.slo[w]", path.read_text())]
    parts = collections.defaultdict(list)
    for one in STAGES:
        words = shlex.split(one.command)
        if "-m slow " in one.command:
            assert "-k" not in words, f"{one.name} may omit tests"
            paths = {ROOT / word for word in words if word.startswith("tests-clients/")}
            assert all(path.exists() for path in paths), one.name
            for path in slow:
                if paths & {path, path.parent} and f"--ignore={path.relative_to(ROOT)}" not in words:
                    parts[path] += [word for word in words if word.startswith("--part=")] or ["all"]
    assert len(slow) > 50
    for path in slow:
        count = len(parts[path])
        assert count, f"add {path} to a stage in scripts/release_stages.py"
        assert set(parts[path]) in ({"all"}, {f"--part={part + 1}/{count}" for part in range(count)}), path


def test_stages_are_well_formed():
    assert len({one.name for one in STAGES}) == len(STAGES)
    assert {name for one in STAGES for name in one.needs} == set(PREREQUISITES)
