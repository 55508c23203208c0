"""The tutorial that opens the guide on tables runs as written, and prints the results that it shows."""

import pytest

import suites
from iceberg_readers import DUCKDB
from test_manual import commands, shell  # noqa: F401

PAGE = "guides/tables.md"
# As `make start` does it.
START = """
martlet server &> server.log &
until grep -qs "The REST API is at" server.log; do sleep 0.1; done
"""


@pytest.mark.tables
def test_a_topic_is_queried_with_sql(shell, tmp_path):  # noqa: F811
    readers = suites.tree("tables")
    (tmp_path / "bin/duckdb").symlink_to(readers / DUCKDB)
    output = shell(f"export HOME={readers}\n{START}{commands(PAGE)}")
    assert commands(PAGE, "text") in output, output
