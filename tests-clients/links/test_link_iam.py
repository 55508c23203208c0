"""Links and tools that authenticate to a mock of Amazon MSK with IAM, and the client keys of a link."""

import datetime
import os
import subprocess

import pytest

from aws_services import AWSServices
from certificates import Authority
from linking import ALONE, Link, provider, read
from martlet_server import BINARY, free_port, wait_for
from msk_broker import REGION, MSKBroker

AWS = "software.amazon.msk.auth.iam."
IAM = {"sasl.mechanism": "AWS_MSK_IAM", "sasl.client.callback.handler.class": AWS + "IAMClientCallbackHandler"}
BEARER = {"sasl.mechanism": "OAUTHBEARER"} | {
    f"sasl.{kind}.callback.handler.class": AWS + "IAMOAuthBearerLoginCallbackHandler" for kind in ("login", "client")}
MODULE = AWS + "IAMLoginModule required"
BEARER_MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
ROLE = 'awsRoleArn="arn:aws:iam::1:role/partner"'


class Hosted:
    """A source behind the mock, and a destination whose AWS endpoints are all on loopback."""

    def __init__(self, folder, new_server):
        self.authority, self.aws = Authority(folder / "files"), AWSServices()
        self.authority.sign("msk")
        port, backend = free_port(), free_port()
        self.bootstrap = f"127.0.0.1:{port}"
        self.source = new_server("source", **ALONE)
        self.source.overrides |= {
            "listeners": f"PLAINTEXT://{self.source.bootstrap},MSK://127.0.0.1:{backend}",
            "advertised.listeners": f"PLAINTEXT://{self.source.bootstrap},MSK://{self.bootstrap}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,MSK:PLAINTEXT,CONTROLLER:PLAINTEXT"}
        self.msk = MSKBroker(port, backend, self.authority.path("msk.store.pem"), self.aws.secrets)
        (folder / "credentials").write_text("[wrong]\naws_access_key_id=user\naws_secret_access_key=guess\n")
        self.environment = {
            "AWS_ACCESS_KEY_ID": "user", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "",
            "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_STS": self.aws.url, "AWS_REGION": "us-west-1",
            "AWS_SHARED_CREDENTIALS_FILE": str(folder / "credentials"), "AWS_CONFIG_FILE": str(folder / "none"),
            "KAFKA_OPTS": "-Dmartlet.msk.allowed.hosts=*.example.test,127.0.0.1"}
        self.destination = new_server("destination", **ALONE)
        self.destination.overrides |= {key: str(value) for key, value in provider(self.authority.folder).items()}
        self.destination.fault_variables = self.environment
        self.source.start(120)
        self.destination.start(120)
        self.produce(["a", "b"])

    def produce(self, values):
        subprocess.run([BINARY, "console-producer", "--bootstrap-server", self.source.bootstrap, "--topic", "orders"],
                       input="\n".join(values) + "\n", text=True, check=True, timeout=120)

    def settings(self, keys, module, options=""):
        path = self.authority.folder / f"{free_port()}.properties"
        path.write_text(f'jaas={module} martlet.region="{REGION}" {options};\n')
        return {"security.protocol": "SASL_SSL", "ssl.truststore.location": self.authority.path("ca.pem"),
                "sasl.jaas.config": f"${{file:{path}:jaas}}", "acls": "none"} | keys

    def tool(self, properties, **environment):
        path = self.authority.folder / "tool.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        done = subprocess.run(
            [BINARY, "topics", "--bootstrap-server", self.bootstrap, "--command-config", path, "--list"],
            env=os.environ | self.environment | environment, capture_output=True, text=True, timeout=180, check=False)
        return done.returncode, done.stdout + done.stderr


@pytest.fixture
def hosted(tmp_path, new_server):
    hosted = Hosted(tmp_path, new_server)
    yield hosted
    hosted.msk.close()
    hosted.aws.close()


def test_a_link_renews_its_role_and_its_sessions(hosted):
    hosted.aws.lifetime, hosted.msk.session_ms = datetime.timedelta(seconds=2), 500
    link = Link(hosted.destination)
    link.create(hosted.bootstrap, settings=hosted.settings(IAM, MODULE, ROLE + ' awsRoleExternalId="x y"'))
    link.reach("orders", [2])
    attempts = hosted.msk.attempts
    wait_for(lambda: len({one.access_key for one in attempts if one.is_repeated}) > 1, "renewed credentials", 120)
    hosted.produce(["c"])
    link.reach("orders", [3])
    assert read(hosted.destination, "orders") == ["a", "b", "c"]
    assert all(one.access_key.startswith("partner-") for one in attempts), attempts
    assert {(one.mechanism, one.client_id) for one in attempts} == {("AWS_MSK_IAM", "martlet-link-east")}
    assert {call["caller"] for call in hosted.aws.calls} == {"user"}


def test_a_link_takes_an_applications_properties_with_oauthbearer(hosted):
    others = {"client.id": "mover", "client.dns.lookup": "use_all_dns_ips", "session.timeout.ms": 45000, "acks": "all",
              "auto.offset.reset": "earliest", "send.buffer.bytes": 65536, "key.serializer": "a.B", "group.id": "shop"}
    link = Link(hosted.destination)
    link.create(hosted.bootstrap, settings=hosted.settings(BEARER, BEARER_MODULE) | others)
    link.reach("orders", [2])
    assert read(hosted.destination, "orders") == ["a", "b"]
    assert {one[:3] for one in hosted.msk.attempts} == {("OAUTHBEARER", "user", "mover")}
    for setting, text in [
            ("auto.offset.reset=latest", "`start`"), ("interceptor.classes=a.B", "transforms"),
            ("ssl.engine.factory.class=a.B", "ssl.engine.factory.class"), ("topic.exclude=a", "topic.exclude"),
            ("sasl.oauthbearer.assertion.private.key.passphrase=sesame", "client secret")]:
        output = link.run("alter", "--config", setting, code=1)
        assert text in output and "sesame" not in output, output


@pytest.mark.slow
def test_unsafe_settings_send_no_signature(hosted):
    def fails(settings, text):
        output = Link(hosted.destination).create(hosted.bootstrap, "--dry-run", settings=settings, code=1)
        assert text in output, output

    usual = hosted.settings(IAM, MODULE)
    fails(usual | {"security.protocol": "SASL_PLAINTEXT"}, "SASL_SSL")
    fails(usual | {"ssl.endpoint.identification.algorithm": ""}, "algorithm=https")
    fails(usual | {"ssl.truststore.certificates": "x"}, "use ssl.truststore.location")
    fails(usual | {"sasl.jaas.config": MODULE + ";"}, "${provider:path:key}")
    fails({key: value for key, value in usual.items() if key != "sasl.jaas.config"}, "IAMLoginModule")
    fails(hosted.settings(IAM, BEARER_MODULE), "IAMLoginModule")
    fails(hosted.settings(IAM, MODULE, 'awsRoleARN="a"'), "awsRoleARN")
    fails(hosted.settings(IAM, MODULE, ROLE), "cannot assume the role")
    fails(hosted.settings(IAM, MODULE, 'awsProfileName="absent"'), "absent")
    hosted.destination.kill()
    hosted.environment["KAFKA_OPTS"] = ""
    hosted.destination.start(120)
    fails(usual, "-Dmartlet.msk.allowed.hosts=127.0.0.1")
    assert hosted.msk.attempts == []


def test_a_tool_authenticates(hosted):
    def properties(keys, module, options=""):
        return {"security.protocol": "SASL_SSL", "ssl.truststore.location": hosted.authority.path("ca.pem"),
                "ssl.truststore.type": "PEM", "sasl.jaas.config": f"{module} {options};"} | keys

    for keys, module in [(IAM, MODULE), (BEARER, BEARER_MODULE)]:
        code, output = hosted.tool(properties(keys, module), AWS_REGION=REGION)
        assert code == 0 and "orders" in output, output
    assert {one[:2] for one in hosted.msk.attempts} == {("AWS_MSK_IAM", "user"), ("OAUTHBEARER", "user")}
    for given, environment, text in [
            (properties(IAM, MODULE, 'awsProfileName="wrong"'), {"AWS_REGION": REGION}, "Access denied"),
            (properties(IAM, MODULE), {}, "Access denied"),
            (properties(IAM, MODULE), {"KAFKA_OPTS": ""}, "may not receive IAM signatures"),
            (properties(IAM, MODULE) | {"security.protocol": "SASL_PLAINTEXT"}, {}, "IAM requires SASL_SSL")]:
        code, output = hosted.tool(given, **environment)
        assert code == 1 and text in output, output
