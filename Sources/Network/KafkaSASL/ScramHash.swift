/// The hash function of a SCRAM mechanism.
public enum ScramHash: Sendable, Equatable {
    case sha256
    case sha512

    /// The accepted iteration counts, which are the range that Kafka's brokers store. Fewer would
    /// make it cheap to guess the password from a captured message; more would let a server waste
    /// the client's CPU time.
    public static let iterations = 4096...16_384
}

/// The cryptography that a SCRAM client needs. `KafkaSecurity` supplies it, so that this module and
/// the client's state machines build without a cryptography library.
public struct ScramProver: Sendable, Equatable {
    /// Returns `ClientProof` and `ServerSignature` for an `AuthMessage` (RFC 5802, section 3).
    package typealias Prove =
        @Sendable (_ password: [UInt8], _ salt: [UInt8], _ iterations: Int, _ message: [UInt8]) -> (
            client: [UInt8], serverSignature: [UInt8]
        )

    let hash: ScramHash
    let prove: Prove

    package init(_ hash: ScramHash, prove: @escaping Prove) {
        self.hash = hash
        self.prove = prove
    }

    public static func == (a: ScramProver, b: ScramProver) -> Bool { a.hash == b.hash }
}
