import CertificateFormats
import Crypto
import CryptoExtras

extension PasswordEncrypted.Cipher {
    /// The size of a key in bytes.
    var keySize: Int {
        switch self {
        case .rc2With40Bits, .rc4With40Bits: 5
        case .des: 8
        case .aes128, .twoKeyTripleDES, .rc2With128Bits, .rc4With128Bits: 16
        case .aes192, .tripleDES: 24
        case .aes256: 32
        }
    }

    /// The size of an initialization vector in bytes.
    var vectorSize: Int {
        switch self {
        case .rc4With40Bits, .rc4With128Bits: 0
        case .des, .tripleDES, .twoKeyTripleDES, .rc2With40Bits, .rc2With128Bits: 8
        case .aes128, .aes192, .aes256: 16
        }
    }

    /// Returns `nil` if a size or the padding is invalid.
    ///
    /// - Parameter secret: the key followed by the initialization vector.
    func decrypt(_ data: [UInt8], secret: [UInt8]) -> [UInt8]? {
        guard secret.count == keySize + vectorSize, !data.isEmpty,
            data.count.isMultiple(of: max(1, vectorSize))
        else { return nil }
        let key = Array(secret.prefix(keySize))
        let vector = secret.dropFirst(keySize)
        switch self {
        case .aes128, .aes192, .aes256:
            let key = SymmetricKey(data: key)
            return try? Array(AES._CBC.decrypt(data, using: key, iv: .init(ivBytes: vector)))
        case .des, .tripleDES, .twoKeyTripleDES:
            return Self.decryptCBC(data, vector, DES(key: key).decrypt)
        case .rc2With40Bits, .rc2With128Bits:
            return Self.decryptCBC(data, vector, RC2(key: key).decrypt)
        case .rc4With40Bits, .rc4With128Bits: return Self.decryptRC4(data, key)
        }
    }

    private static func decryptCBC(
        _ data: [UInt8], _ vector: ArraySlice<UInt8>, _ decrypt: (UInt64) -> UInt64
    ) -> [UInt8]? {
        var previous = UInt64(bigEndianBytes: vector)
        var plain: [UInt8] = []
        for start in stride(from: 0, to: data.count, by: 8) {
            let block = UInt64(bigEndianBytes: data[start...])
            plain += (decrypt(block) ^ previous).bigEndianBytes
            previous = block
        }
        guard let padding = plain.last, (1...8).contains(padding),
            plain.suffix(Int(padding)).allSatisfy({ $0 == padding })
        else { return nil }
        return plain.dropLast(Int(padding))
    }

    private static func decryptRC4(_ data: [UInt8], _ key: [UInt8]) -> [UInt8] {
        var state = Array(UInt8.min...UInt8.max)
        var first: UInt8 = 0
        var second: UInt8 = 0
        for index in state.indices {
            second &+= state[index] &+ key[index % key.count]
            state.swapAt(index, Int(second))
        }
        second = 0
        return data.map { byte in
            first &+= 1
            second &+= state[Int(first)]
            state.swapAt(Int(first), Int(second))
            let sum: UInt8 = state[Int(first)] &+ state[Int(second)]
            return byte ^ state[Int(sum)]
        }
    }
}
