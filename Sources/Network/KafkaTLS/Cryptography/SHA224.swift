import Crypto

/// SHA-224 (FIPS 180-4), which Java accepts in certificates and stores, and swift-crypto lacks.
struct SHA224: HashFunction {
    struct Digest: Crypto.Digest {
        static let byteCount = 28
        fileprivate let bytes: [UInt8]

        func withUnsafeBytes<Result>(
            _ body: (UnsafeRawBufferPointer) throws -> Result
        ) rethrows -> Result {
            try bytes.withUnsafeBytes(body)
        }
    }

    static let blockByteCount = 64
    private var message: [UInt8] = []

    mutating func update(bufferPointer: UnsafeRawBufferPointer) { message += bufferPointer }

    func finalize() -> Digest {
        var padded = message + [0x80]
        while padded.count % Self.blockByteCount != 56 { padded.append(0) }
        padded += UInt64(message.count * 8).bigEndianBytes
        var state: [UInt32] = [
            0xC105_9ED8, 0x367C_D507, 0x3070_DD17, 0xF70E_5939, 0xFFC0_0B31, 0x6858_1511,
            0x64F9_8FA7, 0xBEFA_4FA4,
        ]
        for start in stride(from: 0, to: padded.count, by: Self.blockByteCount) {
            let words = (0..<16).map { UInt32(bigEndianBytes: padded[(start + 4 * $0)...]) }
            state = zip(state, Self.compress(state, words)).map { $0 &+ $1 }
        }
        return Digest(bytes: state.prefix(7).flatMap(\.bigEndianBytes))
    }

    private static func compress(_ start: [UInt32], _ block: [UInt32]) -> [UInt32] {
        func mix(_ word: UInt32, _ rotations: Int...) -> UInt32 {
            rotations.reduce(0) { $0 ^ word.rotatedRight(by: $1) }
        }
        var state = start
        var words = block
        for index in 16..<64 {
            let early = words[index - 15]
            let late = words[index - 2]
            let first: UInt32 = mix(early, 7, 18) ^ (early >> 3)
            let second: UInt32 = mix(late, 17, 19) ^ (late >> 10)
            words.append(words[index - 16] &+ first &+ words[index - 7] &+ second)
        }
        for (word, constant) in zip(words, constants) {
            let a = state[0]
            let b = state[1]
            let c = state[2]
            let e = state[4]
            let f = state[5]
            let g = state[6]
            let choice: UInt32 = (e & f) ^ (~e & g)
            let majority: UInt32 = (a & b) ^ (a & c) ^ (b & c)
            let sum: UInt32 = state.removeLast() &+ mix(e, 6, 11, 25) &+ choice &+ constant &+ word
            state[3] &+= sum
            state.insert(sum &+ mix(a, 2, 13, 22) &+ majority, at: 0)
        }
        return state
    }

    private static let constants: [UInt32] = [
        0x428A2F98, 0x71374491, 0xB5C0FBCF, 0xE9B5DBA5, 0x3956C25B, 0x59F111F1, 0x923F82A4,
        0xAB1C5ED5, 0xD807AA98, 0x12835B01, 0x243185BE, 0x550C7DC3, 0x72BE5D74, 0x80DEB1FE,
        0x9BDC06A7, 0xC19BF174, 0xE49B69C1, 0xEFBE4786, 0x0FC19DC6, 0x240CA1CC, 0x2DE92C6F,
        0x4A7484AA, 0x5CB0A9DC, 0x76F988DA, 0x983E5152, 0xA831C66D, 0xB00327C8, 0xBF597FC7,
        0xC6E00BF3, 0xD5A79147, 0x06CA6351, 0x14292967, 0x27B70A85, 0x2E1B2138, 0x4D2C6DFC,
        0x53380D13, 0x650A7354, 0x766A0ABB, 0x81C2C92E, 0x92722C85, 0xA2BFE8A1, 0xA81A664B,
        0xC24B8B70, 0xC76C51A3, 0xD192E819, 0xD6990624, 0xF40E3585, 0x106AA070, 0x19A4C116,
        0x1E376C08, 0x2748774C, 0x34B0BCB5, 0x391C0CB3, 0x4ED8AA4A, 0x5B9CCA4F, 0x682E6FF3,
        0x748F82EE, 0x78A5636F, 0x84C87814, 0x8CC70208, 0x90BEFFFA, 0xA4506CEB, 0xBEF9A3F7,
        0xC67178F2,
    ]
}
