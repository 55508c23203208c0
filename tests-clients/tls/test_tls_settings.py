"""TLS settings that must hold exactly: cipher suites, and stores that dynamic configs replace."""

import contextlib
import pathlib
import socket
import ssl
import struct
import subprocess

import pytest
import wire
from certificates import Authority
from martlet_server import BINARY, free_port, wait_for

TRUSTSTORE = "listener.name.ssl.ssl.truststore.location"
KEYSTORE = "listener.name.ssl.ssl.keystore.location"


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("old"))
    authority.sign("node")
    return authority


@pytest.fixture(scope="module")
def new(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("new"))
    authority.sign("node")
    return authority


@pytest.fixture
def both(tmp_path, old, new):
    """A trust store with both authorities."""
    path = tmp_path / "both.pem"
    path.write_text("".join((one.folder / "ca.pem").read_text() for one in (old, new)))
    return str(path)


def start(new_server, authority, **settings):
    """Starts a node with a PLAINTEXT and an SSL listener; returns it and the SSL port."""
    port, encrypted = free_port(), free_port()
    node = new_server(port=port, **{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{encrypted}",
        "ssl.keystore.location": authority.path("node.store.pem")} | settings)
    node.start()
    return node, encrypted


def configs(address, broker, *arguments, flag="--bootstrap-server"):
    return subprocess.run(
        [BINARY, "configs", flag, address, "--entity-type", "brokers",
         "--entity-name", str(broker), *arguments], check=False, capture_output=True, text=True, timeout=120)


def alter(node, change, broker=1):
    result = configs(node.bootstrap, broker, "--alter", "--add-config", change)
    assert result.returncode == 0, result.stderr


def connect(port, authority):
    """Returns the node's certificate if it serves a client of the authority, else None."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.load_cert_chain(authority.path("node.store.pem"))
    with socket.create_connection(("127.0.0.1", port), timeout=30) as plain:
        try:
            with context.wrap_socket(plain) as connection:
                connection.sendall(wire.request(18, 0, 1, b""))
                return connection.getpeercert(True) if connection.recv(4) else None
        except (ssl.SSLError, ConnectionError):
            return None


def certificate(authority):
    return ssl.PEM_cert_to_DER_cert(pathlib.Path(authority.path("node.pem")).read_text())


def negotiated(port, offer):
    """Returns the suite that OpenSSL negotiates with these options, or (NONE)."""
    result = subprocess.run(
        ["openssl", "s_client", "-connect", f"127.0.0.1:{port}", *offer.split()],
        stdin=subprocess.DEVNULL, check=False, capture_output=True, text=True, timeout=60)
    return result.stdout.split("Cipher is ")[1].split()[0]


def test_only_listed_suites_are_negotiated(new_server, old, tmp_path):
    suite = "TLS_AES_256_GCM_SHA384"
    _, port = start(new_server, old, **{"ssl.cipher.suites": suite})
    assert negotiated(port, "-tls1_2") == "(NONE)"
    assert negotiated(port, "-tls1_3 -ciphersuites TLS_AES_128_GCM_SHA256") == "(NONE)"
    assert negotiated(port, f"-ciphersuites TLS_AES_128_GCM_SHA256:{suite}") == suite

    def client_connects(line):
        properties = tmp_path / "client.properties"
        properties.write_text(f"security.protocol=SSL\nssl.truststore.location={old.path('ca.pem')}\n{line}\n")
        return subprocess.run(
            [BINARY, "topics", "--list", "--bootstrap-server", f"127.0.0.1:{port}",
             "--command-config", properties], check=False, capture_output=True, timeout=120).returncode == 0

    assert client_connects(f"ssl.cipher.suites={suite}")
    assert not client_connects("ssl.cipher.suites=TLS_AES_128_GCM_SHA256")
    assert not client_connects("ssl.enabled.protocols=TLSv1.2")
    assert not client_connects("ssl.protocol=TLSv1.2")


def test_rotated_stores_override_the_file_after_a_restart(new_server, old, new, both):
    node, port = start(new_server, old, **{"ssl.client.auth": "required", "ssl.truststore.location": both})
    assert connect(port, old) == certificate(old)
    password = "listener.name.ssl.ssl.keystore.password"
    alter(node, f"{TRUSTSTORE}={new.path('ca.pem')},{KEYSTORE}={new.path('node.p12')},{password}=sesame")
    wait_for(lambda: connect(port, new) == certificate(new), "new certificate")
    assert connect(port, old) is None
    node.stop()
    node.start()
    assert connect(port, old) is None
    assert connect(port, new) == certificate(new)
    described = configs(node.bootstrap, 1, "--describe").stdout
    assert f"{TRUSTSTORE}={new.path('ca.pem')}" in described
    assert f"{password}=null" in described and "sesame" not in described + node.output.read_text()
    assert "does not apply these dynamic" not in node.output.read_text()
    assert configs(node.bootstrap, 1, "--alter", "--delete-config", TRUSTSTORE).returncode == 0
    wait_for(lambda: connect(port, old), "the file's trust store")


def test_invalid_rotations_are_rejected(new_server, old, tmp_path):
    node, port = start(new_server, old)
    other = Authority(tmp_path / "other")
    other.sign("stranger")
    other.sign("node", hosts="DNS:localhost")
    for change, reason in [
        (f"{KEYSTORE}={tmp_path}/missing.pem", "missing.pem cannot be read"),
        (f"{KEYSTORE}={old.path('node.p12')}", "it is encrypted, so set its password"),
        (f"{KEYSTORE}={other.path('stranger.store.pem')}", "DistinguishedName does not match"),
        (f"{KEYSTORE}={other.path('node.store.pem')}", "SubjectAltNames do not match"),
        (f"{TRUSTSTORE}={old.path('ca.pem')}", "cannot add a trust store"),
    ]:
        result = configs(node.bootstrap, 1, "--alter", "--add-config", change)
        assert result.returncode != 0 and reason in result.stdout + result.stderr
    assert connect(port, old) == certificate(old)
    assert "listener.name" not in configs(node.bootstrap, 1, "--describe").stdout


def test_an_unusable_stored_value_stops_the_start(new_server, old, both):
    node, port = start(new_server, old, **{"ssl.truststore.location": old.path("ca.pem")})
    alter(node, f"{TRUSTSTORE}={both}")
    node.stop()
    pathlib.Path(both).unlink()
    node.spawn()
    assert node.process.wait(60) == 1
    assert TRUSTSTORE in node.tail() and "martlet.dynamic.configs.ignored" in node.tail()
    node.overrides["martlet.dynamic.configs.ignored"] = TRUSTSTORE
    node.start()
    assert configs(node.bootstrap, 1, "--alter", "--delete-config", TRUSTSTORE).returncode == 0
    node.stop()
    del node.overrides["martlet.dynamic.configs.ignored"]
    node.start()
    assert connect(port, old) == certificate(old)


def test_a_broker_uses_stored_stores_between_nodes(new_cluster, old, new, both):
    """The controller trusts only the new authority in the end, and the broker's file has the old."""
    cluster = new_cluster(roles=["controller", "broker"])
    controller, broker = cluster.nodes
    port = free_port()
    listeners = f"{broker.overrides['listeners']},SSL://127.0.0.1:{port}"
    settings = {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL",
        "ssl.client.auth": "required", "ssl.cipher.suites": "TLS_CHACHA20_POLY1305_SHA256",
        "ssl.keystore.location": old.path("node.store.pem"), "ssl.truststore.location": both}
    controller.write_config(settings)
    broker.write_config(settings | {
        "listeners": listeners, "advertised.listeners": listeners, "inter.broker.listener.name": "SSL"})
    cluster.start()
    # Other brokers would still present certificates of the old authority.
    result = configs(broker.bootstrap, 2, "--alter", "--add-config", f"{TRUSTSTORE}={new.path('ca.pem')}")
    assert "could not connect" in result.stdout + result.stderr
    store = new.path("node.store.pem")
    alter(broker, f"{KEYSTORE}={store},listener.name.controller.ssl.keystore.location={store}", broker=2)
    wait_for(lambda: connect(port, new) == certificate(new), "new certificate")
    alter(broker, f"{TRUSTSTORE}={new.path('ca.pem')}", broker=2)
    wait_for(lambda: connect(port, old) is None, "removal of the old authority")
    broker.stop()
    controller.stop()
    controller.write_config(settings | {"ssl.truststore.location": new.path("ca.pem")})
    controller.spawn()
    broker.start(seconds=60)
    assert connect(port, old) is None
    assert connect(port, new) == certificate(new)


def test_a_running_broker_stops_when_it_cannot_apply_a_value(new_cluster, old, tmp_path):
    """A controller cannot read a broker's files, so it stores the value without validation."""
    cluster = new_cluster(roles=["controller", "broker"])
    broker = cluster.node(2)
    listeners = f"{broker.overrides['listeners']},SSL://127.0.0.1:{free_port()}"
    broker.write_config({
        "listeners": listeners, "advertised.listeners": listeners,
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
        "ssl.keystore.location": old.path("node.store.pem"), "ssl.truststore.location": old.path("ca.pem")})
    cluster.start()
    result = configs(
        cluster.bootstrap_controllers, 2, "--alter", "--add-config", f"{TRUSTSTORE}={tmp_path}/missing.pem",
        flag="--bootstrap-controller")
    assert result.returncode == 0, result.stderr
    assert broker.process.wait(60) == 1
    assert f"cannot apply the dynamic broker configs [{TRUSTSTORE}]" in broker.tail()


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_request_of_a_client_without_a_principal_has_no_effect(new_server, old, version):
    node, port = start(new_server, old, **{
        "ssl.truststore.location": old.path("ca.pem"), "ssl.client.auth": "required",
        "ssl.principal.mapping.rules": "RULE:^CN=(admin)$/$1/"})

    def topics(*arguments):
        command = [BINARY, "topics", "--bootstrap-server", node.bootstrap, *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()

    topics("--create", "--topic", "kept")
    context = ssl.create_default_context(cafile=old.path("ca.pem"))
    context.maximum_version = version
    context.load_cert_chain(old.path("node.store.pem"))
    delete_topics = wire.request(20, 1, 1, struct.pack(">ih4si", 1, 4, b"kept", 5000))
    with (socket.create_connection(("127.0.0.1", port), 30) as plain,
          context.wrap_socket(plain, server_hostname="127.0.0.1") as connection,
          contextlib.suppress(ssl.SSLError, ConnectionError)):
        connection.sendall(delete_topics)
        assert connection.recv(1) == b""
    wait_for(lambda: "no rule in ssl.principal.mapping.rules" in node.tail(), "rejection")
    # The controller handles requests in order, so the deletion would be complete after this.
    topics("--create", "--topic", "later")
    assert topics("--list") == ["kept", "later"]
    node.stop()


def test_a_replaced_file_is_validated_when_its_path_is_set_again(new_server, old, new, tmp_path):
    other = Authority(tmp_path / "other")
    other.sign("stranger")
    store = tmp_path / "store.pem"

    def replace(text):
        (tmp_path / "next.pem").write_text(text)
        (tmp_path / "next.pem").rename(store)
        return configs(node.bootstrap, 1, "--alter", "--add-config", f"{KEYSTORE}={store}")

    store.write_text((old.folder / "node.store.pem").read_text())
    node, port = start(new_server, old, **{"ssl.keystore.location": store})
    # The first request stores the path, and the others repeat it.
    for authority in (new, old, new):
        assert replace((authority.folder / "node.store.pem").read_text()).returncode == 0
        wait_for(lambda authority=authority: connect(port, old) == certificate(authority), "new certificate")
    result = replace("not a store")
    assert result.returncode != 0 and "is neither PEM" in result.stdout + result.stderr
    assert connect(port, old) == certificate(new)
    result = replace((other.folder / "stranger.store.pem").read_text())
    assert result.returncode != 0 and "DistinguishedName does not match" in result.stdout + result.stderr
    assert replace((old.folder / "node.store.pem").read_text()).returncode == 0


@pytest.mark.parametrize("version", ["-tls1_2", "-tls1_3"])
def test_the_server_names_its_authorities(new_server, old, version):
    _, port = start(new_server, old, **{"ssl.client.auth": "requested", "ssl.truststore.location": old.path("ca.pem")})
    result = subprocess.run(
        ["openssl", "s_client", "-connect", f"127.0.0.1:{port}", version, "-nameopt", "RFC2253"],
        stdin=subprocess.DEVNULL, check=False, capture_output=True, text=True, timeout=60)
    assert "Acceptable client certificate CA names\nCN=Test authority\n" in result.stdout


def create_token(port, authority, folder, *lines):
    """Runs the tool that prints the client's principal, with the node's certificate."""
    properties = folder / "client.properties"
    properties.write_text("\n".join([
        "security.protocol=SSL", f"ssl.truststore.location={authority.path('ca.pem')}",
        f"ssl.keystore.location={authority.path('node.store.pem')}", *lines]))
    return subprocess.run(
        [BINARY, "delegation-tokens", "--create", "--max-life-time-period", "-1", "--command-config", properties,
         "--bootstrap-server", f"127.0.0.1:{port}"], check=False, capture_output=True, text=True, timeout=120)


def test_mapping_rules_apply_only_without_sasl(new_server, old, tmp_path):
    settings = {
        "ssl.truststore.location": old.path("ca.pem"), "listener.name.ssl.ssl.client.auth": "required",
        "delegation.token.secret.key": "example"}
    _, port = start(new_server, old, **settings, **{
        "ssl.principal.mapping.rules": "RULE:^CN=(?<name>[^,]+)$/${name}-user/U,DEFAULT"})
    assert "User:NODE-USER " in create_token(port, old, tmp_path).stdout
    module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    _, port = start(new_server, old, name="sasl", **settings, **{
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
        "ssl.principal.mapping.rules": "RULE:^CN=(admin)$/$1/", "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.ssl.plain.sasl.jaas.config": f'{module} user_bob="secret";'})
    credentials = [
        "security.protocol=SASL_SSL", "sasl.mechanism=PLAIN",
        f'sasl.jaas.config={module} username="bob" password="secret";']
    assert "User:bob " in create_token(port, old, tmp_path, *credentials).stdout
    without_sasl = create_token(port, old, tmp_path)
    assert without_sasl.returncode == 1
    assert "requires SASL; set security.protocol to SASL_SSL, sasl.mechanism to one of PLAIN" in without_sasl.stderr


def test_a_tool_names_the_key_store_whose_key_does_not_match(old, new, tmp_path):
    store, config = tmp_path / "mismatched.pem", tmp_path / "client.properties"
    store.write_text((old.folder / "node.key").read_text() + (new.folder / "node.pem").read_text())
    config.write_text(f"security.protocol=SSL\nssl.keystore.location={store}\n")
    done = subprocess.run(
        [BINARY, "topics", "--list", "--bootstrap-server", f"127.0.0.1:{free_port()}",
         "--command-config", config], check=False, capture_output=True, text=True, timeout=60)
    assert done.returncode == 1
    assert f"ssl.keystore={store}: " in done.stderr and "does not match" in done.stderr, done.stderr
