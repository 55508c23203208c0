import CertificateFormats

/// Verifies the RSA signatures that swift-crypto does not support (RFC 8017): PSS with any salt
/// length or mask function, and SHA-224. It handles no secrets.
struct RSAPublicKey {
    /// A number with as many digits as the modulus, starting with the least significant.
    private typealias Digits = [UInt64]

    /// The maximum size of a modulus, as in Java.
    static let maxBits = 16_384

    private let modulus: Digits
    private let bitCount: Int
    private let exponent: Int
    /// The negated inverse of the modulus, modulo 2^64.
    private let inverse: UInt64

    /// Parses a key in PKCS #1 format.
    ///
    /// - Throws: `FormatError`.
    init(_ der: [UInt8]) throws {
        let value = try ASN1Value(der)
        modulus = Self.digits(try value.child(0).content.drop { $0 == 0 })
        exponent = try value.child(1).integer()
        bitCount = 64 * modulus.count - (modulus.last?.leadingZeroBitCount ?? 0)
        guard let low = modulus.first, low & 1 == 1, exponent > 1, exponent & 1 == 1,
            (X509Certificate.minRSABits...Self.maxBits).contains(bitCount)
        else { throw FormatError.malformed }
        // Each step of Newton's method doubles the number of correct bits, starting from 3.
        var estimate = low
        for _ in 0..<5 { estimate &*= 2 &- low &* estimate }
        inverse = 0 &- estimate
    }

    /// Verifies a PKCS #1 v1.5 signature with SHA-224.
    func isValid(sha224 signature: [UInt8], for message: [UInt8]) -> Bool {
        guard let encoded = recover(signature) else { return false }
        let header: [UInt8] = [
            0, 0x30, 0x2D, 0x30, 0x0D, 6, 9, 0x60, 0x86, 0x48, 1, 0x65, 3, 4, 2, 4, 5, 0, 4, 0x1C,
        ]
        let tail = header + DigestAlgorithm.sha224.hash(message)
        let padding = [UInt8](repeating: 0xFF, count: encoded.count - tail.count - 2)
        return encoded == [0, 1] + padding + tail
    }

    /// Verifies a PSS signature (RFC 8017, 9.1.2).
    func isValid(pss signature: [UInt8], for message: [UInt8], _ parameters: PSSParameters) -> Bool
    {
        let digest = parameters.digest.hash(message)
        // The encoded message has one bit fewer than the modulus.
        let topBits = (bitCount - 1) % 8
        guard var block = recover(signature), block[0] >> topBits == 0, block.popLast() == 0xBC
        else { return false }
        if topBits == 0 { block.removeFirst() }
        let seed = Array(block.suffix(digest.count))
        block.removeLast(digest.count)
        var mask: [UInt8] = []
        var counter: UInt32 = 0
        while mask.count < block.count {
            mask += parameters.maskDigest.hash(seed + counter.bigEndianBytes)
            counter += 1
        }
        if topBits > 0 { mask[0] &= 0xFF >> (8 - topBits) }
        var salt = zip(block, mask).map { $0 ^ $1 }.drop { $0 == 0 }
        guard salt.popFirst() == 1, salt.count == parameters.saltLength else { return false }
        return parameters.digest.hash([UInt8](repeating: 0, count: 8) + digest + salt) == seed
    }

    /// Raises a signature to the public exponent. Returns `nil` if it is out of range.
    private func recover(_ signature: [UInt8]) -> [UInt8]? {
        let base = Self.digits(signature[...])
        guard signature.count == (bitCount + 7) / 8, isReduced(base) else { return nil }
        // Convert to Montgomery form by doubling.
        var factor = base
        for _ in 0..<(64 * modulus.count) {
            var carry: UInt64 = 0
            for index in factor.indices {
                let digit = factor[index]
                factor[index] = digit << 1 | carry
                carry = digit >> 63
            }
            reduce(&factor, carry: carry)
        }
        var power = factor
        for bit in (0..<(Int.bitWidth - 1 - exponent.leadingZeroBitCount)).reversed() {
            power = product(power, power)
            // The exponent is odd, and its last multiplication leaves Montgomery form.
            if exponent >> bit & 1 == 1 { power = product(power, bit == 0 ? base : factor) }
        }
        return power.reversed().flatMap(\.bigEndianBytes).suffix(signature.count)
    }

    /// Returns the Montgomery product of two reduced numbers.
    private func product(_ left: Digits, _ right: Digits) -> Digits {
        let count = modulus.count
        var sum = Digits(repeating: 0, count: 2 * count + 1)
        func add(_ number: Digits, times digit: UInt64, at offset: Int) {
            var carry: UInt128 = 0
            var index = 0
            while index < count || carry > 0 {
                if index < count { carry += UInt128(number[index]) * UInt128(digit) }
                carry += UInt128(sum[offset + index])
                sum[offset + index] = UInt64(truncatingIfNeeded: carry)
                carry >>= 64
                index += 1
            }
        }
        for offset in 0..<count {
            add(left, times: right[offset], at: offset)
            add(modulus, times: sum[offset] &* inverse, at: offset)
        }
        var result = Array(sum[count..<(2 * count)])
        reduce(&result, carry: sum[2 * count])
        return result
    }

    /// Reduces a number below twice the modulus, whose additional top digit is `carry`.
    private func reduce(_ number: inout Digits, carry: UInt64) {
        guard carry > 0 || !isReduced(number) else { return }
        var borrows = false
        for index in number.indices {
            let (difference, overflows) = number[index].subtractingReportingOverflow(modulus[index])
            number[index] = borrows ? difference &- 1 : difference
            borrows = overflows || (borrows && difference == 0)
        }
    }

    private func isReduced(_ number: Digits) -> Bool {
        number.reversed().lexicographicallyPrecedes(modulus.reversed())
    }

    private static func digits(_ bytes: ArraySlice<UInt8>) -> Digits {
        stride(from: 0, to: bytes.count, by: 8).map {
            UInt64(bigEndianBytes: bytes.dropLast($0).suffix(8))
        }
    }
}
