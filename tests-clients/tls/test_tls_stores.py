"""Stores written by keytool and OpenSSL have the same results on Martlet as on Apache Kafka.

tls/verdicts.json has Kafka's results. With KAFKA_HOME set, `test_record_verdicts` writes it again.
Each case connects Kafka's Java client, and for a client with a PEM file also OpenSSL, which sends its
certificate whichever authorities the server names. Martlet's tools must get the Java client's result."""

import base64
import json
import pathlib
import re
import ssl
import struct
import subprocess

import pytest
import wire
from cluster import KAFKA_HOME
from martlet_server import BINARY, free_port, wait_for
from tls_cases import CASES

DATA = pathlib.Path(__file__).parent
UNUSABLE, REJECTED, ANONYMOUS = "unusable", "rejected", "User:ANONYMOUS"
SAMPLE = [
    "client under-issuing.pem under issuing.crt", "client under-sibling-chain.pem under issuing.crt",
    "server under-issuing.pem under issuing.crt", "server node.pem under node.crt",
    "client under-node-chain.pem under node.crt", "client expired.pem under roots.crt",
    "client for-servers.pem under roots.crt", "client under-forged.pem", "client forged-as-root.pem",
    "client pss-forged.pem", "client pss.pem under roots.crt", "client pss-long-salt.pem under roots.crt",
    "client P-521.pem under roots.crt", "client ed25519.p12 under roots.crt", "client t61.pem",
    "server address-only.pem at localhost", "server address-only.pem at 127.0.0.1",
    "server key store legacy.p12", "server key store several.p12", "client key store several.p12",
    "server trust store root-legacy.p12", "server trust store with-root.p12", "requested under-other.pem",
]
# Martlet's results where they differ from Kafka's. docs/operations/tls.md gives the reasons.
DIFFERENCES = json.loads((DATA / "differences.json").read_text())


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    folder = tmp_path_factory.mktemp("stores")
    subprocess.run(["tar", "-xzf", DATA / "stores.tar.gz", "-C", folder], check=True)
    return folder


def write_properties(path, properties):
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    return path


def principal(response):
    """Returns the owner in a CreateDelegationToken response of version 3."""
    (error,) = struct.unpack_from(">h", response, 5)
    if error == 64:  # DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
        return ANONYMOUS
    assert error == 0 and response[7:12] == b"\5User" and response[12] < 128, response
    return "User:" + response[13:12 + response[12]].decode()


class Matrix:
    """One node with a listener for each distinct server side of the cases."""

    def __init__(self, node, stores, names):
        self.node, self.stores = node, stores
        self.cases = {name: CASES[name] for name in names}
        # A listener whose stores do not load is removed.
        self.ports = {(case.server, case.host): free_port() for case in self.cases.values()}
        self.listeners = node.overrides["listeners"]

    def write_config(self):
        settings = {
            "listeners": self.listeners, "advertised.listeners": self.listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "ssl.client.auth": "required", "delegation.token.secret.key": "example", "num.network.threads": 1}
        for (side, host), port in self.ports.items():
            settings["listeners"] += f",L{port}://127.0.0.1:{port}"
            settings["advertised.listeners"] += f",L{port}://{host}:{port}"
            settings["listener.security.protocol.map"] += f",L{port}:SSL"
            settings |= {f"listener.name.l{port}.{key}": value for key, value in side.properties(self.stores).items()}
        self.node.write_config(settings)

    def start_kafka(self, java):
        files = [write_properties(self.node.folder / f"{port}.properties", side.properties(self.stores))
                 for (side, _), port in self.ports.items()]
        results = java("Handshakes", *files, timeout=600).split()
        self.ports = {
            key: port for (key, port), result in zip(self.ports.items(), results, strict=True) if result != UNUSABLE}
        self.write_config()
        self.node.format()
        self.node.start(600)

    def start_martlet(self):
        """Starts the node, each time without the listener for which it stopped before."""
        self.write_config()
        self.node.format()
        while True:
            self.node.output.write_text("")
            self.node.spawn()
            wait_for(lambda: self.node.process.poll() is not None or "is ready" in self.node.tail(), "start", 240)
            if self.node.process.poll() is None:
                return
            unusable = re.search(r"ssl\.\w+store of the listener L(\d+)", self.node.tail())
            assert unusable, self.node.tail()
            self.ports = {key: port for key, port in self.ports.items() if port != int(unusable[1])}
            self.write_config()

    def verdicts(self, java):
        """Returns the results of the Java client and of OpenSSL for each case."""
        found = {name: {"java": UNUSABLE} for name in self.cases}
        served = [name for name, case in self.cases.items() if (case.server, case.host) in self.ports]
        for name, line in zip(served, java("Handshakes", *map(self.client_file, served), timeout=900).splitlines(),
                              strict=True):
            found[name]["java"] = line
            if line not in (UNUSABLE, REJECTED):
                subject, response = map(base64.b64decode, line.split())
                found[name] = {"java": principal(response), "server": subject.decode()}
            case = self.cases[name]
            if not name.startswith("server") and case.client.key.endswith(".pem") and "store" not in name:
                found[name]["openssl"] = self.with_openssl(case)
        return found

    def client_file(self, name):
        case = self.cases[name]
        address = {"security.protocol": "SSL", "host": case.host, "port": self.ports[case.server, case.host]}
        return write_properties(
            self.node.folder / f"client-{list(self.cases).index(name)}.properties",
            address | case.client.properties(self.stores))

    def with_openssl(self, case):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        context.load_cert_chain(self.stores / case.client.key)
        with wire.connect(self.ports[case.server, case.host], 120) as plain:
            try:
                with context.wrap_socket(plain) as connection:
                    connection.sendall(wire.request(38, 3, 1, b"\0\0\1" + b"\xff" * 8 + b"\0", flexible=True))
                    return principal(wire.read_frame(connection))
            except (ssl.SSLError, ConnectionError):
                return REJECTED

    def with_tool(self, name):
        case = self.cases[name]
        if (case.server, case.host) not in self.ports:
            return UNUSABLE
        done = subprocess.run(
            [BINARY, "delegation-tokens", "--create", "--max-life-time-period", "-1", "--command-config",
             self.client_file(name), "--bootstrap-server", f"{case.host}:{self.ports[case.server, case.host]}"],
            check=False, capture_output=True, text=True, timeout=240)
        if done.returncode == 0:
            return re.search(r"(User:.*?) +User:", done.stdout)[1]
        if re.search(r"ssl\.(key|trust)store[:= ]", done.stderr.replace("in ssl.truststore", "")):
            return UNUSABLE
        if re.search("not allowed|NOT_ALLOWED", done.stderr):
            return ANONYMOUS
        assert re.search("certificate|TLS", done.stderr), done.stderr
        return REJECTED


@pytest.mark.slow
@pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")
def test_record_verdicts(new_cluster, stores, java):
    matrix = Matrix(new_cluster(1, apache=(1,)).node(1), stores, CASES)
    matrix.start_kafka(java)
    verdicts = matrix.verdicts(java)
    assert verdicts["requested alice.pem"]["java"] == "User:CN=alice"
    lines = [f"{json.dumps(name)}: {json.dumps(verdict, ensure_ascii=False)}" for name, verdict in verdicts.items()]
    (DATA / "verdicts.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


@pytest.mark.parametrize("names", [
    pytest.param(SAMPLE, id="sample"), pytest.param(list(CASES), id="all", marks=pytest.mark.slow)])
def test_results_are_those_of_kafka(new_cluster, stores, java, names):
    matrix = Matrix(new_cluster(1).node(1), stores, names)
    matrix.start_martlet()
    found = matrix.verdicts(java)
    recorded = json.loads((DATA / "verdicts.json").read_text())
    wrong = []
    for name in names:
        found[name]["tool"] = matrix.with_tool(name)
        expected = DIFFERENCES.get(name, recorded[name] | {"tool": recorded[name]["java"]})
        if found[name] != expected:
            wrong.append(f"{name}: {json.dumps(found[name], ensure_ascii=False)}, but expected {expected}")
    assert not wrong, "\n".join(wrong)
