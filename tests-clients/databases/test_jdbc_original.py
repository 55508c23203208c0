"""The JDBC sink and source give the recorded results of Confluent's connectors for seeded random cases.

JDBC_RESULTS=FILE compares with another recording of `jdbc_cases.py`."""

import json
import os
import pathlib

import pytest
from jdbc_cases import sink_case, source_case, tables
from martlet_server import wait_for
from test_jdbc_sink import committed, postgres, produce, server, trace, worker  # noqa: F401
from test_postgres import Topics

RESULTS = json.loads(pathlib.Path(
    os.environ.get("JDBC_RESULTS", pathlib.Path(__file__).parent / "jdbc/confluent.json")).read_text())
SEEDS = [pytest.param(seed, marks=[pytest.mark.slow] * (seed >= 8)) for seed in range(len(RESULTS) // 2)]


@pytest.mark.parametrize("seed", SEEDS)
def test_sink_writes_the_same_table(server, worker, postgres, seed):  # noqa: F811
    case = sink_case(seed, postgres)
    name = case["config"]["name"]
    postgres.sql("postgres", case["sql"])
    produce(server, name, case["records"])
    worker.call("PUT", f"/connectors/{name}/config", case["config"], 201)
    try:
        wait_for(lambda: trace(worker, name) or committed(worker, name) == len(case["records"]), "commit", 90, 0.05)
        assert trace(worker, name) == ""
        # The original adds several columns to an existing table in an arbitrary order.
        order = sorted if "CREATE TABLE" in case["sql"] else list
        assert order(tables(postgres, name)) == order(RESULTS[name])
    finally:
        worker.call("DELETE", f"/connectors/{name}", status=204)


@pytest.mark.parametrize("seed", SEEDS)
def test_source_reads_the_same_records_and_offsets(server, worker, postgres, seed):  # noqa: F811
    case = source_case(seed, postgres)
    name = case["config"]["name"]
    expected = RESULTS[name]
    postgres.sql("postgres", case["sql"])
    topics = Topics(server, name)
    worker.call("PUT", f"/connectors/{name}/config", case["config"], 201)
    try:
        records = topics.wait(case["count"], worker.tail)[expected["topic"]]
        values = [json.loads(one.value()) for one in records]
        assert values == [{"schema": expected["schema"], "payload": one} for one in expected["payloads"]]
        if expected["offsets"]:
            wait_for(lambda: worker.get(f"/connectors/{name}/offsets")["offsets"] == expected["offsets"],
                     f"offsets {expected['offsets']}", 60, 0.05)
    finally:
        topics.consumer.close()
        worker.call("DELETE", f"/connectors/{name}", status=204)
