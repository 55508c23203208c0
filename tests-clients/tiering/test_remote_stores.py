"""The stores of tiered storage: the checks at startup, and uploads and downloads through S3."""

import http.server
import pathlib
import shutil
import socket
import ssl
import threading
import uuid

import pytest

import tiered
from aws_services import AWSServices, MinIO
from certificates import Authority
from identity_provider import Provider
from martlet_server import free_port
from object_store import ObjectStore, SeaweedFS
from share_queues import create_topic

TOPIC = "events"
S3 = "martlet.remote.s3."


class SignedStore(ObjectStore):
    """moto, which accepts only the signatures that botocore computes too."""

    bucket = "tiers"
    user, password = "user", "swordfish"


@pytest.fixture
def aws():
    aws = AWSServices()
    aws.secrets[SignedStore.user] = (SignedStore.password, None)
    yield aws
    aws.close()


@pytest.fixture
def store(aws):
    store = SignedStore(aws.signer)
    # A node that is killed resets its connections.
    store.proxy.handle_error = lambda *_: None
    yield store
    store.close()


@pytest.fixture
def prefix():
    """All instances of moto in a process share their buckets."""
    return uuid.uuid4().hex


@pytest.fixture
def settings(store, prefix):
    # With a timeout, the start waits that long for the store instead of five seconds.
    return tiered.in_bucket(store, prefix) | {S3 + "timeout.ms": 120_000}


def log(node):
    return node.output.read_text()


def rejection(node):
    """Returns the output of a node that fails to start, and checks that it has not created its log directory."""
    node.spawn()
    assert node.process.wait(120) == 1, node.tail()
    assert not (node.folder / "data").exists()
    return log(node)


def fill(node, count=50, size=1000, **config):
    """Creates the topic and writes its records; returns once the first half is only in the store."""
    create_topic(node, TOPIC, config=tiered.SMALL_SEGMENTS | config)
    tiered.write(node, TOPIC, range(count), size=size)
    tiered.await_offsets(node, TOPIC, tiered.EARLIEST_LOCAL, count // 2)


def thread_names(node):
    names = set()
    for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm"):
        try:
            names.add(path.read_text().strip())
        except (FileNotFoundError, ProcessLookupError):
            continue  # The thread has ended since the listing.
    return names


def test_a_node_without_a_store_has_no_thread_for_one(server):
    # No test may require a name that Foundation sets: it is lost if the thread starts before its creator continues.
    names = thread_names(server)
    assert names and not {"tiering", "store", "store-upload"} & names


def test_wrong_settings_fail_the_start_with_the_remedy(new_server, settings):
    """KAFKA-18371: credentials are not logged."""
    cases = [
        ({S3 + "secret.access.key": "hunter2"}, ["SignatureDoesNotMatch", S3 + "secret.access.key"]),
        ({S3 + "access.key.id": "", S3 + "secret.access.key": ""}, ["no AWS credentials", S3 + "access.key.id"]),
        ({"martlet.remote.storage": "s3://absent/x"}, ["create the bucket absent", "martlet.remote.storage"]),
        ({"martlet.remote.source": "s3://absent/x"}, ["create the bucket absent", "martlet.remote.source"]),
    ]
    for number, (change, words) in enumerate(cases):
        output = rejection(new_server(f"node-{number}", **settings | change))
        assert all(word in output for word in words), output
        assert "hunter2" not in output and SignedStore.password not in output


@pytest.mark.slow
def test_a_node_that_has_used_its_bucket_starts_although_it_is_rejected(new_server, settings):
    node = new_server(**settings)
    node.start(60)
    fill(node)
    node.stop(60)
    node.overrides[S3 + "secret.access.key"] = "hunter2"
    node.start(60)
    assert "SignatureDoesNotMatch" in log(node)
    create_topic(node, "local")
    tiered.write(node, "local", range(5))
    tiered.check(node, "local", range(5))


def test_a_store_of_another_cluster_fails_the_start(new_server, tmp_path):
    settings = tiered.in_directory(tmp_path / "store") | {S3 + "timeout.ms": 120_000}
    first = new_server("first", **settings)
    first.start(60)
    fill(first)
    first.stop(60)
    assert "belongs to cluster" in rejection(new_server("second", **settings))


def test_a_single_node_has_a_default_store_that_is_never_created_twice(new_server):
    node = new_server(**tiered.PROMPT | {"remote.log.storage.system.enable": "true"})
    node.start(60)
    fill(node)
    node.stop(60)
    store = node.folder / "data-remote"
    store.rename(node.folder / "unmounted")
    node.spawn()
    assert node.process.wait(120) == 1 and "mount it" in node.tail() and not store.exists()
    (node.folder / "unmounted").rename(store)
    node.start(60)
    tiered.check(node, TOPIC, range(50))


def test_an_unknown_plug_in_is_a_warning(new_server):
    node = new_server(remote_log_storage_system_enable="true", remote_log_storage_manager_class_name="example.Store")
    node.start(60)
    assert log(node).count("cannot run the plug-in example.Store") == 1
    assert not (node.folder / "data-remote").exists()


@pytest.mark.parametrize("fault", ["refuses connections", "never responds"])
def test_an_unreachable_store_is_a_warning(new_server, fault):
    with socket.socket() as endpoint:
        endpoint.bind(("127.0.0.1", free_port()))
        if fault == "never responds":
            endpoint.listen(128)
        url = f"http://127.0.0.1:{endpoint.getsockname()[1]}"
        node = new_server(**tiered.in_bucket(SignedStore, url=url) | {S3 + "timeout.ms": 300})
        node.start(60)
        assert "s3://tiers/tiers is unreachable" in log(node)
        create_topic(node, TOPIC, config=tiered.SMALL_SEGMENTS)
        tiered.write(node, TOPIC, range(50))
        tiered.check(node, TOPIC, range(50))
        node.stop(60)


def test_records_pass_through_a_bucket_that_fails_at_times(new_server, store, prefix):
    """The node has the keys of Aiven's plug-in. KAFKA-18371: they are not logged."""
    plug_in = {
        "key.prefix": f"{prefix}-", "chunk.size": 4194304,
        "storage.backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
        "storage.s3.bucket.name": store.bucket, "storage.s3.region": "eu-west-1", "storage.s3.endpoint.url": store.url,
        "storage.aws.access.key.id": store.user, "storage.aws.secret.access.key": store.password,
    }
    node = new_server(**tiered.PROMPT | {f"rsm.config.{key}": value for key, value in plug_in.items()} | {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "io.aiven.kafka.tieredstorage.RemoteStorageManager"})
    node.start(60)
    store.fail()
    fill(node)
    store.fail()
    tiered.check(node, TOPIC, range(50))
    assert store.client.list_objects_v2(Bucket=store.bucket, Prefix=f"{prefix}-{TOPIC}-")["KeyCount"] > 0
    assert store.password not in log(node)


def test_tls_through_a_proxy_with_a_role(new_server, store, settings, aws, tmp_path, monkeypatch):
    authority, proxy = Authority(tmp_path / "certificates"), Provider(tmp_path)
    authority.sign("store", hosts="DNS:localhost")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(authority.path("store.store.pem"))
    front = http.server.ThreadingHTTPServer(("127.0.0.1", 0), store.proxy.RequestHandlerClass)
    front.socket = context.wrap_socket(front.socket, server_side=True, do_handshake_on_connect=False)
    front.handle_error = lambda *_: None
    threading.Thread(target=front.serve_forever, args=[0.05], daemon=True).start()
    try:
        settings |= {S3 + "endpoint": f"https://localhost:{front.server_port}"}
        assert S3 + "ca.location" in rejection(new_server("untrusting", **settings))
        (tmp_path / "token").write_text("identity")
        monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(tmp_path / "token"))
        monkeypatch.setenv("AWS_ROLE_ARN", "arn:aws:iam::1:role/broker")
        monkeypatch.setenv("AWS_ENDPOINT_URL_STS", aws.url)
        monkeypatch.setenv(
            "KAFKA_OPTS", f"-Dhttps.proxyHost=127.0.0.1 -Dhttps.proxyPort={proxy.listen()} -Dhttp.nonProxyHosts=")
        node = new_server(**settings | {
            S3 + "ca.location": authority.path("ca.pem"), S3 + "access.key.id": "", S3 + "secret.access.key": ""})
        node.start(60)
        fill(node, count=12, size=200_000, **{"internal.segment.bytes": 1 << 20})
        tiered.check(node, TOPIC, range(12), size=200_000)
        assert set(proxy.requests) == {f"CONNECT localhost:{front.server_port}"}
        assert {key.partition("-")[0] for _, key in store.signers} == {"broker"}
        node.kill()
    finally:
        front.shutdown()
        front.server_close()
        proxy.close()


@pytest.mark.slow
@pytest.mark.parametrize("kind", [MinIO, SeaweedFS])
@pytest.mark.soak_only
def test_real_stores(new_server, tmp_path, kind):
    store = kind(tmp_path / "store")
    try:
        if kind is MinIO:
            store.wait()
        settings = tiered.in_bucket(store) | {S3 + "timeout.ms": 120_000}
        wrong = new_server("wrong", **settings | {S3 + "secret.access.key": "hunter2"})
        assert S3 + "secret.access.key" in rejection(wrong)
        absent = new_server("absent", **settings | {"martlet.remote.storage": "s3://absent"})
        assert "create the bucket absent" in rejection(absent)
        node = new_server(**settings)
        node.start(60)
        before = node.peak_resident_bytes()
        fill(node, count=2000, size=100_000, **{"internal.segment.bytes": 160 << 20})
        tiered.check(node, TOPIC, range(2000), size=100_000)
        assert node.peak_resident_bytes() - before < 100 << 20, "a segment was held in memory"
        node.stop(60)
        assert "belongs to cluster" in rejection(new_server("other", **settings))
    finally:
        store.close()
        shutil.rmtree(tmp_path / "store")
