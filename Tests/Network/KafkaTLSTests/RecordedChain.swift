import KafkaTLS
import NIOCore
import NIOEmbedded
import NIOSSL
import TestSupport
import Testing

/// A certificate chain with Java's verdicts, from `Golden/record_chains.py`.
struct RecordedChain: CustomTestStringConvertible {
    private static let directory = "Tests/Network/KafkaTLSTests/Golden"

    let name: String
    let host: String
    /// Whether Java accepts the chain from a server, and from a client.
    let verdicts: [Bool]
    /// The certificates in PEM, ending with the trust anchor.
    let certificates: [String]

    var testDescription: String { name }

    static func all() throws -> [RecordedChain] {
        try Repository.text("\(directory)/chains.txt").split(separator: "\n").map { line in
            let fields = line.split(separator: "|").map(String.init)
            return RecordedChain(
                name: fields[0], host: fields[1], verdicts: fields[2...3].map { $0 == "true" },
                certificates: fields[4...].map {
                    "-----BEGIN CERTIFICATE-----\n\($0)\n-----END CERTIFICATE-----\n"
                })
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
        try .make(.server(identity: identity(), trusted: trusted(), clients: clients))
    }

    /// Returns the context of a client that presents this chain and accepts any server.
    func client(_ version: TLSVersion = .tlsv13) throws -> NIOSSLContext {
        var configuration = TLSConfiguration.client(identity: try identity())
        configuration.certificateVerification = .none
        configuration.maximumTLSVersion = version
        return try .make(configuration)
    }
}

/// Runs a handshake in memory, and checks that data passes exactly if it succeeds.
///
/// - Returns: the reason why either side rejected the other's certificate, or `nil`.
func handshake(_ client: NIOSSLHandler, _ server: NIOSSLHandler) throws -> CertificateFault? {
    let channels = [EmbeddedChannel(handler: client), EmbeddedChannel(handler: server)]
    for channel in channels {
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        channel.writeAndFlush(ByteBuffer(string: "hello"), promise: nil)
    }
    var fault: CertificateFault?
    for turn in 0..<8 {
        let (sender, receiver) = (channels[turn % 2], channels[1 - turn % 2])
        while let bytes = try sender.readOutbound(as: ByteBuffer.self) {
            do { try receiver.writeInbound(bytes) } catch {
                fault = fault ?? CertificateFault(error)
                if fault == nil { throw error }
            }
        }
    }
    for channel in channels {
        #expect((try channel.readInbound(as: ByteBuffer.self) != nil) == (fault == nil))
        channel.close(promise: nil)
        channel.embeddedEventLoop.advanceTime(by: .hours(1))
    }
    return fault
}
