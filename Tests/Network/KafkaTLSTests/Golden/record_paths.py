"""Writes paths.txt: chains that test path building, constraints and signatures, and Java's verdicts.

The format and the requirements are those of record_chains.py, whose chains.key it uses.
"""

import base64
import datetime
import ipaddress
import pathlib
import subprocess
from typing import Any, NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa

HERE = pathlib.Path(__file__).parent
LEAF_KEY = serialization.load_pem_private_key((HERE / "chains.key").read_bytes(), None)
HOST = x509.DNSName("localhost")


class Issued(NamedTuple):
    key: Any
    certificate: x509.Certificate


def issue(name: str, issuer: Issued | None, *extensions: x509.ExtensionType, key: Any = None,
          years: tuple[int, int] = (2020, 2120), **signing: Any) -> Issued:
    key = key or ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    signer, signer_name = (issuer.key, issuer.certificate.subject) if issuer else (key, subject)
    start, end = (datetime.datetime(year, 1, 1, tzinfo=datetime.UTC) for year in years)
    draft = x509.CertificateBuilder(signer_name, subject, key.public_key(), x509.random_serial_number(), start, end)
    draft = draft.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
    draft = draft.add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), False)
    for extension in extensions:
        draft = draft.add_extension(extension, not isinstance(extension, x509.ExtendedKeyUsage))
    return Issued(key, draft.sign(signer, signing.pop("digest", hashes.SHA256()), **signing))


def ca(name: str, issuer: Issued | None, *extensions: x509.ExtensionType, length: int | None = None,
       **options: Any) -> Issued:
    return issue(name, issuer, x509.BasicConstraints(True, length), *extensions, **options)


def leaf(issuer: Issued, *extensions: x509.ExtensionType, **options: Any) -> Issued:
    return issue("localhost", issuer, *extensions, key=LEAF_KEY, **options)


ROOT = ca("root", None)
Cases = dict[str, list[Issued]]


def chain(*levels: list[x509.ExtensionType]) -> list[Issued]:
    """Returns a chain with the given extensions, listed from below the root to the leaf."""
    path = [ROOT]
    for depth, extensions in enumerate(levels[:-1]):
        path.insert(0, ca(f"ca_{depth}", path[0], *extensions))
    return [leaf(path[0], *levels[-1]), *path]


def names() -> Cases:
    def alternative(*entries: x509.GeneralName) -> list[x509.ExtensionType]:
        return [x509.SubjectAlternativeName(entries)]

    inside, outside = (x509.IPAddress(ipaddress.ip_address(text)) for text in ("127.0.0.1", "192.0.2.1"))
    team = x509.NameConstraints([x509.DNSName("team.example")], None)
    local = x509.NameConstraints([HOST, x509.IPAddress(ipaddress.ip_network("127.0.0.0/8"))], None)
    limited = ca("limited root", None, local)
    return {
        "control": chain([], alternative(HOST)),
        "CA for email": chain([x509.ExtendedKeyUsage([x509.OID_EMAIL_PROTECTION])], alternative(HOST)),
        "DNS name outside the constraint": chain([team], alternative(HOST)),
        "CN outside, with an email name": chain([team], alternative(x509.RFC822Name("a@team.example"))),
        "CN outside, with an IP address": chain([team], alternative(inside)),
        "CN inside, without alternative names": chain([local], []),
        "IP address inside an intermediate's range": chain([local], alternative(HOST, inside)),
        "IP address outside an intermediate's range": chain([local], alternative(HOST, outside)),
        "IP address inside the root's range": [leaf(limited, *alternative(HOST, inside)), limited],
    }


def paths() -> Cases:
    plain, last = ca("plain", ROOT), ca("last", ROOT, length=0)
    own, lower, rolled, beyond = leaf(plain), ca("lower", plain), ca("last", last), ca("beyond", last)
    expired = ca("plain", ROOT, key=plain.key, years=(2020, 2021))
    limited = ca("plain", ROOT, x509.NameConstraints([x509.DNSName("a.test")], None), key=plain.key)
    circular, user = ca("plain", lower, key=plain.key), issue("user", ROOT)
    return {
        "expired intermediate": [own, expired, ROOT],
        "expired intermediate before its renewal": [own, expired, plain, ROOT],
        "cross-certificate of an unknown root first": [own, ca("plain", ca("other", None), key=plain.key), plain, ROOT],
        "constrained intermediate before an unconstrained one": [own, limited, plain, ROOT],
        "unordered, with extra certificates": [leaf(lower), ROOT, plain, last, plain, lower, ROOT],
        "cycle": [leaf(lower), lower, circular, ROOT],
        "cycle with an exit": [leaf(lower), lower, circular, plain, ROOT],
        "not valid yet": [leaf(ROOT, years=(2119, 2120)), ROOT],
        "valid since 1950": [leaf(ROOT, years=(1950, 2120)), ROOT],
        "issuer is not a CA": [leaf(user), user, ROOT],
        "beyond the path length": [leaf(beyond), beyond, last, ROOT],
        "self-issued beyond the path length": [leaf(rolled), rolled, last, ROOT],
        "unknown critical extension in a CA": chain(
            [x509.UnrecognizedExtension(x509.ObjectIdentifier("1.2.3"), b"\5\0")], []),
        "ten certificates": chain(*[[] for _ in range(10)]),
    }


def policies() -> Cases:
    first, second, every = (
        x509.CertificatePolicies([x509.PolicyInformation(x509.ObjectIdentifier(text), None)])
        for text in ("1.2.1", "1.2.2", "2.5.29.32.0"))
    required = x509.PolicyConstraints(0, None)
    # Maps the first policy to the second.
    mapping = x509.UnrecognizedExtension(x509.ObjectIdentifier("2.5.29.33"), bytes.fromhex("300a300806022a0106022a02"))
    return {
        "policy differs, not required": chain([first], [second]),
        "policy matches": chain([first, required], [first]),
        "policy differs": chain([first, required], [second]),
        "policy missing": chain([first, required], []),
        "policy required after one": chain([x509.PolicyConstraints(1, None)], []),
        "policy required after two": chain([x509.PolicyConstraints(2, None)], []),
        "policy required by the leaf": chain([], [required]),
        "any policy": chain([every, required], [first], [every]),
        "any policy inhibited": chain([first, required, x509.InhibitAnyPolicy(0)], [every]),
        "any policy inhibited after one": chain([first, required, x509.InhibitAnyPolicy(1)], [every]),
        "policy mapped": chain([first, required, mapping], [second]),
        "policy replaced by its mapping": chain([first, required, mapping], [first]),
        "policy mapping inhibited": chain([first, x509.PolicyConstraints(0, 0)], [first, mapping], [second]),
    }


def signatures() -> Cases:
    found = {}

    def add(name: str, key: Any, **signing: Any) -> None:
        root = ca("root", None, key=key, **signing)
        found[f"signed with {name}"] = [leaf(root, **signing), root]

    add("Ed25519", ed25519.Ed25519PrivateKey.generate(), digest=None)
    curves = [ec.SECP256R1(), ec.SECP521R1(), ec.SECP384R1(), ec.SECP256R1()]
    digests = [hashes.SHA224(), hashes.SHA256(), hashes.SHA384(), hashes.SHA512()]
    for curve, digest, bits, exponent in zip(curves, digests, (1024, 1025, 1031, 2048), (65537, 3) * 2, strict=True):
        add(f"{curve.name}, {digest.name}", ec.generate_private_key(curve), digest=digest)
        key = rsa.generate_private_key(exponent, bits)
        add(f"RSA {key.key_size}, {digest.name}", key, digest=digest)
        for mask, salt in [(digest, 0), (hashes.SHA256(), digest.digest_size)]:
            add(f"PSS {key.key_size}, {digest.name}, mask {mask.name}, salt {salt}", key, digest=digest,
                rsa_padding=padding.PSS(padding.MGF1(mask), salt))
    return found


def main() -> None:
    lines = [
        "|".join([name, "localhost"] + [
            base64.b64encode(item.certificate.public_bytes(serialization.Encoding.DER)).decode() for item in path])
        for name, path in (names() | paths() | policies() | signatures()).items()]
    java = ["java", "--add-exports", "java.base/sun.security.util=ALL-UNNAMED", str(HERE / "Verdicts.java")]
    (HERE / "paths.txt").write_text(subprocess.check_output(java, input="\n".join(lines), text=True))


if __name__ == "__main__":
    main()
