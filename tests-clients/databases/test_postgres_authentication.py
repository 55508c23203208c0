"""The PostgreSQL connectors authenticate with the keys, modes and passwords that the Java driver accepts."""

import shutil

import pytest
from certificates import Authority
from postgres_server import PASSWORD, PostgresServer

CLASS = "io.debezium.connector.postgresql.PostgresConnector"
# PostgreSQL normalizes the first four, and stores the others as they are.
PASSWORDS = [
    "no\u00a0break", "soft\u00adhyphen", "\ufb01 \u2168", "e\u0301", "\ufb01 \U0001f600", "\ufb01 \u05d0",
    "\u00a0\ue000"]


@pytest.fixture(scope="module")
def postgres(tmp_path_factory):
    server = PostgresServer()
    server.authority = authority = Authority(tmp_path_factory.mktemp("tls"))
    authority.sign("server")
    authority.sign("certified")
    authority.run("pkcs8", "-topk8", "-nocrypt", "-in", "certified.key", "-outform", "DER", "-out", "certified.pk8")
    for name in ["server.pem", "server.key", "ca.pem"]:
        shutil.copy(authority.path(name), server.data)
        (server.data / name).chmod(0o600)
        shutil.chown(server.data / name, server.data.stat().st_uid)
    with open(server.data / "postgresql.conf", "a") as settings:
        settings.write("ssl=on\nssl_cert_file='server.pem'\nssl_key_file='server.key'\nssl_ca_file='ca.pem'\n")
    (server.data / "pg_hba.conf").write_text(
        "hostssl all certified all cert\nhostnossl all certified,encrypted all reject\n"
        "hostssl all plaintext all reject\nhost all all all scram-sha-256\n")
    users = {name: PASSWORD for name in ["certified", "encrypted", "plaintext"]}
    users |= {f"user{number}": password for number, password in enumerate(PASSWORDS)}
    escaped = {name: "".join(f"\\+{ord(one):06x}" for one in password) for name, password in users.items()}
    server.sql("postgres", "".join(
        f"CREATE ROLE {name} SUPERUSER LOGIN PASSWORD U&'{password}';" for name, password in escaped.items()))
    server.stop()
    server.start()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


def test_keys_modes_and_passwords(postgres, worker):
    worker.start()

    def errors(user, password=PASSWORD, **more):
        config = {
            "name": "shop", "connector.class": CLASS, "database.hostname": "127.0.0.1", "topic.prefix": "shop",
            "database.port": postgres.port, "database.user": user, "database.password": password,
            "database.dbname": "postgres", "plugin.name": "pgoutput",
        } | {f"database.{key}": value for key, value in more.items()}
        checked = worker.call("PUT", f"/connector-plugins/{CLASS}/config/validate", config)
        return [error for one in checked["configs"] for error in one["value"]["errors"]]

    path = postgres.authority.path
    for key in ["certified.pk8", "certified.key"]:
        assert errors(
            "certified", "unused", sslmode="verify-ca", sslrootcert=path("ca.pem"), sslcert=path("certified.pem"),
            sslkey=path(key)) == []
    unused = {"sslcert": path("ca.pem")}
    for key, more in [("certified.p12", {}), ("certified.p12", unused), ("certified.store.pem", {})]:
        assert errors("certified", "unused", sslmode="require", sslkey=path(key), sslpassword="sesame", **more) == []
    for files in [{"sslkey": "certified.p12"}, {"sslkey": "certified.key"}, {"sslcert": "certified.pem"}]:
        assert "sslkey" in errors("certified", sslmode="require", **{key: path(file) for key, file in files.items()})[0]
    assert errors("encrypted", sslmode="require", sslcert="") == errors("encrypted", sslmode="require", sslkey="") == []
    assert "pg_hba.conf" in errors("encrypted", sslmode="disable")[0]
    assert errors("encrypted", sslmode="allow") == errors("plaintext", sslmode="allow") == []
    assert "password" in errors("user0", "wrong")[0]
    assert [errors(f"user{number}", one) for number, one in enumerate(PASSWORDS)] == [[]] * len(PASSWORDS)
