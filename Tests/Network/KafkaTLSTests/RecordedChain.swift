import CertificateFormats
import KafkaTLS
import NIOSSL
import TestSupport
import Testing

/// A chain with Java's verdicts, from `Golden/record_chains.py` or `record_paths.py`.
struct RecordedChain: CustomTestStringConvertible {
    private static let directory = "Tests/Network/KafkaTLSTests/Golden"

    let name: String
    let host: String
    /// Whether Java accepts the chain from a server, and from a client.
    let verdicts: [Bool]
    /// The certificates in PEM, ending with the trust anchor.
    let certificates: [String]

    var testDescription: String { name }

    static func all(_ file: String) throws -> [RecordedChain] {
        try Repository.text("\(directory)/\(file).txt").split(separator: "\n").map { line in
            let fields = line.split(separator: "|").map(String.init)
            return RecordedChain(
                name: fields[0], host: fields[1], verdicts: fields[2...3].map { $0 == "true" },
                certificates: fields[4...].map {
                    "-----BEGIN CERTIFICATE-----\n\($0)\n-----END CERTIFICATE-----\n"
                })
        }
    }

    static func named(_ name: String) throws -> RecordedChain {
        try #require(try (all("paths") + all("chains")).first { $0.name == name })
    }

    func parsed() throws -> [X509Certificate] {
        try NIOSSLCertificate.fromPEMBytes(Array(certificates.joined().utf8)).map {
            try $0.parsed()
        }
    }

    func identity() throws -> KeyStore {
        try KeyStore(
            .text(certificates.dropLast().joined()),
            key: .text(Repository.text("\(Self.directory)/chains.key")), password: nil,
            keyPassword: nil)
    }

    func trusted() throws -> TrustStore {
        try TrustStore(.text(certificates.suffix(1).joined()), password: nil)
    }

    /// Returns the context of a server that presents this chain.
    func server(_ clients: ClientCertificates) throws -> NIOSSLContext {
        try TLSConfiguration.server(identity: identity(), trusted: trusted(), clients: clients)
            .nodeContext()
    }

    /// Returns the context of a client that presents this chain and accepts any server.
    func client(_ version: TLSVersion = .tlsv13) throws -> NIOSSLContext {
        var configuration = TLSConfiguration.client(identity: try identity())
        configuration.certificateVerification = .none
        configuration.maximumTLSVersion = version
        return try configuration.nodeContext()
    }
}
