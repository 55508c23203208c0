"""The built-in catalog's optional parameters, its rule for the case of names, and its advice after a restore."""

import os
import pathlib
import shutil
import subprocess

import pyarrow
import pytest
from confluent_kafka import KafkaException

from accidents import numbers
from lake import TIMEOUT
from martlet_server import wait_for

pytestmark = pytest.mark.slow
NAMESPACES = "/iceberg/v1/namespaces"
ROWS = pyarrow.table({"n": [1, 2]})


def files(location):
    return sorted(one for one in pathlib.Path(location.removeprefix("file://")).rglob("*") if one.is_file())


def commit_each(lake, topic, *bounds):
    for record in numbers(*bounds):
        lake.write(topic, [record])
        lake.catch_up(topic)


@pytest.fixture
def lake(new_lake):
    lake = new_lake().start()
    lake.catalog.create_namespace("shop")
    return lake


def test_a_load_returns_only_the_snapshots_of_references(lake):
    table = lake.catalog.create_table("shop.t", ROWS.schema)
    for _ in range(3):
        table.append(ROWS)
    ids = [one.snapshot_id for one in table.snapshots()]
    table.manage_snapshots().create_tag(ids[0], "first").commit()
    for mode, expected in [("refs", [ids[0], ids[2]]), ("all", ids)]:
        metadata = lake.request("GET", f"{NAMESPACES}/shop/tables/t?snapshots={mode}")[1]["metadata"]
        assert [one["snapshot-id"] for one in metadata["snapshots"]] == expected
    assert lake.request("GET", f"{NAMESPACES}/shop/tables/t?snapshots=some")[0] == 400


def test_a_registration_overwrites_only_on_request(lake):
    table, other = (lake.catalog.create_table(f"shop.{name}", ROWS.schema) for name in "tu")
    table.append(ROWS)
    older = table.metadata_location
    table.append(ROWS)

    def register(name, file, **more):
        return lake.request("POST", f"{NAMESPACES}/shop/register", {"name": name, "metadata-location": file} | more)[0]

    assert [register("t", older), register("t", older, overwrite=False)] == [409, 409]
    assert [register("t", older, overwrite="yes"), register("t", other.metadata_location, overwrite=True)] == [400, 400]
    assert register("t", older, overwrite=True) == 200
    assert lake.table("shop.t").scan().count() == 2
    lake.catalog.drop_table("shop.u")
    assert register("v", other.metadata_location, overwrite=True) == 200
    lake.catalog.drop_table("shop.v")
    assert register("t", other.metadata_location, overwrite=True) == 200
    assert lake.table("shop.t").metadata.table_uuid == other.metadata.table_uuid and files(table.location())


def test_a_purge_deletes_only_the_files_of_its_table(lake):
    lake.create("orders")
    commit_each(lake, "orders", 3)
    lake.configure("orders", mode="none")
    owner = lake.catalog.create_table("shop.owner", ROWS.schema, location=f"file://{lake.warehouse}/mine")
    owner.append(ROWS)
    shared = [task.file.file_path for task in owner.scan().plan_files()]
    owner.append(ROWS)
    note = lake.warehouse / "mine/data/notes.txt"
    note.write_text("not a file of the table")
    borrower = lake.catalog.create_table("shop.borrower", ROWS.schema, properties={"gc.enabled": "false"})
    borrower.add_files(shared)

    lake.catalog.purge_table("shop.owner")
    kept = sorted([note, pathlib.Path(shared[0].removeprefix("file://"))])
    assert files(owner.location()) == kept and len(borrower.scan().to_arrow()) == 2
    status, error = lake.request("DELETE", f"{NAMESPACES}/shop/tables/borrower?purgeRequested=true")
    assert status == 400 and "gc.enabled" in error and lake.catalog.table_exists("shop.borrower")
    assert lake.request("DELETE", f"{NAMESPACES}/shop/tables/borrower?purgeRequested=yes")[0] == 400
    borrower.transaction().set_properties({"gc.enabled": "true"}).commit_transaction()
    lake.catalog.purge_table("shop.borrower")
    assert not files(borrower.location()) and files(owner.location()) == kept
    assert lake.column("orders", "n") == [0, 1, 2]
    location = lake.table("orders").location()
    lake.catalog.purge_table("kafka.orders")
    assert not files(location) and not lake.catalog.table_exists("kafka.orders")


def test_a_purge_needs_to_read_the_other_tables(lake):
    table, broken = (lake.catalog.create_table(f"shop.{name}", ROWS.schema) for name in "tu")
    broken.append(ROWS)
    pathlib.Path(broken.current_snapshot().manifest_list.removeprefix("file://")).write_text("damaged")
    status, error = lake.request("DELETE", f"{NAMESPACES}/shop/tables/t?purgeRequested=true")
    assert status == 503 and "shop.u" in error and files(table.location()) and lake.catalog.table_exists("shop.t")


def test_names_must_differ_by_more_than_case(lake):
    lake.create("Orders")
    with pytest.raises(KafkaException, match="only by case"):
        lake.create("orders")
    lake.catalog.create_table("shop.Items", ROWS.schema)
    dropped = lake.catalog.create_table("shop.dropped", ROWS.schema).metadata_location
    lake.catalog.drop_table("shop.dropped")
    lake.catalog.create_table("shop.other", ROWS.schema)
    for change in [
        lambda: lake.catalog.create_table("shop.items", ROWS.schema),
        lambda: lake.catalog.register_table("shop.ITEMS", dropped),
        lambda: lake.catalog.rename_table("shop.other", "shop.items"),
        lambda: lake.catalog.create_namespace("Shop"),
        lambda: lake.catalog.create_namespace("SHOP.eu"),
    ]:
        with pytest.raises(Exception, match="only by case"):
            change()
    lake.create("items", name="shop.items")
    lake.write("items", numbers(1))
    lake.await_state("items", "stopped", "only by case")
    lake.catalog.rename_table("shop.Items", "shop.ITEMS")


@pytest.mark.parametrize("versions", [1, 100], ids=["file-is-deleted", "file-remains"])
def test_the_advice_after_a_restore_keeps_every_row(lake, versions):
    data, backup = lake.node.folder / "data", lake.folder / "backup"
    lake.create("t")
    commit_each(lake, "t", 1)
    lake.set_properties("t", {"write.metadata.previous-versions-max": str(versions)})
    lake.node.stop()
    shutil.copytree(data, backup)
    lake.start()
    commit_each(lake, "t", 1, 4)
    lake.node.stop()
    shutil.rmtree(data)
    backup.rename(data)
    lake.start()

    advice = lake.await_state("t", "failing", "curl ")["lastError"]
    command = advice[advice.index("curl "):]
    subprocess.run(command, shell=True, check=True, timeout=TIMEOUT, env=os.environ | {"GATEWAY": lake.url})
    assert lake.column("t", "n") == [0, 1, 2, 3]
    # The topic has lost three of the table's records, which the writer reports next.
    lake.await_state("t", "stopped")
    wait_for(lambda: "curl" not in lake.statuses()["t"]["lastError"], "another error", TIMEOUT, 0.3)
    assert lake.column("t", "n") == [0, 1, 2, 3]
