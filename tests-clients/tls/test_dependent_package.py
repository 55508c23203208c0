"""A package outside the checkout builds the libraries of the last commit with plain `swift build`."""

import json
import pathlib
import re
import subprocess

import pytest
from certificates import Authority
from martlet_server import free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
MANIFEST = """// swift-tools-version: 6.2
import PackageDescription

let libraries: [Target.Dependency] = ["MartletClient", "MartletTopology", "MartletStreams"].map {
    .product(name: $0, package: "martlet")
}
let package = Package(
    name: "Birds",
    dependencies: [.package(url: "URL", exact: "99.0.0")],
    targets: [.executableTarget(name: "Birds", dependencies: libraries)] + OWN.map { .target(name: $0) })
"""
# Names that a user's modules are likely to have.
OWN = ["CLMDB", "Coordinators", "HTTPServer", "ObjectStore", "Parquet", "SchemaRegistry", "TestSupport", "word-count"]
PROGRAM = """import MartletClient

let arguments = CommandLine.arguments
var network = NetworkSettings(bootstrap: try BrokerAddress.list(arguments[1]))
network.tls = TLSSettings()
network.tls?.trusted = .file(arguments[2])
network.tls?.certificateChain = .file(arguments[3])

let producer = try Producer(ProducerSettings(network: network))
_ = try await producer.send("hello, bird", to: "greetings")
try await producer.close()

var settings = ConsumerSettings(network: network)
settings.offsetReset = .earliest
let consumer = try Consumer(settings)
try await consumer.assign(topic: "greetings")
for try await record in consumer.records {
    print(String(decoding: record.value ?? [], as: UTF8.self))
    break
}
await consumer.close()
"""


def build(directory):
    """Returns the directory of the products. The dependency has a version, as that of most users."""
    repository, package = directory / "martlet.git", directory / "Birds"
    subprocess.run(["git", "clone", "--quiet", "--bare", ROOT, repository], check=True)
    subprocess.run(["git", "-C", repository, "tag", "99.0.0"], check=True)
    (package / "Sources/Birds").mkdir(parents=True)
    (package / "Package.swift").write_text(MANIFEST.replace("URL", repository.as_uri()).replace("OWN", json.dumps(OWN)))
    for name in OWN:
        (package / "Sources" / name).mkdir()
        (package / "Sources" / name / "Empty.swift").touch()
    (package / "Sources/Birds/main.swift").write_text(PROGRAM)
    subprocess.run(["swift", "build"], cwd=package, check=True)
    return package / ".build/debug"


def importers(products, pattern):
    """Returns the built Swift modules that import a matching module."""
    commands = json.loads((products / "description.json").read_text())["swiftCommands"].values()
    return {
        command["moduleName"] for command in commands if pathlib.Path(command["moduleOutputPath"]).exists()
        and any(re.search(rf"\bimport (\w+ )?{pattern}", pathlib.Path(path).read_text())
                for path in command["sources"])}


@pytest.mark.slow
@pytest.mark.soak_only
def test_dependent_package_produces_and_consumes_over_tls(new_server, tmp_path_factory):
    products = build(tmp_path_factory.mktemp("dependent"))
    assert {"Birds", "MartletStreams"} <= importers(products, "MartletClient")
    assert importers(products, "CNIOBoringSSL") == {"NIOSSL"}
    assert importers(products, "CCryptoBoringSSL") <= {"Crypto", "CryptoExtras", "CryptoBoringWrapper"}

    authority = Authority(tmp_path_factory.mktemp("authority"))
    authority.sign("node")
    trusted, keys = authority.path("ca.pem"), authority.path("node.store.pem")
    port, encrypted = free_port(), free_port()
    new_server(port=port, **{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{encrypted}", "ssl.client.auth": "required",
        "ssl.keystore.location": keys, "ssl.truststore.location": trusted}).start()
    command = [products / "Birds", f"127.0.0.1:{encrypted}", trusted, keys]
    assert subprocess.check_output(command, text=True, timeout=240) == "hello, bird\n"
