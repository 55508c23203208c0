"""Delegation tokens (KIP-48): a user makes one, a program logs in with it, and its end ends that."""

import re
import subprocess

import readers
from martlet_server import BINARY, free_port

SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule"


def test_a_program_logs_in_for_a_user(new_server, java):
    port, secured = free_port(), free_port()
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{secured}",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512", "delegation.token.secret.key": "between nodes",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS"})
    node.port = port
    node.start()
    bootstrap = f"127.0.0.1:{secured}"
    config = node.folder / "alice.properties"
    config.write_text(
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config={SCRAM} required "
        'username="alice" password="wonderland";\n')

    def tool(name, *arguments, bootstrap=bootstrap, config=config):
        login = ["--command-config", config] if bootstrap != node.bootstrap else []
        return subprocess.run([BINARY, name, "--bootstrap-server", bootstrap, *login, *arguments],
                              capture_output=True, text=True, timeout=60, check=False)

    for arguments in (["configs", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config",
                       "SCRAM-SHA-256=[password=wonderland]"],
                      ["topics", "--create", "--topic", "birds"],
                      ["acls", "--add", "--allow-principal", "User:alice", "--consumer", "--topic", "birds",
                       "--group", "*"]):
        done = tool(*arguments, bootstrap=node.bootstrap)
        assert done.returncode == 0, done.stderr

    made = tool("delegation-tokens", "--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob")
    assert made.returncode == 0, made.stderr
    row = made.stdout.splitlines()[-1].split()
    token, code = row[0], row[1]
    assert "User:alice" in row and "User:bob" in made.stdout

    def read():
        return readers.with_java(
            java, bootstrap, "birds", 1, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512",
            f'sasl.jaas.config={SCRAM} required username="{token}" password="{code}" tokenauth="true";')

    assert read() == []
    by_token = node.folder / "token.properties"
    by_token.write_text(
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config={SCRAM} required "
        f'username="{token}" password="{code}" tokenauth=true;\n')
    assert tool("topics", "--list", config=by_token).stdout == "birds\n"
    assert "NOT_ALLOWED" in tool("delegation-tokens", "--describe", config=by_token).stderr
    # As in Kafka, the filter also matches renewers.
    assert token in tool("delegation-tokens", "--describe", "--owner-principal", "User:bob").stdout
    assert token not in tool("delegation-tokens", "--describe", "--owner-principal", "User:carol").stdout
    renewed = tool("delegation-tokens", "--renew", "--renew-time-period", "-1", "--hmac", code)
    assert re.search(r"Completed renew operation\. New expiry date : \d{4}-", renewed.stdout), renewed.stderr
    assert token in tool("delegation-tokens", "--describe").stdout
    assert tool("delegation-tokens", "--expire", "--expiry-time-period", "-1", "--hmac", code).returncode == 0
    assert token not in tool("delegation-tokens", "--describe").stdout
    assert "SASL_AUTHENTICATION_FAILED" in tool("topics", "--list", config=by_token).stderr
    try:
        read()
    except AssertionError as refusal:
        assert "SaslAuthenticationException" in str(refusal)
    else:
        raise AssertionError("the token lets in after its end")
    assert code not in node.output.read_text()
