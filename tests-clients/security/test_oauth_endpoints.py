"""How nodes and tools reach an OAuth provider: TLS, redirects, proxies, outages and grants."""

import json

import pytest
import sasl_cluster
from certificates import Authority
from cluster import KAFKA_HOME
from identity_provider import ISSUER, Provider, decode
from martlet_server import free_port, wait_for
from messages import Connection, load_apis

APIS = load_apis()
PACKAGE = "org.apache.kafka.common.security.oauthbearer"
MODULE = f"{PACKAGE}.OAuthBearerLoginModule required"
ALLOWED = "-Dorg.apache.kafka.sasl.oauthbearer.allowed"
KEY = "sasl.oauthbearer."
EXPECTED = {KEY + "expected.audience": "martlet", KEY + "expected.issuer": ISSUER}


@pytest.fixture
def provider(tmp_path):
    provider = Provider(tmp_path)
    yield provider
    provider.close()


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("certificates"))
    authority.sign("provider", hosts="DNS:localhost")
    return authority


@pytest.fixture
def new_node(new_server):
    def make(url: str, options: str = "", **more):
        port, secured = free_port(), free_port()
        settings = {
            "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{secured}",
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "oauthbearer.sasl.jaas.config": f"{MODULE} {options};",
            KEY + "jwks.endpoint.url": url,
        }
        node = new_server(**settings | EXPECTED | more)
        node.port, node.secured = port, secured
        node.start()
        return node

    return make


def accepts(node, token: str) -> bool:
    connection = Connection(node.secured, APIS)
    with connection.socket:
        connection.call("SaslHandshake", 1, {"mechanism": "OAUTHBEARER"})
        message = {"authBytes": f"n,,\1auth=Bearer {token}\1\1"}
        if not connection.call("SaslAuthenticate", 2, message)["authBytes"]:
            return True
        assert connection.call("SaslAuthenticate", 2, {"authBytes": "\1"})["errorCode"] == 58
        return False


@pytest.mark.parametrize(
    ("url", "trust", "words"),
    [
        ("localhost:{}/keys", "jaas", None),
        ("localhost:{}/keys", "system property", None),
        ("localhost:{}/redirect/20", "jaas", None),
        ("localhost:{}/redirect/21", "jaas", "more than 20 redirects"),
        ("localhost:{}/downgrade", "jaas", "changes the protocol"),
        ("localhost:{}/keys", None, "certificate"),
        ("127.0.0.1:{}/keys", "jaas", "certificate"),
    ],
)
def test_keys_behind_a_private_ca(new_node, provider, authority, monkeypatch, url, trust, words):
    port = provider.listen(authority.path("provider.store.pem"))
    options = f'ssl.truststore.type="PEM" ssl.truststore.location="{authority.path("ca.pem")}"'
    if trust == "system property":
        monkeypatch.setenv("KAFKA_OPTS", f"-Djavax.net.ssl.trustStore={authority.path('ca.pem')}")
    node = new_node("https://" + url.format(port), options if trust == "jaas" else "")
    assert accepts(node, provider.token("alice")) == (words is None), node.tail()
    if words:
        wait_for(lambda: words in node.tail(), f"'{words}' in the log")


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_keys_behind_a_proxy(new_node, provider, authority, monkeypatch, scheme):
    port = provider.listen(authority.path("provider.store.pem") if scheme == "https" else None)
    proxy = f"-D{scheme}.proxyHost=127.0.0.1 -D{scheme}.proxyPort={provider.listen()}"
    monkeypatch.setenv("KAFKA_OPTS", f"{proxy} -Dhttp.nonProxyHosts=")
    url = f"{scheme}://localhost:{port}/keys"
    node = new_node(url, f'ssl.truststore.location="{authority.path("ca.pem")}"')
    assert accepts(node, provider.token("alice")), node.tail()
    assert provider.requests[0] == (f"GET {url}" if scheme == "http" else f"CONNECT localhost:{port}")


def test_keys_outlast_an_outage(new_node, provider):
    node = new_node(f"{provider.address}/keys", **{KEY + "jwks.endpoint.refresh.ms": 100})
    assert accepts(node, provider.token("alice"))
    provider.status = 503
    wait_for(lambda: "503" in node.tail(), "a failed refresh")
    assert accepts(node, provider.token("alice"))
    assert not accepts(node, provider.token("alice", sub=["admin", "alice"]))


@pytest.fixture
def list_topics(new_node, provider, tmp_path, monkeypatch):
    """Runs a tool with keys below sasl.oauthbearer. and options of the login module."""
    node = new_node(f"{provider.address}/keys")

    def run(keys: dict, options: str = "", allowed: bool = True):
        keys = {"token.endpoint.url": f"{provider.address}/token"} | keys
        files = ",".join(str(value) for key, value in keys.items() if key.endswith("file"))
        lists = f"{ALLOWED}.urls={keys['token.endpoint.url']} {ALLOWED}.files={files}"
        monkeypatch.setenv("KAFKA_OPTS", lists if allowed else "")
        settings = {"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": f"{MODULE} {options};"}
        settings |= {KEY + key: value for key, value in keys.items()}
        config = sasl_cluster.client_config(tmp_path, settings)
        return sasl_cluster.tool(f"127.0.0.1:{node.secured}", config, "topics", "--list")

    return run


def test_tool_with_a_client_secret(list_topics, provider):
    provider.failures = [503]
    assert list_topics({}, 'clientId="a" clientSecret="b c+" scope="x y"').returncode == 0
    expected = {"grant_type": "client_credentials", "scope": "x y", "basic": "a:b c+"}
    assert provider.forms == [expected, expected]

    client = {"client.credentials.client.id": "k", "client.credentials.client.secret": "b c+"}
    assert list_topics(client | {"header.urlencode": True}, "clientId=a").returncode == 0
    assert provider.forms[-1]["basic"] == "k:b+c%2B"

    provider.failures = [401] * 100
    denied = list_topics(client)
    assert 'status 401, "invalid_client"' in denied.stderr and "b c+" not in denied.stderr


def test_tool_with_a_token_file(list_topics, provider, tmp_path):
    (tmp_path / "token").write_text(provider.token("alice") + "\n")
    keys = {"token.endpoint.url": f"file://{tmp_path}/token"}
    assert list_topics(keys).returncode == 0
    assert f"add {ALLOWED}.urls=file:" in list_topics(keys, allowed=False).stderr


@pytest.mark.parametrize("algorithm", ["RS256", "ES256"])
def test_tool_with_an_assertion(list_topics, provider, tmp_path, algorithm):
    kind = ["RSA"] if algorithm == "RS256" else ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]
    key, template = tmp_path / "client.key", tmp_path / "template.json"
    provider.openssl("genpkey", "-algorithm", *kind, "-aes256", "-pass", "pass:open", "-out", key)
    template.write_text('{"header": {"kid": "mine"}, "payload": {"sub": "from the file"}}')
    names = {"algorithm": algorithm, "private.key.file": key, "private.key.passphrase": "open"}
    names |= {"template.file": template, "claim.iss": "me", "claim.sub": "overridden"}
    keys = {f"assertion.{name}": value for name, value in names.items()}
    done = list_topics(keys | {"client.credentials.client.id": "app"})
    assert done.returncode == 0, done.stderr
    assertion = provider.forms[-1].pop("client_assertion")
    assert provider.forms[-1] == {
        "grant_type": "client_credentials",
        "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
        "client_id": "app",
    }
    header, claims, signature = map(decode, assertion.split("."))
    assert json.loads(header) == {"kid": "mine", "alg": algorithm, "typ": "JWT"}
    now = json.loads(claims)["iat"]
    times = {"iat": now, "exp": now + 300, "nbf": now - 60}
    assert json.loads(claims) == {"iss": "me", "sub": "from the file"} | times
    (tmp_path / "signature").write_bytes(signature if algorithm == "RS256" else as_der(signature))
    verify = ["-prverify", key, "-passin", "pass:open", "-signature", tmp_path / "signature"]
    provider.openssl("dgst", "-sha256", *verify, data=assertion.rpartition(".")[0].encode())

    (tmp_path / "assertion").write_text(assertion)
    bearer = {"jwt.retriever.class": f"{PACKAGE}.JwtBearerJwtRetriever"}
    assert list_topics(bearer | {"assertion.file": tmp_path / "assertion"}).returncode == 0
    grant = "urn:ietf:params:oauth:grant-type:jwt-bearer"
    assert provider.forms[-1] == {"grant_type": grant, "assertion": assertion}


def as_der(signature: bytes) -> bytes:
    """Converts an ES256 signature to the form that openssl reads."""
    numbers = [int.from_bytes(half, "big") for half in (signature[:32], signature[32:])]
    parts = [number.to_bytes(number.bit_length() // 8 + 1, "big") for number in numbers]
    body = b"".join(bytes([2, len(part)]) + part for part in parts)
    return bytes([0x30, len(body)]) + body


@pytest.mark.parametrize(
    "apache",
    [(), pytest.param((1,), marks=pytest.mark.skipif(not KAFKA_HOME, reason="needs Apache Kafka"))],
)
def test_nodes_authenticate_with_tokens(new_cluster, provider, authority, monkeypatch, apache):
    provider.lifetime = 30 if apache else 6
    address = f"https://localhost:{provider.listen(authority.path('provider.store.pem'))}"
    trust = f'ssl.truststore.type=PEM ssl.truststore.location="{authority.path("ca.pem")}"'
    jaas = authority.folder / "jaas.conf"
    jaas.write_text(
        f"KafkaServer {{ {MODULE} clientId=node clientSecret=secret {trust}; }};\n"
        f"KafkaClient {{ {MODULE} clientId=alice clientSecret=secret {trust}; }};\n"
    )
    urls = f"{ALLOWED}.urls={address}/keys,{address}/token"
    monkeypatch.setenv("KAFKA_OPTS", f"-Djava.security.auth.login.config={jaas} {urls}")
    endpoint = {KEY + "token.endpoint.url": f"{address}/token"}
    settings = EXPECTED | endpoint | {KEY + "jwks.endpoint.url": f"{address}/keys"}
    for listener in ("plaintext", "controller"):
        prefix = f"listener.name.{listener}.oauthbearer.sasl."
        settings[prefix + "server.callback.handler.class"] = f"{PACKAGE}.OAuthBearerValidatorCallbackHandler"
        settings[prefix + "login.callback.handler.class"] = f"{PACKAGE}.OAuthBearerLoginCallbackHandler"
    settings |= {"super.users": "User:node;User:alice", KEY + "clock.skew.seconds": 1}
    cluster = sasl_cluster.start(new_cluster, "OAUTHBEARER", apache, settings)
    config = sasl_cluster.client_config(cluster.folder, endpoint | {"sasl.mechanism": "OAUTHBEARER"})
    sasl_cluster.replicate(cluster, config)

    def issued() -> int:
        return sum(form["basic"] == "node:secret" for form in provider.forms)

    before = issued()
    wait_for(lambda: issued() >= before + 4, "refreshed tokens", seconds=90)
    sasl_cluster.replicate(cluster, config, topic="later")
    sasl_cluster.assert_no_authentication_failed(cluster)
