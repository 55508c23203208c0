"""Nothing that a node or a tool prints, logs, measures or tells has a secret in it (as in CVE-2026-33558)."""

import base64
import subprocess
import urllib.request

import confluent_kafka
from certificates import Authority
from martlet_server import BINARY, free_port, wait_for

MODULES = "org.apache.kafka.common.security"
SECRETS = {name: f"{name}-s3cret" for name in (
    "plain", "scram", "store", "token-key", "wrong", "refused", "between-nodes")}


def spellings(secret):
    """As it is, and as base64 has it at each place of a longer text."""
    yield secret
    for before in range(3):
        text = base64.b64encode(b"\0" * before + secret.encode()).decode()
        yield text[4 if before else 0:len(text) // 4 * 4 - 4]


def test_no_secret_is_told(new_server, tmp_path):
    authority = Authority(tmp_path / "certificates")
    authority.sign("node")
    authority.run("pkcs12", "-export", "-in", "node.store.pem", "-passout", f"pass:{SECRETS['store']}",
                  "-out", "locked.p12")
    port, secured, http = free_port(), free_port(), free_port()
    audit = tmp_path / "audit.log"
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL://localhost:{secured}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_SSL,CONTROLLER:PLAINTEXT",
        "ssl.keystore.location": authority.path("locked.p12"), "ssl.keystore.password": SECRETS["store"],
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "plain.sasl.jaas.config": f'{MODULES}.plain.PlainLoginModule required username="node" '
            f'password="{SECRETS["between-nodes"]}" user_alice="{SECRETS["plain"]}";',
        "delegation.token.secret.key": SECRETS["token-key"], "martlet.audit.log": audit,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:alice", "martlet.admin.listener": f"127.0.0.1:{http}"})
    node.port = port
    node.start()
    told = []

    def tool(*arguments, succeeds=True):
        done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, check=False)
        assert (done.returncode == 0) == succeeds, done.stderr
        told.append(done.stdout + done.stderr)
        return done.stdout

    def configs(*arguments, **options):
        return tool("configs", "--bootstrap-server", node.bootstrap, *arguments, **options)

    bob = ["--entity-type", "users", "--entity-name", "bob"]
    configs("--alter", *bob, "--add-config", f"SCRAM-SHA-256=[password={SECRETS['scram']}]")
    configs("--alter", *bob, "--add-config", f"SCRAM-SHA-256=[iterations=1,password={SECRETS['refused']}]",
            succeeds=False)
    configs("--describe", *bob)
    configs("--describe", "--all", "--entity-type", "brokers", "--entity-name", "1")

    def login(mechanism, user, secret):
        """Whether it lets in; errors are told, too."""
        errors = []
        client = confluent_kafka.Producer({
            "bootstrap.servers": f"localhost:{secured}", "security.protocol": "SASL_SSL", "log_level": 0,
            "ssl.ca.location": authority.path("ca.pem"), "sasl.mechanism": mechanism, "sasl.username": user,
            "sasl.password": secret, "error_cb": errors.append, "client.id": "a-client"})
        client.produce("birds", b"swift")
        wait_for(lambda: client.flush(0.1) == 0 or errors, "an outcome")
        told.extend(error.str() for error in errors)
        return not errors

    assert login("PLAIN", "alice", SECRETS["plain"])
    assert not login("PLAIN", "alice", SECRETS["wrong"])
    assert not login("SCRAM-SHA-256", "bob", SECRETS["wrong"])

    config = tmp_path / "alice.properties"
    config.write_text(
        "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nsasl.mechanism=PLAIN\n"
        f"ssl.truststore.location={authority.path('ca.pem')}\nsasl.jaas.config={MODULES}.plain.PlainLoginModule "
        f'required username="alice" password="{SECRETS["plain"]}";\n')
    own = ["--bootstrap-server", f"localhost:{secured}", "--command-config", config]
    # Whoever makes a token has to see it; nobody else does.
    token = subprocess.run(
        [BINARY, "delegation-tokens", "--create", "--max-life-time-period", "-1", *own], capture_output=True,
        text=True, timeout=60, check=True).stdout.splitlines()[-1].split()[1]
    tool("acls", "--list", *own)
    told.append(urllib.request.urlopen(f"http://127.0.0.1:{http}/metrics").read().decode())
    node.stop()
    told += [node.output.read_text(), audit.read_text()]
    assert "a-client" in audit.read_text() and "unknown user or wrong password" in node.output.read_text()
    text = "\n".join(told)
    for name, secret in (SECRETS | {"token": token}).items():
        for spelling in spellings(secret):
            assert spelling not in text, f"the {name} secret is told"
