"""The core suite sees neither the unpacked servers nor the other programs of this machine."""

import shutil

import pytest

import fresh_machine
import suites


def test_core_tests_find_only_the_programs_that_make_test_installs():
    assert shutil.which("kcat") and shutil.which("grep")
    assert shutil.which("make", path=fresh_machine.FULL_PATH)
    for program in ["make", "prometheus", "psql", "jq"]:
        assert shutil.which(program) is None


def test_core_tests_cannot_use_an_unpacked_server():
    with pytest.raises(AssertionError, match="needs the marker"):
        suites.tree("prometheus")
