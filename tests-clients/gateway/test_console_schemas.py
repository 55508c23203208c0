"""The console's schema pages in Chromium."""

import json

from playwright.sync_api import expect

from console_fixtures import (  # noqa: F401
    check_looks,
    forgive_rejections,
    new_user,
    shared_browser,
    shared_node,
)


def order(*fields):
    return {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}, *fields]}


NOTE = {"name": "note", "type": ["null", "string"], "default": None}


def test_schemas_are_registered_after_a_compatibility_check(user, node, tmp_path):
    page = user.open("schemas?search=", "Schemas")
    user.button("Register a schema")
    user.fill("Subject", "orders/eu-value")
    check = page.get_by_role("status", name="Compatibility")
    expect(check).to_have_text("The schema is valid and compatible.")
    user.fill("Schema", "{")
    expect(check).to_contain_text("Invalid schema")
    user.fill("Schema", json.dumps(order()))
    user.confirm("Register")
    expect(page.get_by_role("heading", level=1)).to_have_text("orders/eu-value")

    user.button("New version")
    user.fill("Schema", json.dumps(order({"name": "total", "type": "int"}), indent=2))
    expect(check).to_contain_text("The registry would reject this schema")
    expect(check).to_contain_text("total")
    check_looks(user, "register-schema")
    page.get_by_role("dialog").get_by_role("button", name="Register").click()
    expect(page.get_by_role("alert")).to_contain_text("incompatible")
    forgive_rejections(user)
    user.fill("Schema", json.dumps(order(NOTE), indent=2))
    expect(check).to_have_text("The schema is valid and compatible.")
    user.run_shown_command(tmp_path)
    assert node.call("GET", "/subjects/orders%2Feu-value/versions") == [1, 2]


def test_versions_are_listed_compared_and_deleted(user, node, tmp_path):
    node.register("shipments-value", order())
    node.register("shipments-value", order(NOTE))
    node.register("shipments-value", order({"name": "carrier", "type": "string", "default": "post"}))
    page = user.open("schemas", "Schemas")
    expect(page.get_by_role("row", name="shipments-value")).to_contain_text("AvroBACKWARD33")
    check_looks(user, "schemas")
    page.get_by_role("link", name="shipments-value").click()
    definition = page.get_by_role("group", name="Definition")
    expect(definition).to_contain_text('"carrier"')
    check_looks(user, "subject")
    page.get_by_role("link", name="Compare versions").click()
    changes = page.get_by_role("group", name="Changes")
    expect(changes.locator("del").first).to_contain_text('"name": "note",')
    expect(changes.locator("ins").first).to_contain_text('"name": "carrier",')
    check_looks(user, "schema-changes", audited="dark")
    user.choose("From", "Version 1")
    expect(page.get_by_text("5 lines added, 0 removed")).to_be_visible()

    page.get_by_role("link", name="Definition").click()
    user.choose("Version", "Version 2")
    expect(definition).to_contain_text('"note"')
    user.button("Delete this version")
    user.confirm("Delete")
    expect(page.get_by_text("2 versions")).to_be_visible()
    assert node.call("GET", "/subjects/shipments-value/versions") == [1, 3]
    user.button("Delete subject")
    user.run_shown_command(tmp_path)
    assert "shipments-value" not in node.call("GET", "/subjects")


def test_references_lead_both_ways(user, node):
    node.register("money", 'syntax = "proto3"; message Money { int64 cents = 1; }', schemaType="PROTOBUF")
    page = user.open("schemas", "Schemas")
    user.button("Register a schema")
    user.fill("Subject", "invoices-value")
    user.choose("Type", "Protobuf")
    user.fill("Schema", 'syntax = "proto3"; import "money.proto"; message Invoice { Money sum = 1; }')
    user.fill("References", "money.proto=money:1")
    user.confirm("Register")
    page.get_by_role("link", name="References").click()
    expect(page.get_by_role("table", name="References")).to_contain_text("money as money.proto")
    check_looks(user, "schema-references")
    page.get_by_role("link", name="money").click()
    expect(page.get_by_role("group", name="Definition")).to_contain_text("int64 cents = 1;")
    page.get_by_role("link", name="References").click()
    expect(page.get_by_role("table", name="Referenced by")).to_contain_text("invoices-value")


def test_compatibility_levels_are_changed_and_modes_apply(user, node, tmp_path):
    node.register("levels", order())
    page = user.open("schemas/levels", "levels")
    user.button("Change compatibility")
    user.choose("Level", "FULL")
    user.confirm("Save")
    expect(page.get_by_text("compatibility FULL", exact=True)).to_be_visible()
    user.button("Change compatibility")
    user.choose("Level", "Use the global level")
    user.run_shown_command(tmp_path)
    user.open("schemas", "Schemas")
    user.button("Global compatibility: BACKWARD")
    user.choose("Level", "FORWARD")
    user.confirm("Save")
    node.call("PUT", "/mode/levels", {"mode": "READONLY"})
    user.open("schemas/levels", "levels")
    expect(page.get_by_text("compatibility FORWARD (global)")).to_be_visible()
    expect(page.get_by_text("READONLY")).to_be_visible()
    user.button("Delete subject")
    page.get_by_role("dialog").get_by_role("button", name="Delete").click()
    expect(page.get_by_role("alert")).to_be_visible()
    assert "levels" in node.call("GET", "/subjects")
    forgive_rejections(user)
    node.call("PUT", "/config", {"compatibility": "BACKWARD"})
