"""`restore-topic` names each permission whose lack would cost records or offsets."""
# ruff: noqa: F811

import pytest

import tiered
from martlet_server import wait_for
from share_queues import create_topic, martlet
from test_backup_verdicts import TIERED, commit, committed, delete, settings  # noqa: F401
from test_restore_gaps import send, transaction
from test_topic_restore import TOPIC, restore

pytestmark = pytest.mark.slow


@pytest.fixture
def node(new_server, settings):
    server = new_server(**settings | {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true"})
    server.start(120)
    create_topic(server, TOPIC, config=TIERED)
    tiered.write(server, TOPIC, range(50))
    return server


def allow(node, user, operation, *resource):
    """The first ACL of a resource denies everything else on it."""
    martlet(node, "acls", "--add", "--allow-principal", f"User:{user}", "--operation", operation, *resource)
    wait_for(lambda: f"User:{user}" in martlet(node, "acls", "--list", *resource).stdout, "ACL", 120, interval=0.1)


def test_a_live_topic_must_be_described(node):
    tiered.back_up(node)
    allow(node, "other", "Read", "--topic", TOPIC)
    assert f"topic {TOPIC} cannot be read without the DESCRIBE permission" in restore(node, "--as", "copy", code=1)


def test_a_producer_that_is_not_found_is_named(node):
    producer = transaction(node)
    send(producer, TOPIC, "debit")
    delete(node)
    assert "not fenced" not in restore(node, "--dry-run")
    allow(node, "other", "Write", "--transactional-id", "t")
    assert "not fenced" not in restore(node, "--dry-run", "--as", "copy")
    text = restore(node)
    assert "the producer is not fenced" in text and "DESCRIBE and WRITE permissions" in text


def test_offsets_need_their_permissions_before_any_change(node):
    commit(node, "billing", [40])
    delete(node)
    allow(node, "ANONYMOUS", "Describe", "--group", "billing")
    for options in [["--dry-run"], []]:
        assert "READ permission on group billing" in restore(node, *options, code=1)
    restore(node, "--dry-run", "--skip-offsets")
    allow(node, "*", "Read", "--group", "billing")
    allow(node, "ANONYMOUS", "Describe", "--topic", TOPIC)
    assert f"READ permission on topic {TOPIC}" in restore(node, "--dry-run", code=1)
    allow(node, "*", "Read", "--topic", TOPIC)
    restore(node)
    assert committed(node, "billing")[0][0] == 40
