import RecordDigests

/// The hash of a record key in the cleaner's offset map: SipHash-2-4 with a 128-bit output.
///
/// A collision would make the cleaner drop a live record. The hash is keyed so that producers,
/// which do not know the secret, cannot search for collisions.
struct KeyHash: Equatable, Sendable {
    var high: UInt64
    var low: UInt64

    /// The hash key for one cleaning pass.
    struct Secret: Sendable {
        let k0: UInt64
        let k1: UInt64

        init(k0: UInt64, k1: UInt64) {
            self.k0 = k0
            self.k1 = k1
        }
        init(using generator: inout some RandomNumberGenerator) {
            self.init(k0: generator.next(), k1: generator.next())
        }
    }

    init(_ key: [UInt8], _ secret: Secret) {
        var hash = SipHash(k0: secret.k0, k1: secret.k1)
        hash.absorb(key)
        (low, high) = hash.finish()
    }
}
