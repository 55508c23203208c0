"""Twenty consecutive commits run every share of the slow tests and of the seeds once."""

import re
import subprocess
import sys

import pytest

import fresh_machine
from git_repository import git
from release_stages import ROOT

SHARES = 20


@pytest.fixture(autouse=True)
def ordinary_environment(monkeypatch):
    monkeypatch.setenv("PATH", fresh_machine.FULL_PATH)
    for inherited in "MAKEFLAGS", "SHARE", "QUICK", "TIMES":
        monkeypatch.delenv(inherited, raising=False)


def output(directory, *command):
    return subprocess.run(command, cwd=directory, check=True, capture_output=True, text=True).stdout


def share(directory):
    return int(output(directory, ROOT / "scripts/share", str(SHARES)))


def test_consecutive_commits_take_turns(tmp_path):
    git(tmp_path, "init")
    shares = []
    for _ in range(SHARES):
        git(tmp_path, "commit", "--allow-empty", "-m", "next")
        shares.append(share(tmp_path))
    assert sorted(shares) == list(range(1, SHARES + 1))


def test_a_shallow_clone_uses_the_hash_and_an_archive_the_first_share(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CEILING_DIRECTORIES", str(tmp_path.parent))
    assert share(tmp_path) == 1
    git(tmp_path, "init", "origin")
    for _ in range(2):
        git(tmp_path / "origin", "commit", "--allow-empty", "-m", "next")
    git(tmp_path, "clone", "--depth=1", (tmp_path / "origin").as_uri(), "clone")
    assert share(tmp_path / "clone") == int(git(tmp_path / "clone", "rev-parse", "HEAD")[:8], 16) % SHARES + 1


def collected(*arguments):
    listed = output(ROOT, sys.executable, "-m", "pytest", "--collect-only", *arguments)
    return [line for line in listed.splitlines() if "::" in line]


def test_each_test_is_in_one_share_whatever_else_is_selected():
    file = "tests-clients/release/test_release_check.py"
    first, second = (collected(file, f"--share={number}/2") for number in (1, 2))
    assert first
    assert second
    assert sorted(first + second) == sorted(collected(file))
    assert collected(file, "--share=1/2", "--deselect", first[0]) == first[1:]


def test_a_share_that_does_not_exist_is_rejected():
    with pytest.raises(subprocess.CalledProcessError) as raised:
        collected("tests-clients/release/test_release_check.py", f"--share={SHARES + 1}/{SHARES}")
    assert "'21/20' is not of the form I/N with I from 1 to N" in raised.value.stderr


def seed_ranges(*variables):
    """Returns the first and the last seed of each kind of world."""
    recipe = output(ROOT, "make", "--dry-run", "--assume-old=build-tests", "simulate-seeds", *variables)
    expressions = re.findall(r"--seeds (.*)", recipe)
    ranges = output(ROOT, "bash", "-c", ";".join(f"echo {one}" for one in expressions))
    return [tuple(map(int, line.split("..."))) for line in ranges.split()]


@pytest.mark.parametrize("quick", ["QUICK=", "QUICK=1"])
def test_the_seeds_of_the_shares_follow_each_other(quick):
    by_share = [seed_ranges(f"SHARE={number}", quick) for number in range(1, SHARES + 1)]
    assert len(by_share[0]) > 10
    for ranges in zip(*by_share, strict=True):
        seeds = [seed for first, last in ranges for seed in range(first, last + 1)]
        assert len(seeds) >= SHARES
        assert seeds == list(range(1, len(seeds) + 1))
