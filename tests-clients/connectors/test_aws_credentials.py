"""The S3 connectors with credentials as on EKS, ECS and EC2. Every endpoint is a loopback mock."""

import datetime
import os

import pytest
import readers
import test_s3_source
from aws_services import AWSServices, MinIO
from martlet_server import wait_for
from object_store import ObjectStore
from test_s3 import BYTES, produce, server, sink  # noqa: F401

ROLE = "arn:aws:iam::123456789012:role"
PROVIDER = "s3.credentials.provider"
ASSUME = {f"{PROVIDER}.class": "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider"}


@pytest.fixture
def aws():
    aws = AWSServices()
    yield aws
    aws.close()


@pytest.fixture
def store(aws):
    store = ObjectStore(signer=aws.signer)
    yield store
    store.close()


@pytest.fixture
def worker(worker, aws):
    worker.environment = {
        "AWS_ENDPOINT_URL": aws.url,
        "AWS_EC2_METADATA_SERVICE_ENDPOINT": aws.url,
        "AWS_CONTAINER_SERVICE_ENDPOINT": aws.url,
    }
    return worker


def without_keys(store, topic, name):
    config = sink(store, topic, name=name, flush_size="1", topics_dir=name)
    return {key: value for key, value in config.items() if not key.startswith("aws.")}


def writer(store, worker, name, offset=0):
    """Waits for a connector's file, and returns the access key that has written it."""

    def found():
        assert "FAILED" not in worker.states(name), worker.tail()
        return [
            key
            for path, key in store.signers
            if path.startswith(f"/lake/{name}/") and path.endswith(f"{offset:010}.json")
        ]

    return wait_for(found, f"file of {name}", 60)[0]


def test_each_provider_signs_with_its_own_identity(aws, store, worker, server, new_topic, tmp_path):  # noqa: F811
    topic = new_topic()
    produce(server, topic, [{"n": 1}])
    for name, text in {
        "web": "web.token\n",
        "pod": "pod token",
        "config": f"[profile lake]\nrole_arn = {ROLE}/profile\nsource_profile = base\n",
        "credentials": "[base]\naws_access_key_id = user\naws_secret_access_key = secret\n",
    }.items():
        (tmp_path / name).write_text(text)
    worker.environment |= {
        "AWS_ROLE_ARN": f"{ROLE}/pod",
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "web"),
        "AWS_PROFILE": "lake",
        "AWS_CONFIG_FILE": str(tmp_path / "config"),
        "AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / "credentials"),
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{aws.url}/container",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(tmp_path / "pod"),
        "AWS_EC2_METADATA_DISABLED": "false",
    }
    partner = ASSUME | {f"{PROVIDER}.sts.role.arn": f"{ROLE}/partner"}
    configs = {
        "pod": {},
        "partner": partner | {f"{PROVIDER}.sts.role.external.id": "x y"},
        "profile": {f"{PROVIDER}.class": "com.amazonaws.auth.profile.ProfileCredentialsProvider"},
        "container": {f"{PROVIDER}.class": "com.amazonaws.auth.ContainerCredentialsProvider"},
        "instance": {f"{PROVIDER}.class": "com.amazonaws.auth.InstanceProfileCredentialsProvider"},
    }
    failing = {
        "denied": (partner, [f"{ROLE}/partner", "AccessDenied", f"{PROVIDER}.class"]),
        "wrong": (
            {"aws.access.key.id": "user", "aws.secret.access.key": "mistaken"},
            ["SignatureDoesNotMatch", "aws.secret.access.key"],
        ),
        "missing": (
            {f"{PROVIDER}.class": "com.amazonaws.auth.EnvironmentVariableCredentialsProvider"},
            ["AWS_ACCESS_KEY_ID", "aws.access.key.id"],
        ),
    }
    everything = configs | {name: config for name, (config, _) in failing.items()}
    worker.start(*(without_keys(store, topic, name) | own for name, own in everything.items()))
    for name in configs:
        assert writer(store, worker, name).startswith(f"{name}-")
    calls = {call["RoleArn"].rpartition("/")[2]: call for call in aws.calls}
    assert calls["pod"]["WebIdentityToken"] == "web.token" and calls["profile"]["caller"] == "user"
    assert calls["partner"]["caller"].startswith("pod-")
    for name, (_, texts) in failing.items():
        assert "mistaken" not in worker.wait_for_trace(name, *texts)
    assert not any(text in worker.output.read_text() for text in ("secret/", "token+", "web.token"))


def test_renewal_reads_the_token_file_again(aws, store, worker, server, new_topic, tmp_path):  # noqa: F811
    topic, token = new_topic(), tmp_path / "token"
    # These credentials are due for renewal at once.
    aws.lifetime = datetime.timedelta(0)
    token.write_text("first")
    worker.environment |= {"AWS_ROLE_ARN": f"{ROLE}/pod", "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)}
    produce(server, topic, [{"n": 1}])
    worker.start(without_keys(store, topic, "renewed"))
    first = writer(store, worker, "renewed")
    (tmp_path / "next").write_text("second")
    (tmp_path / "next").replace(token)
    produce(server, topic, [{"n": 2}])
    assert writer(store, worker, "renewed", offset=1) != first
    assert [aws.calls[end]["WebIdentityToken"] for end in (0, -1)] == ["first", "second"]


@pytest.fixture
def minio(tmp_path):
    minio = MinIO(tmp_path / "minio")
    yield minio
    minio.close()


@pytest.mark.slow
@pytest.mark.soak_only
def test_round_trip_through_minio_with_an_assumed_role(minio, worker, server, new_topic):  # noqa: F811
    minio.wait()
    topic, copy = new_topic(), new_topic()
    values = [os.urandom(400_000).hex().encode() for _ in range(8)]
    produce(server, topic, values)
    worker.environment["AWS_ENDPOINT_URL_STS"] = minio.url
    role = BYTES | ASSUME | {f"{PROVIDER}.sts.role.arn": f"{ROLE}/lake"}
    role |= {"aws.access.key.id": minio.user, "aws.secret.access.key": minio.password}
    writes = sink(minio, topic, flush_size="8", s3_object_tagging="true", s3_send_digest="true")
    reads = test_s3_source.source(minio, "reads", mode="GENERIC", topic_regex_list=f"{copy}:.*")
    wrong = {"name": "wrong", "aws.secret.access.key": "mistaken"}
    absent = {"name": "absent", "s3.bucket.name": "absent"}
    worker.start(writes | role, reads | role, writes | role | wrong, writes | role | absent)

    def copies():
        assert "FAILED" not in worker.states("s3") + worker.states("reads"), worker.tail()
        return [record.value for record in readers.with_confluent(server.bootstrap, copy, 1)]

    wait_for(lambda: copies() == values, "copies", 120, interval=0.5)
    (key,) = minio.objects()

    def tags():
        return minio.client.get_object_tagging(Bucket=minio.bucket, Key=key)["TagSet"]

    assert {"Key": "recordCount", "Value": "8"} in wait_for(tags, "tags", 60)
    for name, text in {"wrong": "signature", "absent": "s3.bucket.name"}.items():
        worker.wait_for_trace(name, text)
