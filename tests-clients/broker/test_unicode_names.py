"""Names that are canonically equivalent in Unicode, but differ in their bytes, are different names."""

import json
import tarfile

from unicode_names import (
    ARCHIVE,
    COMPOSED,
    DECOMPOSED,
    SETTINGS,
    alter,
    commit,
    committed,
    find_coordinators,
    init_producer,
    tool,
)

BOTH = [DECOMPOSED, COMPOSED]


def users(node):
    """Returns the users that have SCRAM credentials, and those that have quotas."""
    found = json.loads(tool(node, "configs", "--describe", "--entity-type", "users", "--json"))
    return [entry["user"] for entry in found["scram"]], [entry["entity"]["user"] for entry in found["quotas"]]


def groups(node):
    return tool(node, "consumer-groups", "--list").split()


def transactional_ids(node):
    return [line.split()[0] for line in tool(node, "transactions", "list").splitlines()[1:]]


def test_equivalent_names_stay_separate(new_server):
    node = new_server(**SETTINGS)
    node.start()
    tool(node, "topics", "--create", "--topic", "t")
    find_coordinators(node)
    for offset, name in enumerate(BOTH):
        alter(node, "users", name, "--add-config", "SCRAM-SHA-512=[password=example]")
        alter(node, "users", name, "--add-config", "producer_byte_rate=1000")
        commit(node, name, offset)
    assert len({init_producer(node, name)[0] for name in BOTH}) == 2
    node.kill()
    node.start()
    assert [committed(node, name) for name in BOTH] == [0, 1]
    assert users(node) == (BOTH, BOTH)
    assert groups(node) == transactional_ids(node) == BOTH
    described = tool(node, "consumer-groups", "--describe", "--all-groups")
    assert [line.split()[:4] for line in described.splitlines() if line.startswith("Jos")] == [
        [DECOMPOSED, "t", "0", "0"], [COMPOSED, "t", "0", "1"]]
    alter(node, "users", COMPOSED, "--delete-config", "SCRAM-SHA-512")
    assert users(node) == ([DECOMPOSED], BOTH)
    tool(node, "consumer-groups", "--delete", "--group", COMPOSED, "--group", DECOMPOSED)
    assert groups(node) == []


def test_acls_of_equivalent_names_stay_separate(new_server):
    node = new_server(
        authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        # The Greek question mark is equivalent to a semicolon, but does not separate users.
        super_users="User:a\u037eb;User:ANONYMOUS")
    node.start()

    def listed(*filters):
        found = json.loads(tool(node, "acls", "--list", "--json", *filters))
        return [(acl["resourceName"], acl["principal"].removeprefix("User:")) for acl in found]

    tool(node, "acls", "--add", "--operation", "Read", *(
        flag for name in BOTH for flag in (f"--group={name}", f"--allow-principal=User:{name}")))
    assert listed() == [(group, user) for group in BOTH for user in BOTH]
    tool(node, "acls", "--remove", "--force", "--group", COMPOSED)
    assert listed("--principal", f"User:{COMPOSED}") == [(DECOMPOSED, COMPOSED)]


def test_opens_a_directory_with_merged_names(new_server):
    node = new_server(**SETTINGS)
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(node.folder)
    for _ in range(2):
        node.start()
        # Each spelling has the offset that was committed under it.
        assert [committed(node, name) for name in (COMPOSED, DECOMPOSED, f"deleted-{COMPOSED}")] == [5, 7, 9]
        assert users(node) == (["kept"], ["kept"])
        assert "session.timeout" not in tool(node, "configs", "--describe", "--group", COMPOSED)
        assert "session.timeout" in tool(node, "configs", "--describe", "--group", "kept")
        assert transactional_ids(node) == [COMPOSED]
        node.stop()
