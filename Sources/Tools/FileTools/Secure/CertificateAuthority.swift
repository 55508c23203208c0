import Crypto
import Foundation
import KafkaSecurity
import SwiftASN1
import ToolSupport
import X509

/// A private certificate authority: the trusted certificate `ca.pem` and the signing key `ca.key`.
struct CertificateAuthority {
    private let key: P256.Signing.PrivateKey
    private let subject: DistinguishedName
    private let identifier: SubjectKeyIdentifier
    /// The CA certificate that clients and nodes trust, in PEM.
    let certificate: String
    /// The signing key, in PEM.
    var keyText: String { key.pemRepresentation }

    private static let days = 3650
    /// The validity of issued certificates in days: the maximum that Apple's and some other clients
    /// accept.
    private static let signedDays = 825

    /// Creates a new authority.
    init() throws {
        key = P256.Signing.PrivateKey()
        subject = try DistinguishedName { CommonName("Martlet authority") }
        let signer = Certificate.PrivateKey(key)
        identifier = SubjectKeyIdentifier(hash: signer.publicKey)
        let identifier = identifier
        let certificate = try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: signer.publicKey,
            notValidBefore: Date(timeIntervalSinceNow: -3600),
            notValidAfter: Date(timeIntervalSinceNow: 86_400 * Double(Self.days)), issuer: subject,
            subject: subject, signatureAlgorithm: .ecdsaWithSHA256,
            extensions: try Certificate.Extensions {
                Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
                Critical(KeyUsage(keyCertSign: true, cRLSign: true))
                identifier
            }, issuerPrivateKey: signer)
        self.certificate = try certificate.serializeAsPEM().pemString
    }

    /// Loads an existing authority.
    ///
    /// - Throws: `Failure` if the certificate or the key is not valid PEM.
    init(certificate text: String, key keyText: String) throws(Failure) {
        do {
            let certificate = try Certificate(pemEncoded: text)
            key = try P256.Signing.PrivateKey(pemRepresentation: keyText)
            subject = certificate.subject
            identifier = SubjectKeyIdentifier(hash: certificate.publicKey)
            self.certificate = text
        } catch {
            throw Failure(
                "ca.pem and ca.key are not a valid certificate and private key as created by "
                    + "'martlet secure init'.",
                remedy: "Restore these files, or choose another --directory.")
        }
    }

    private static func generalName(of host: String) -> GeneralName {
        NetworkAddress(host).map {
            .ipAddress(ASN1OctetString(contentBytes: ArraySlice($0.bytes)))
        } ?? .dnsName(host)
    }

    /// Returns whether PEM text has a certificate that serves in place of a new `identity`.
    static func isIdentity(_ text: String, of name: String, hosts: [String]) throws -> Bool {
        guard
            let document = try PEMDocument.parseMultiple(pemString: text)
                .first(where: { $0.discriminator == Certificate.defaultPEMDiscriminator })
        else { return false }
        let certificate = try Certificate(pemDocument: document)
        let names = try certificate.extensions.subjectAlternativeNames.map(Array.init) ?? []
        return try certificate.subject == DistinguishedName { CommonName(name) }
            && names.isEmpty == hosts.isEmpty && hosts.map(generalName).allSatisfy(names.contains)
    }

    /// Issues a key and certificate for a node or a client, in PEM.
    ///
    /// - Parameter hosts: the node's host names and addresses; empty for a client.
    func identity(_ name: String, hosts: [String] = []) throws -> String {
        let own = P256.Signing.PrivateKey()
        let publicKey = Certificate.PrivateKey(own).publicKey
        let names = hosts.map(Self.generalName)
        let identifier = identifier
        let certificate = try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: publicKey,
            notValidBefore: Date(timeIntervalSinceNow: -3600),
            notValidAfter: Date(timeIntervalSinceNow: 86_400 * Double(Self.signedDays)),
            issuer: subject, subject: try DistinguishedName { CommonName(name) },
            signatureAlgorithm: .ecdsaWithSHA256,
            extensions: try Certificate.Extensions {
                Critical(BasicConstraints.notCertificateAuthority)
                Critical(KeyUsage(digitalSignature: true))
                try ExtendedKeyUsage([.serverAuth, .clientAuth])
                AuthorityKeyIdentifier(keyIdentifier: identifier.keyIdentifier)
                if !names.isEmpty { SubjectAlternativeNames(names) }
            }, issuerPrivateKey: Certificate.PrivateKey(key))
        return own.pemRepresentation + "\n" + (try certificate.serializeAsPEM().pemString) + "\n"
    }
}
