"""Clients that log in with tokens of a provider, each by its own library; and whom a node sends away."""

import ssl
import time

import aiokafka.abc
import confluent_kafka
import kafka.net.sasl.oauth
import pytest
import readers
from certificates import Authority
from identity_provider import ISSUER, Provider
from martlet_server import free_port, wait_for

MODULE = "org.apache.kafka.common.security.oauthbearer"


@pytest.fixture
def provider(tmp_path):
    provider = Provider(tmp_path)
    yield provider
    provider.close()


@pytest.fixture
def authority(tmp_path):
    authority = Authority(tmp_path / "certificates")
    authority.sign("node")
    return authority


@pytest.fixture
def node(new_server, provider, authority):
    port, plain, encrypted = free_port(), free_port(), free_port()
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{plain},"
                     f"SASL_SSL://localhost:{encrypted}",
        "ssl.keystore.location": authority.path("node.store.pem"),
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "oauthbearer.sasl.server.callback.handler.class":
            f"{MODULE}.OAuthBearerValidatorCallbackHandler",
        "sasl.oauthbearer.jwks.endpoint.url": f"{provider.address}/keys",
        "sasl.oauthbearer.expected.audience": "martlet", "sasl.oauthbearer.expected.issuer": ISSUER})
    node.port = port
    node.addresses = {"SASL_PLAINTEXT": f"127.0.0.1:{plain}", "SASL_SSL": f"localhost:{encrypted}"}
    node.start()
    return node


def librdkafka(node, token, protocol="SASL_PLAINTEXT"):
    return {"bootstrap.servers": node.addresses[protocol], "security.protocol": protocol,
            "sasl.mechanism": "OAUTHBEARER", "log_level": 0,
            "oauth_cb": lambda _: (token, time.time() + 300)}


@pytest.mark.parametrize("protocol", ["SASL_PLAINTEXT", "SASL_SSL"])
def test_every_client_with_a_token(node, provider, authority, java, protocol):
    token = provider.token("alice")
    address, trusted = node.addresses[protocol], authority.path("ca.pem")
    settings = librdkafka(node, token, protocol) | {"ssl.ca.location": trusted}
    producer = confluent_kafka.Producer(settings)
    for value in (b"one", b"two"):
        producer.produce("birds", value, partition=0)
    assert producer.flush(30) == 0
    seen = readers.with_confluent(address, "birds", 1, **settings)
    assert [one.value for one in seen] == [b"one", b"two"]

    class Token(kafka.net.sasl.oauth.AbstractTokenProvider):
        def token(self):
            return token

    class LaterToken(aiokafka.abc.AbstractTokenProvider):
        async def token(self):
            return token

    python = {"security_protocol": protocol, "sasl_mechanism": "OAUTHBEARER",
              "ssl_context": ssl.create_default_context(cafile=trusted)}
    assert seen == readers.with_kafka_python(
        address, "birds", 1, sasl_oauth_token_provider=Token(), **python)
    assert seen == readers.with_aiokafka(
        address, "birds", 1, sasl_oauth_token_provider=LaterToken(), **python)

    assert seen == readers.with_java(
        java, address, "birds", 1, f"security.protocol={protocol}", "sasl.mechanism=OAUTHBEARER",
        "ssl.truststore.type=PEM", f"ssl.truststore.location={trusted}",
        "sasl.login.callback.handler.class=GivenToken",
        f'sasl.jaas.config={MODULE}.OAuthBearerLoginModule required user="alice" token="{token}";')


@pytest.mark.parametrize("claims, words", [
    ({"exp": 1}, "the token has expired"), ({"aud": "other"}, "audience is not martlet"),
    ({"iss": "https://other.example"}, f"the token was not issued by {ISSUER}"),
])
def test_other_tokens_do_not_let_in(node, provider, claims, words):
    token = provider.token("alice", **claims)
    errors = []
    producer = confluent_kafka.Producer(librdkafka(node, token) | {"error_cb": errors.append})
    wait_for(lambda: (producer.poll(0.1), errors)[1], "an error")
    assert errors[0].code() == confluent_kafka.KafkaError._AUTHENTICATION
    assert '{"status":"invalid_token"}' in errors[0].str() and "password" not in errors[0].str()
    wait_for(lambda: words in node.tail(), f"'{words}' in the log")
    assert token not in node.output.read_text()


def test_a_token_signed_by_somebody_else(node, provider, tmp_path):
    (tmp_path / "other").mkdir()
    token = Provider(tmp_path / "other").token("alice")
    errors = []
    producer = confluent_kafka.Producer(librdkafka(node, token) | {"error_cb": errors.append})
    wait_for(lambda: (producer.poll(0.1), errors)[1], "an error")
    wait_for(lambda: "is not signed by a key of" in node.tail(), "a reason in the log")
