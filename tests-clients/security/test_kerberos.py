"""Clients with tickets of a Kerberos server, which the test runs."""

import subprocess
import textwrap

import pytest
import readers
import sasl_cluster
import suites
from cluster import KAFKA_HOME
from martlet_server import free_port, wait_for

REALM = "BIRDS.EXAMPLE"
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"


class KerberosServer:
    """Knows alice, and the service kafka at localhost; `NAME.keytab` has the key of each."""

    def __init__(self, folder):
        self.folder = folder
        port = free_port()
        tree = suites.tree("kerberos")
        (folder / "krb5.conf").write_text(textwrap.dedent(f"""
            [libdefaults]
                default_realm = {REALM}
                dns_lookup_kdc = false
                dns_canonicalize_hostname = false
                rdns = false
            [realms]
                {REALM} = {{
                    kdc = 127.0.0.1:{port}
                }}
            """))
        (folder / "kdc.conf").write_text(textwrap.dedent(f"""
            [kdcdefaults]
                kdc_ports = {port}
                kdc_tcp_ports = {port}
            [realms]
                {REALM} = {{
                    database_name = {folder}/principal
                    key_stash_file = {folder}/stash
                }}
            [dbmodules]
                db_module_dir = {suites.libraries(tree)}/krb5/plugins/kdb
            [logging]
                kdc = FILE:{folder}/kdc.log
            """))
        self.settings = {"KRB5_CONFIG": str(folder / "krb5.conf"), "KRB5_KDC_PROFILE": str(folder / "kdc.conf"),
                         "KRB5CCNAME": f"FILE:{folder}/tickets", "KRB5RCACHENAME": f"dfl:{folder}/replays",
                         "SASL_PATH": f"{suites.libraries(tree)}/sasl2"}
        self.environment = suites.environment(tree) | self.settings
        self.run("kdb5_util", "create", "-s", "-r", REALM, "-P", "word")
        for name in ("alice", "kafka/localhost"):
            self.run("kadmin.local", "addprinc", "-randkey", name)
            self.run("kadmin.local", "ktadd", "-k", self.keytab(name), name)
        self.process = subprocess.Popen(
            ["krb5kdc", "-n"], env=self.environment, cwd=folder,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for(self.has_ticket, "a ticket")

    def keytab(self, name):
        return str(self.folder / f"{name.split('/')[0]}.keytab")

    def run(self, program, *arguments):
        subprocess.run([program, *arguments], env=self.environment, check=True,
                       capture_output=True, cwd=self.folder)

    def has_ticket(self):
        return subprocess.run(["kinit", "-k", "-t", self.keytab("alice"), "alice"], capture_output=True,
                              env=self.environment, check=False).returncode == 0


@pytest.fixture
def kerberos(tmp_path, monkeypatch):
    server = KerberosServer(tmp_path)
    for name, value in server.settings.items():
        monkeypatch.setenv(name, value)
    yield server
    server.process.kill()
    server.process.wait()


def test_tickets_let_in(kerberos, new_server, java, monkeypatch):
    port, secured = free_port(), free_port()
    module = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true"
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://localhost:{secured}",
        "sasl.enabled.mechanisms": "GSSAPI", "sasl.kerberos.service.name": "kafka",
        "gssapi.sasl.jaas.config":
            f'{module} keyTab="{kerberos.keytab("kafka/localhost")}" principal="kafka/localhost@{REALM}";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:alice;User:ANONYMOUS"})
    node.port = port
    node.start()
    bootstrap = f"localhost:{secured}"
    kcat = ["kcat", "-b", bootstrap, "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=GSSAPI",
            "-X", "sasl.kerberos.kinit.cmd=true", "-t", "birds", "-p", "0"]
    subprocess.run([*kcat, "-P"], input=b"swift\n", check=True, timeout=60)
    read = subprocess.run([*kcat, "-C", "-e", "-q"], check=True, timeout=60, capture_output=True)
    assert read.stdout == b"swift\n"

    monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Djava.security.krb5.conf={kerberos.settings['KRB5_CONFIG']}")
    seen = readers.with_java(
        java, bootstrap, "birds", 1, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=GSSAPI",
        "sasl.kerberos.service.name=kafka",
        f'sasl.jaas.config={module} keyTab="{kerberos.keytab("alice")}" principal="alice@{REALM}";')
    assert [one.value for one in seen] == [b"swift"]

    # Without a ticket nobody comes in.
    monkeypatch.setenv("KRB5CCNAME", f"FILE:{kerberos.folder}/none")
    refused = subprocess.run([*kcat, "-L", "-m", "5"], timeout=60, capture_output=True, check=False)
    assert refused.returncode != 0


def use_jaas_file(kerberos, monkeypatch, client):
    """Configures Kerberos only through KAFKA_OPTS. The service's principal has no realm."""
    jaas = kerberos.folder / "jaas.conf"
    jaas.write_text(f"""
        KafkaServer {{ {MODULE} useKeyTab=true storeKey=true
            keyTab="${{keytabs}}/kafka.keytab" principal="kafka/localhost"; }};
        KafkaClient {{ {MODULE} {client}; }};""")
    monkeypatch.delenv("KRB5_CONFIG")
    monkeypatch.setenv(
        "KAFKA_OPTS", f"-Djava.security.auth.login.config={jaas} -Dkeytabs={kerberos.folder} "
                      f"-Djava.security.krb5.conf={kerberos.settings['KRB5_CONFIG']}")


@pytest.mark.parametrize("apache", [(), pytest.param((1,), marks=pytest.mark.skipif(
    not KAFKA_HOME, reason="needs Apache Kafka"))])
def test_nodes_and_tools_authenticate_with_tickets(kerberos, new_cluster, monkeypatch, apache):
    kerberos.run("kadmin.local", "modprinc", "-maxlife", "8 seconds" if not apache else "1 hour", "kafka/localhost")
    use_jaas_file(kerberos, monkeypatch, "useTicketCache=true")
    service = {"sasl.kerberos.service.name": "kafka"}
    cluster = sasl_cluster.start(
        new_cluster, "GSSAPI", apache, service | {"super.users": "User:kafka;User:alice"})
    config = sasl_cluster.client_config(cluster.folder, service)
    sasl_cluster.replicate(cluster, config)

    def logins():
        lines = (kerberos.folder / "kdc.log").read_text().splitlines()
        return sum("AS_REQ" in line and f"kafka/localhost@{REALM} for" in line for line in lines)

    if not apache:
        # Re-authentication goes on beyond the lifetime of the nodes' first tickets.
        before = logins()
        wait_for(lambda: logins() >= before + 4, "renewed tickets", seconds=90)
        sasl_cluster.replicate(cluster, config, topic="later")
    sasl_cluster.assert_no_authentication_failed(cluster)

    def topics(options):
        jaas = {"sasl.jaas.config": f"{MODULE} serviceName=kafka {options};"}
        return sasl_cluster.tool(cluster.bootstrap, sasl_cluster.client_config(cluster.folder, jaas), "topics", "--list")

    monkeypatch.setenv("KRB5CCNAME", f"FILE:{kerberos.folder}/none")
    keytab = f'useKeyTab=true keyTab="{kerberos.keytab("alice")}" principal='
    for options in (f'{keytab}"alice@{REALM}"', f"useTicketCache=true {keytab}alice",
                    f'useTicketCache=true ticketCache="{kerberos.folder}/tickets"'):
        done = topics(options)
        assert "birds" in done.stdout, done.stderr
    for options, words in [("useTicketCache=true", "no Kerberos ticket for kafka/localhost"),
                           (f"{keytab}bob", "no Kerberos ticket for kafka/localhost"),
                           ('useKeyTab=true keyTab="/missing" principal=alice', "cannot read /missing")]:
        done = topics(options)
        assert done.returncode == 1 and words in done.stderr, done.stderr
