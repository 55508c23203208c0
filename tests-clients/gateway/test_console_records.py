"""The console's records in Chromium: decoding, filters, export, and producing."""

import base64
import csv
import datetime
import decimal
import io
import json
import re
import uuid

import fastavro
import pytest
from playwright.sync_api import expect

import readers
from console_fixtures import (  # noqa: F401
    check_looks,
    forgive_rejections,
    new_user,
    shared_browser,
    shared_node,
)

MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 2}
ITEM = {"type": "record", "name": "Item", "fields": [
    {"name": "sku", "type": "string"}, {"name": "price", "type": MONEY}]}
PAYMENT = {"type": "record", "name": "Payment", "fields": [
    {"name": "id", "type": {"type": "string", "logicalType": "uuid"}},
    {"name": "amount", "type": MONEY},
    {"name": "coupon", "type": ["null", "string"]},
    {"name": "due", "type": {"type": "int", "logicalType": "date"}},
    {"name": "paid", "type": ["null", {"type": "long", "logicalType": "timestamp-micros"}]},
    {"name": "items", "type": {"type": "array", "items": ITEM}}]}


def payment(amount, coupon, *skus):
    return {
        "id": uuid.UUID(int=7), "amount": decimal.Decimal(amount), "coupon": coupon,
        "due": datetime.date(2025, 3, 31),
        "paid": datetime.datetime(2025, 3, 1, 14, 30, 0, 123456, datetime.UTC),
        "items": [{"sku": sku, "price": decimal.Decimal("-0.05")} for sku in skus]}


def avro(schema_id, value):
    """Returns the bytes that fastavro writes, in the registry's wire format."""
    data = io.BytesIO()
    fastavro.schemaless_writer(data, PAYMENT, value)
    return b"\0" + schema_id.to_bytes(4, "big") + data.getvalue()


@pytest.fixture(scope="module")
def payments(node):
    schema_id = node.register("payments-value", PAYMENT)
    values = [
        payment("253.97", "WINTER", "A7", "B2"), payment("99.50", None, "B2", "A7"),
        payment("1000.00", "SPRING")]
    node.produce(node.create("payments"), *[
        {"key": (41 + number).to_bytes(8, "big"), "value": avro(schema_id, value)}
        for number, value in enumerate(values)])
    return schema_id


def rows(user):
    return user.page.get_by_role("table", name="Records").locator("tbody tr:not(.details)")


def search(user, text):
    user.fill("Filter", text)
    with user.page.expect_response(re.compile("/search$")):
        user.page.keyboard.press("Enter")


def stored(node, topic):
    return readers.with_confluent(node.bootstrap, topic, 1)


def test_logical_types_are_shown_in_a_collapsible_tree(user, payments):
    page = user.open("topics/payments", "payments")
    user.button("Partition 0, offset 0")
    value = page.get_by_label("Value", exact=True)
    for text in ('"amount": 253.97', '"coupon": "WINTER"', '"due": "2025-03-31"', '"price": -0.05',
                 '"paid": "2025-03-01T14:30:00.123456Z"', f'"id": "{uuid.UUID(int=7)}"'):
        expect(value).to_contain_text(text)
    colours = {
        value.get_by_text(text, exact=True).evaluate("node => getComputedStyle(node).color")
        for text in ('"amount"', "253.97", '"WINTER"')}
    assert len(colours) == 3
    check_looks(user, "record-tree", audited="dark")
    value.locator("summary", has_text="items").last.focus()
    page.keyboard.press("Enter")
    expect(value.get_by_text('"A7"')).to_be_hidden()
    expect(value.get_by_text("2 items")).to_be_visible()
    page.get_by_role("link", name=f"schema {payments}").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("payments-value")


def test_filters_compare_and_index_and_report_errors(user, payments):
    page = user.open("topics/payments", "payments")
    expect(rows(user)).to_have_count(3)
    for text, offsets in {
        ".coupon=WINTER": ["0"], ".amount > 99.5": ["2", "0"], ".amount<=99.5 .coupon=null": ["1"],
        ".items[0].sku=A7": ["0"], ".items[-1].sku=A7": ["1"], ".items.sku=A7": ["1", "0"],
        ".due>=2025-03-31 key>42": ["2"],
    }.items():
        search(user, text)
        expect(rows(user).locator("th")).to_have_text(offsets)
    for text, message in {".amount>": "nothing after '>'", "amount>5": "starts with a dot"}.items():
        search(user, text)
        expect(page.get_by_role("alert")).to_contain_text(message)
    user.fill("Filter", ".items[x]=1")
    user.button("Follow live")
    expect(page.get_by_role("alert")).to_contain_text("invalid array index")
    forgive_rejections(user)


def test_longs_uuids_and_committed_offsets_are_decoded(user, node):
    key = uuid.UUID("123e4567-e89b-42d3-a456-426614174000")
    node.produce(node.create("counts"), {"key": key.bytes, "value": (2**62 + 1).to_bytes(8, "big")})
    user.open("topics/counts", "counts")
    expect(rows(user)).to_contain_text(str(key))
    user.choose("Decode values", "As long")
    expect(rows(user)).to_contain_text(str(2**62 + 1))
    search(user, f"key={key} value>{2**62}")
    expect(rows(user)).to_have_count(1)
    node.commit("counters", "counts", 1)
    user.open("topics/__consumer_offsets?filter=key.group%3Dcounters+.offset%3D1")
    expect(rows(user)).to_contain_text('{"group":"counters","topic":"counts","partition":0}')


def test_control_and_direction_characters_are_visible(user, node):
    node.produce(
        node.create("odd"),
        {"key": "a\u202etxt.exe", "value": "red \x1b[31m text\r", "headers": [("h\u2066", "\u200b")]},
        {"value": json.dumps({"n\u202e": "x\u0085 👩‍👧"}, ensure_ascii=False)})
    node.commit("g\u202e", "odd", 0)
    page = user.open("topics/odd", "odd")
    user.button("Partition 0, offset 0")
    user.button("Partition 0, offset 1")
    expect(page.get_by_label("Value", exact=True)).to_have_count(2)
    text = page.locator("main").inner_text()
    assert not set(text) & set("\u202e\x1b\r\u2066\u200b\u0085") and "👩‍👧" in text
    for code in ("202E", "001B", "000D", "2066", "200B", "0085"):
        assert f"U+{code}" in text
    user.shoot("light-control-characters")
    page.get_by_role("link", name="Consumers").click()
    expect(page.get_by_role("table", name="consumers")).to_contain_text("gU+202E")


def export(user, kind):
    user.button("Export")
    user.choose("Format", kind)
    with user.page.expect_download() as download:
        user.confirm("Export")
    return download.value.path().read_bytes().decode("utf-8-sig")


def test_exports_are_whole_and_have_no_formulas(user, node):
    texts = ["=1+1", "+1+1", "-1+1", "@SUM(A1)", " \t=1", "\r=1", 'a;"=1', "＝1", "-5", 'a,"b"\nc', "x" * 9000]
    node.produce(
        node.create("cells"), *[{"key": text, "value": text} for text in texts],
        {"value": '{\n"n": 9000000000000000007}', "headers": [("=h", None)]}, {"value": b"\xff\x00"},
        *[{"value": "filler"}] * 600)
    user.open("topics/cells?from=oldest", "cells")
    lines = [json.loads(line) for line in export(user, "JSON Lines").split("\n")[:-1]]
    assert [line["offset"] for line in lines] == list(range(len(texts) + 602))
    assert [line["value"] for line in lines[:len(texts) + 2]] == [*texts, {"n": 9000000000000000007}, "/wA="]
    assert lines[len(texts)]["headers"] == [{"key": "=h", "value": None, "valueEncoding": None}]
    assert lines[len(texts) + 1]["valueEncoding"] == "base64"

    text = export(user, "CSV")
    table = list(csv.DictReader(io.StringIO(text, newline="")))
    assert [row["value"] for row in table[:4]] == [f"'{text}" for text in texts[:4]]
    assert [row["key"] for row in table[8:11]] == texts[8:]
    for delimiter in ",;\t":
        for row in csv.reader(io.StringIO(text, newline=""), delimiter=delimiter):
            assert not [cell for cell in row if re.match(r"\s*[-=+@＝]", cell) and cell != "-5"], row
    search(user, "SUM")
    assert export(user, "JSON Lines").count("\n") == 1


def test_producing_starts_from_an_example_of_the_schema(user, node, tmp_path):
    schema_id = node.register("typed-value", PAYMENT)
    page = user.open(f"topics/{node.create('typed')}", "typed")
    wanted = payment("253.97", "WINTER", "A7")
    for way in ("button", "command"):
        user.button("Produce a record")
        valid = page.get_by_text(f"Valid for AVRO schema {schema_id}.")
        expect(valid).to_be_visible()
        example = json.loads(page.get_by_role("textbox", name="Value", exact=True).input_value())
        assert list(example) == list(wanted)
        if way == "button":
            check_looks(user, "produce-with-schema")
        user.fill("Value", json.dumps(example | {"amount": 1.234}))
        expect(page.get_by_text("field amount: 1.234 has more than the 2 decimal places")).to_be_visible()
        user.choose("Key format", "Long")
        user.fill("Key", -2)
        user.fill("Value", json.dumps(wanted | {"paid": wanted["paid"].isoformat()}, default=str))
        expect(valid).to_be_visible()
        expect(page.get_by_label("Command", exact=True)).to_contain_text("curl")
        user.confirm("Produce") if way == "button" else user.run_shown_command(tmp_path)
    records = [(record.key, record.value) for record in stored(node, "typed")]
    assert records == [((-2).to_bytes(8, "big", signed=True), avro(schema_id, wanted))] * 2
    user.button("Produce a record")
    user.choose("Value format", "Text")
    expect(page.get_by_text("Consumers that use the schema of typed-value may fail")).to_be_visible()


def test_producing_with_protobuf_and_json_schema(user, node):
    proto = 'syntax = "proto3"; message A { int32 a = 1; } message B { string b = 1; }'
    value_id = node.register("mixed-value", proto, schemaType="PROTOBUF")
    key_id = node.register("mixed-key", {"type": "integer", "minimum": 3}, schemaType="JSON")
    page = user.open(f"topics/{node.create('mixed')}", "mixed")
    user.button("Produce a record")
    user.choose("Value message", "B")
    expect(page.get_by_role("textbox", name="Value", exact=True)).to_have_value('{\n  "b": "b"\n}')
    user.confirm("Produce")
    user.button("Partition 0, offset 0")
    user.button("Produce again")
    page.get_by_role("textbox", name="Value", exact=True).fill('{"b": "c"}')
    user.confirm("Produce")
    prefix = b"\0" + value_id.to_bytes(4, "big") + b"\x02\x02\x0a\x01"
    key = b"\0" + key_id.to_bytes(4, "big") + b"3"
    assert [(one.key, one.value) for one in stored(node, "mixed")] == [(key, prefix + b"b"), (key, prefix + b"c")]


def test_produce_again_sends_identical_bytes(user, node, payments, tmp_path):
    headers = [
        ("trace:id", b"7"), (" pad ", b" pad "), ("", b""), ("none", None), ("line\nfeed", b"a\nb\r"),
        ("p", b"base64:aGk="), ('"q"', b'"q"'), ("raw", b"\xff\x00"), ("raw", b"\xe2\x80\xae")]
    # Avro allows an array in several blocks, which encoding its value again would merge.
    blocks = avro(payments, payment("1.00", None))[:-1] + b"\x02\x02a\x02\x01" * 2 + b"\x00"
    records = [
        {"key": b"", "value": b"base64:aGk=", "headers": headers},
        {"key": b"two\nlines", "value": b"\xef\xbb\xbfcr\r\nlf "},
        {"key": None, "value": b""}, {"key": b"NULL", "value": None},
        {"key": b"\0" * 8, "value": blocks}, {"key": b"\xff", "value": bytes(range(256)) * 1000}]
    node.produce(node.create("again"), *records)
    page = user.page
    for offset in range(len(records)):
        user.open(f"topics/again/records/0/{offset}", "again")
        user.button("Produce again")
        user.confirm("Produce")
    user.open("topics/again/records/0/0", "again")
    user.button("Produce again")
    expect(page.get_by_label("Command", exact=True)).to_contain_text(base64.b64encode(b"base64:aGk=").decode())
    user.run_shown_command(tmp_path)
    found = [(one.key, one.value, one.headers) for one in stored(node, "again")]
    assert found[len(records):] == [*found[:len(records)], found[0]]
    assert found[0] == (b"", b"base64:aGk=", tuple(headers))
