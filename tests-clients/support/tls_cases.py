"""The cases of test_tls_stores.py. tls/make-stores describes the files."""

from typing import NamedTuple


class Side(NamedTuple):
    """The TLS settings of a listener or a client; `more` has further `ssl.*` keys without that prefix."""

    key: str
    trust: str = "roots.crt"
    more: tuple = ()

    def properties(self, folder):
        found = {}
        for store, name in [("keystore", self.key), ("truststore", self.trust)]:
            kind = {"p12": "PKCS12", "jks": "JKS", "jceks": "JCEKS"}.get(name.split(".")[-1], "PEM")
            found |= {f"{store}.location": folder / name, f"{store}.type": kind}
            if kind != "PEM":
                found[f"{store}.password"] = "sesame"
        return {f"ssl.{key}": value for key, value in (found | dict(self.more)).items() if value is not None}


class Case(NamedTuple):
    server: Side = Side("node.pem")
    client: Side = Side("alice.pem")
    host: str = "localhost"


TLS12 = (("enabled.protocols", "TLSv1.2"),)
PKIX = (("keymanager.algorithm", "PKIX"),)
KEY_PASSWORD = (("key.password", "sesame"),)
OWN_KEY_PASSWORD = (("key.password", "different"),)
NO_TRUST_PASSWORD = (("truststore.password", None),)

# Each is tried as the listener's certificate and as the client's, with the other side's trust store.
CERTIFICATES = [(name, "roots.crt") for name in """
    under-issuing-chain.pem under-issuing.pem under-deep-chain.pem under-last-chain.pem under-beyond-chain.pem
    under-server-ca-chain.pem under-no-signing-ca-chain.pem under-expired-ca-chain.pem under-node-chain.pem
    under-constrained-chain.pem outside-constrained-chain.pem under-expired-root.pem under-version1-root.pem
    under-not-ca.pem under-other.pem under-weak-root.pem under-pss-root.pem under-ed25519-root.pem self.pem
    expired.pem for-servers.pem for-clients.pem for-any.pem for-agreement.pem netscape-server.pem
    unknown-critical.pem rsa.pem rsa1024.pem rsa768.pem P-384.pem P-521.pem ed25519.p12 ed448.p12 pss-key.p12
    secp256k1.p12 pss.pem pss-long-salt.pem pss-sha1.pem sha1.pem md5.pem""".split()] + [
    ("under-issuing.pem", "issuing.crt"), ("under-issuing-chain.pem", "issuing.crt"),
    ("under-deep-chain.pem", "issuing.crt"), ("under-sibling-chain.pem", "issuing.crt"),
    ("node.pem", "issuing.crt"), ("under-expired-ca.pem", "expired-ca.crt"),
    ("under-no-signing-ca.pem", "no-signing-ca.crt"), ("under-beyond-chain.pem", "last.crt"),
    ("outside-constrained.pem", "constrained.crt"),
    ("node.pem", "node.crt"), ("rsa.pem", "node.crt"), ("under-node-chain.pem", "node.crt"),
    ("expired.pem", "expired.crt"), ("for-agreement.pem", "for-agreement.crt"),
    ("self.pem", "self.crt"), ("impostor.pem", "self.crt"), ("expired-self.pem", "expired-self.crt"),
]
CLIENT_CERTIFICATES = """
    under-twin1.pem under-twin2.pem under-forged.pem named-as-root.pem forged-as-root.pem pss-forged.pem
    t61.pem t61-latin.pem bmp.pem printable.pem special.pem""".split()
SERVER_NAMES = """
    common-name.pem common-name-and-address.pem common-name-and-other.pem common-name-address.pem
    address-only.pem name-only.pem wildcard.pem""".split()

# Each is tried on both sides.
KEY_STORES = {name: Side(name) for name in """
    node.p12 with-root.p12 unordered.p12 legacy.p12 keytool-legacy.p12 PBE-SHA1-3DES.p12 PBE-SHA1-RC2-128.p12
    PBE-SHA1-RC4-128.p12 PBE-SHA1-RC4-40.p12 AES-128-CBC.p12 no-mac.p12 node.jks several.p12 several.jks
    purposes.p12 with-ed448.p12 PBES2.pem""".split()} | {
    "node.p12, wrong password": Side("node.p12", more=(("keystore.password", "open"),)),
    "node.p12, wrong key password": Side("node.p12", more=OWN_KEY_PASSWORD),
    "accented.p12": Side("accented.p12", more=(("keystore.password", "s\\u00e9same"),)),
    "node.jks, key password": Side("node.jks", more=OWN_KEY_PASSWORD),
    "node.jceks, key password": Side("node.jceks", more=OWN_KEY_PASSWORD),
    "several.p12, TLS 1.2": Side("several.p12", more=TLS12),
    "several.p12, PKIX": Side("several.p12", more=PKIX),
    "purposes.p12, PKIX": Side("purposes.p12", more=PKIX),
} | {f"{name}, key password": Side(name, more=KEY_PASSWORD)
     for name in ["PBE-SHA1-3DES.pem", "PBE-MD5-DES.pem", "PBES2.pem"]} | {
    f"{name}, TLS 1.2": Side(name, more=TLS12) for name in ["rsa.pem", "P-521.pem", "ed25519.p12", "pss.pem"]}
TRUST_STORES = {name: (name, ()) for name in """
    root.jks root.jceks root.p12 root-legacy.p12 root-plain.p12 no-keys.p12 with-root.p12 several.p12""".split()} | {
    f"{name}, no password": (name, NO_TRUST_PASSWORD) for name in ["root.jks", "root.p12", "root-plain.p12"]} | {
    f"{name}, wrong password": (name, (("truststore.password", "open"),)) for name in ["root.jks", "root.p12"]}


def cases():
    found = {}
    for key, trust in CERTIFICATES:
        found[f"client {key} under {trust}"] = Case(Side("node.pem", trust), Side(key))
        found[f"server {key} under {trust}"] = Case(Side(key), Side("alice.pem", trust))
    for key in CLIENT_CERTIFICATES:
        found[f"client {key}"] = Case(client=Side(key))
    for key in SERVER_NAMES:
        for host in ("localhost", "127.0.0.1"):
            found[f"server {key} at {host}"] = Case(Side(key), host=host)
    for name, side in KEY_STORES.items():
        found[f"client key store {name}"] = Case(client=side)
        found[f"server key store {name}"] = Case(server=side)
    for name, (trust, more) in TRUST_STORES.items():
        found[f"client trust store {name}"] = Case(Side("rsa.pem"), Side("alice.pem", trust, more))
        found[f"server trust store {name}"] = Case(Side("node.pem", trust, more), Side("rsa.pem"))
    requested = Side("node.pem", more=(("client.auth", "requested"),))
    for key in ("alice.pem", "under-other.pem", "expired.pem"):
        found[f"requested {key}"] = Case(requested, Side(key))
    for key in ("several.p12", "several.jks"):
        found[f"client key store {key} under other.crt"] = Case(Side("node.pem", "other.crt"), Side(key))
    found["server address-only.pem, unverified name"] = Case(
        Side("address-only.pem"), Side("alice.pem", more=(("endpoint.identification.algorithm", ""),)))
    found["server name-only.pem under itself at 127.0.0.1"] = Case(
        Side("name-only.pem"), Side("alice.pem", "name-only.crt"), "127.0.0.1")
    return found


CASES = cases()
