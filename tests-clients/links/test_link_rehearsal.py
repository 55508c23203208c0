"""Dry runs and promotions name the ACLs, groups and schemas that an operator would not expect to differ."""
# ruff: noqa: F811

import pytest

from linking import Link, create_topic, write
from martlet_server import wait_for
from share_queues import martlet
from test_link_plan import acl, acls, commit, destination, dry_run, one, source  # noqa: F401

pytestmark = pytest.mark.slow


def test_a_promotion_waits_for_an_earlier_revocation(source, destination):
    acl(source, "add", "allow", "User:gone", "Write", "transactional-id", "t")
    link = Link(destination)
    link.create(source.bootstrap, settings={"sync.interval.ms": 3_600_000})
    assert acls(destination) == {"ALLOW gone WRITE t"}
    acl(source, "remove", "allow", "User:gone", "Write", "transactional-id", "t")
    wait_for(lambda: not acls(source), "revocation", 90, 0.2)
    text = link.run("promote", "--timeout-ms", 0, code=1)
    # On a slow machine, the round that follows the link's discovery has already copied the revocation.
    if acls(destination) or "Nothing was changed" in text:
        assert "taken away permissions" in text and "Nothing was changed" in text and "--accept acls" in text
    link.run("alter", "--config", "sync.interval.ms=200")
    assert "Verdict: clean" in link.run("promote")
    assert not acls(destination)


def test_acls_that_cross_the_links_border_are_named(source, destination):
    create_topic(destination, "other")
    acl(source, "add", "allow", "User:ingest", "Write", "topic", "oth*")
    acl(destination, "add", "deny", "User:app", "Write", "topic", "ord*")
    findings = dry_run(Link(destination), source, "--topics", "orders", acls="all")
    one(findings, "the link does not copy: ALLOW WRITE on TOPIC oth* for User:ingest")
    one(findings, "the source lacks: DENY WRITE on TOPIC ord* for User:app")


def test_a_list_in_place_of_a_pattern_is_named(source, destination):
    for group in ("shop", "billing"):
        commit(source, group, "orders", 4)
    link = Link(destination)
    findings = dry_run(link, source, groups="shop,billing", **{"topics.exclude": "a,b"})
    assert "separate names with |" in one(findings, "'shop,billing' in groups")["message"]
    one(findings, "'a,b' in topics.exclude")
    assert not [finding for finding in dry_run(link, source, groups="shop|bill.*") if "in groups" in finding["message"]]
    link.create(source.bootstrap, settings={"groups": "shop,billing"})
    assert "'shop,billing' in groups" in link.run("promote")


def test_the_default_selects_a_group_with_a_line_end(source, destination):
    commit(source, "billing\r", "orders", 4)
    link = Link(destination)
    link.create(source.bootstrap)
    link.run("promote")
    assert "billing" in martlet(destination, "consumer-groups", "--list").stdout


def test_each_promotion_needs_the_schemas(source, destination):
    for node in (source, destination):
        create_topic(node, "_schemas")
        assert not write(node, "_schemas", ["own"])
    link = Link(destination)
    link.create(source.bootstrap)
    link.finding("conflict", "unless no record here uses them")
    assert "--accept topic:_schemas" in link.run("promote", "--topics", "orders", code=1)
    assert "Verdict: incomplete" in link.run("promote", "--topics", "orders", "--accept", "topic:_schemas")


def test_a_rehearsal_fails_without_the_source(source, destination):
    link = Link(destination)
    link.create(source.bootstrap)
    link.run("promote", "--dry-run")
    source.kill()
    assert "cannot be promoted without its source" in link.run("promote", "--dry-run", code=1)
