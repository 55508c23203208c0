"""Writes chains.txt and chains.key: certificate chains with name constraints, and Java's verdicts.

Needs Java 17 and the package `cryptography`. Each line has these fields, separated by `|`: the case,
the host, whether Java accepts the chain from that server and from a client, and the certificates up
to the trust anchor.
"""

import base64
import datetime
import ipaddress
import pathlib
import subprocess

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

HERE = pathlib.Path(__file__).parent
LEAF_KEY = ec.generate_private_key(ec.SECP256R1())
# The case | host | subject and alternative names | permitted (+) and excluded (-) names of each CA.
CASES = """
no constraints | a.test | CN=x dns:a.test | |
DNS name inside | b.a.test | CN=x dns:B.A.test | +dns:a.TEST |
DNS name outside | b.test | CN=x dns:b.test | +dns:a.test |
DNS name with the same suffix | ba.test | CN=x dns:ba.test | +dns:a.test |
second DNS name outside | a.test | CN=x dns:a.test dns:b.test | +dns:a.test |
DNS name excluded | b.a.test | CN=x dns:b.a.test | +dns:a.test -dns:b.a.test |
DNS name not excluded | a.test | CN=x dns:a.test | -dns:b.a.test |
subdomain under a leading dot | b.a.test | CN=x dns:b.a.test | +dns:.a.test |
domain under a leading dot | a.test | CN=x dns:a.test | +dns:.a.test |
wildcard inside | b.a.test | CN=x dns:*.a.test | +dns:a.test |
wildcard too wide | b.a.test | CN=x dns:*.a.test | +dns:b.a.test |
wildcard for an excluded host | b.a.test | CN=x dns:*.a.test | -dns:b.a.test |
wildcard for another host | c.a.test | CN=x dns:*.a.test | -dns:b.a.test |
CN inside | b.a.test | CN=b.a.test | +dns:a.test |
CN outside | localhost | CN=localhost | +dns:a.test |
CN outside, with an email | localhost | CN=localhost email:x@a.test | +dns:a.test |
CN outside, with an address | localhost | CN=localhost ip:127.0.0.9 | +dns:a.test |
CN excluded, with a URI | b.test | CN=b.test uri:spiffe://a.test/x | -dns:b.test |
last CN outside | b.test | CN=b.test,CN=a.test | +dns:a.test |
CN that is not a host | 127.0.0.1 | CN=a_user ip:127.0.0.1 | +dns:a.test |
wildcard CN outside | c.b.test | CN=*.b.test email:x@a.test | +dns:a.test |
CN with an address outside | a.test | CN=192.0.2.1 dns:a.test | +ip:127.0.0.0/8 |
IPv4 inside | 127.0.0.1 | CN=x ip:127.0.0.1 | +ip:127.0.0.0/9 |
IPv4 outside | 127.128.0.1 | CN=x ip:127.128.0.1 | +ip:127.0.0.0/9 |
IPv4 excluded | 127.0.0.1 | CN=x ip:127.0.0.1 | -ip:0.0.0.0/0 |
IPv4 inside, DNS name outside | 127.0.0.1 | CN=x ip:127.0.0.1 dns:b.test | +ip:127.0.0.0/8 +dns:a.test |
IPv6 inside | 2001:db8::1 | CN=x ip:2001:db8::1 | +ip:2001:db8::/32 |
IPv6 outside | ::1 | CN=x ip:::1 | +ip:2001:db8::/32 |
IPv6 where IPv4 is permitted | ::1 | CN=x ip:::1 | +ip:0.0.0.0/0 |
IPv6 where IPv4 is excluded | ::1 | CN=x ip:::1 | -ip:0.0.0.0/0 |
email inside | x | CN=x email:x@a.test email:x@c.b.test | +email:a.test +email:.b.test |
email in a subdomain | x | CN=x email:x@b.a.test | +email:a.test |
mailbox excluded | x | CN=x email:x@a.test | -email:x@a.test |
email of the subject outside | x | CN=x,1.2.840.113549.1.9.1=x@b.test | +email:a.test |
URI inside | x | CN=x uri:spiffe://u@a.test:1/x | +uri:a.test |
URI outside | x | CN=x uri:spiffe://a.test:1@b.test/a.test | +uri:a.test |
URI without a host | x | CN=x uri:urn:a.test | +uri:a.test |
subject inside | x | CN=x,O=Birds | +dn:O=birds |
subject outside | x | CN=x,O=Birds,O=Cats | +dn:O=Birds |
subject excluded | x | CN=x,O=Birds | -dn:O=Birds |
intermediate outside | x | CN=x,O=Birds | | +dn:O=Birds |
inside two CAs | b.a.test | CN=x dns:b.a.test | +dns:b.a.test | +dns:a.test |
outside the upper CA | b.test | CN=x dns:b.test | +dns:b.test | +dns:a.test |
root: address inside | 127.0.0.1 | CN=x ip:127.0.0.1 | +ip:127.0.0.0/8 +dns:a.test
root: address outside | ::1 | CN=x ip:::1 | +ip:127.0.0.0/8
root: CN inside | a.test | CN=a.test | +dns:a.test
root: CN outside | b.test | CN=b.test | +dns:a.test
root: user name as a host | alice | CN=alice email:alice@a.test | +dns:a.test
root: same subject, outside | b.test | CN=ca_0 dns:b.test | +dns:a.test
"""


def general_name(text: str) -> x509.GeneralName:
    kind, value = text.split(":", 1)
    if kind == "ip":
        return x509.IPAddress(ipaddress.ip_network(value) if "/" in value else ipaddress.ip_address(value))
    if kind == "dn":
        return x509.DirectoryName(x509.Name.from_rfc4514_string(value))
    if kind == "uri":
        return x509.UniformResourceIdentifier(value)
    return x509.DNSName(value) if kind == "dns" else x509.RFC822Name(value)


def chain(leaf: str, authorities: list[str]) -> list[str]:
    """Returns the certificates in Base64, from the leaf to the root."""
    specs = [f"CN=ca_{depth} {names}" for depth, names in enumerate(reversed(authorities))] + [leaf]
    keys = [ec.generate_private_key(ec.SECP256R1()) for _ in authorities] + [LEAF_KEY]
    subjects = [x509.Name.from_rfc4514_string(spec.split()[0]) for spec in specs]
    start, end = (datetime.datetime(year, 1, 1, tzinfo=datetime.UTC) for year in (2020, 2120))
    certificates = []
    for depth, spec in enumerate(specs):
        parent, names = max(0, depth - 1), spec.split()[1:]
        draft = x509.CertificateBuilder(
            subjects[parent], subjects[depth], keys[depth].public_key(), depth + 1, start, end)
        if depth < len(authorities):
            draft = draft.add_extension(x509.BasicConstraints(True, None), True)
            subtrees = [[general_name(name[1:]) for name in names if name[0] == sign] or None for sign in "+-"]
            if names:
                draft = draft.add_extension(x509.NameConstraints(*subtrees), True)
        elif names:
            draft = draft.add_extension(x509.SubjectAlternativeName(map(general_name, names)), False)
        signed = draft.sign(keys[parent], hashes.SHA256())
        certificates.append(base64.b64encode(signed.public_bytes(serialization.Encoding.DER)).decode())
    return certificates[::-1]


def main() -> None:
    cases = [[field.strip() for field in line.split("|")] for line in CASES.strip().splitlines()]
    lines = ["|".join([name, host, *chain(leaf, rest)]) for name, host, leaf, *rest in cases]
    java = ["java", "--add-exports", "java.base/sun.security.util=ALL-UNNAMED", str(HERE / "Verdicts.java")]
    (HERE / "chains.txt").write_text(subprocess.check_output(java, input="\n".join(lines), text=True))
    (HERE / "chains.key").write_bytes(LEAF_KEY.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))


if __name__ == "__main__":
    main()
