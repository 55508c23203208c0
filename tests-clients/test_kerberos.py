"""Clients with tickets of a Kerberos server, which the test runs."""

import subprocess
import textwrap

import pytest
import readers
import suites
from martlet_server import free_port, wait_for

REALM = "BIRDS.EXAMPLE"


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
