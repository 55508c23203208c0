/// DES and Triple DES (FIPS 46-3), only for decrypting stores. It does not run in constant time.
struct DES {
    /// The 16 round keys of each pass, in the order of their use.
    private let passes: [[UInt64]]

    /// - Parameter key: 8 bytes for DES, and 16 or 24 for Triple DES.
    init(key: [UInt8]) {
        let keys = stride(from: 0, to: key.count, by: 8).map {
            Self.roundKeys(UInt64(bigEndianBytes: key[$0...]))
        }
        let last = Array(keys[0].reversed())
        passes = keys.count == 1 ? [last] : [keys[2 % keys.count].reversed(), keys[1], last]
    }

    /// Decrypts one big-endian block.
    func decrypt(_ block: UInt64) -> UInt64 {
        let permuted = Self.select(Self.initialPermutation, of: block, width: 64)
        var left = UInt32(permuted >> 32)
        var right = UInt32(truncatingIfNeeded: permuted)
        for keys in passes {
            for key in keys {
                left ^= Self.round(right, key)
                swap(&left, &right)
            }
            swap(&left, &right)
        }
        return Self.select(Self.finalPermutation, of: UInt64(left) << 32 | UInt64(right), width: 64)
    }

    private static func round(_ half: UInt32, _ key: UInt64) -> UInt32 {
        var output: UInt64 = 0
        for box in 0..<8 {
            let expanded = UInt64(half.rotatedRight(by: (59 - 4 * box) % 32))
            let keyBits: UInt64 = key >> (42 - 6 * box)
            let input = Int((expanded ^ keyBits) & 63)
            let row: Int = (input >> 4 & 2) | (input & 1)
            let column: Int = input >> 1 & 15
            let digits: UInt64 = boxes[4 * box + row] >> (60 - 4 * column)
            output = output << 4 | digits & 15
        }
        return UInt32(select(roundPermutation, of: output, width: 32))
    }

    private static func roundKeys(_ key: UInt64) -> [UInt64] {
        var halves = select(firstChoice, of: key, width: 64)
        let topBits: UInt64 = 0x80_0000_0800_0000
        return (0..<16).map { round in
            // Rotate both halves of 28 bits to the left.
            for _ in 0..<([0, 1, 8, 15].contains(round) ? 1 : 2) {
                halves = (halves & ~topBits) << 1 | (halves & topBits) >> 27
            }
            return select(secondChoice, of: halves, width: 56)
        }
    }

    /// Returns the listed bits of `value`, where 1 is the most significant of `width` bits.
    private static func select(_ bits: [UInt8], of value: UInt64, width: UInt8) -> UInt64 {
        var selected: UInt64 = 0
        for bit in bits { selected = selected << 1 | (value >> UInt64(width - bit)) & 1 }
        return selected
    }

    private static let initialPermutation: [UInt8] = [
        58, 50, 42, 34, 26, 18, 10, 2, 60, 52, 44, 36, 28, 20, 12, 4, 62, 54, 46, 38, 30, 22, 14, 6,
        64, 56, 48, 40, 32, 24, 16, 8, 57, 49, 41, 33, 25, 17, 9, 1, 59, 51, 43, 35, 27, 19, 11, 3,
        61, 53, 45, 37, 29, 21, 13, 5, 63, 55, 47, 39, 31, 23, 15, 7,
    ]
    private static let finalPermutation: [UInt8] = [
        40, 8, 48, 16, 56, 24, 64, 32, 39, 7, 47, 15, 55, 23, 63, 31, 38, 6, 46, 14, 54, 22, 62, 30,
        37, 5, 45, 13, 53, 21, 61, 29, 36, 4, 44, 12, 52, 20, 60, 28, 35, 3, 43, 11, 51, 19, 59, 27,
        34, 2, 42, 10, 50, 18, 58, 26, 33, 1, 41, 9, 49, 17, 57, 25,
    ]
    private static let roundPermutation: [UInt8] = [
        16, 7, 20, 21, 29, 12, 28, 17, 1, 15, 23, 26, 5, 18, 31, 10, 2, 8, 24, 14, 32, 27, 3, 9, 19,
        13, 30, 6, 22, 11, 4, 25,
    ]
    private static let firstChoice: [UInt8] = [
        57, 49, 41, 33, 25, 17, 9, 1, 58, 50, 42, 34, 26, 18, 10, 2, 59, 51, 43, 35, 27, 19, 11, 3,
        60, 52, 44, 36, 63, 55, 47, 39, 31, 23, 15, 7, 62, 54, 46, 38, 30, 22, 14, 6, 61, 53, 45,
        37, 29, 21, 13, 5, 28, 20, 12, 4,
    ]
    private static let secondChoice: [UInt8] = [
        14, 17, 11, 24, 1, 5, 3, 28, 15, 6, 21, 10, 23, 19, 12, 4, 26, 8, 16, 7, 27, 20, 13, 2, 41,
        52, 31, 37, 47, 55, 30, 40, 51, 45, 33, 48, 44, 49, 39, 56, 34, 53, 46, 42, 50, 36, 29, 32,
    ]
    /// The four rows of each S-box, with one hexadecimal digit for each column.
    private static let boxes: [UInt64] = [
        0xE4D12FB83A6C5907, 0x0F74E2D1A6CB9538, 0x41E8D62BFC973A50, 0xFC8249175B3EA06D,
        0xF18E6B34972DC05A, 0x3D47F28EC01A69B5, 0x0E7BA4D158C6932F, 0xD8A13F42B67C05E9,
        0xA09E63F51DC7B428, 0xD709346A285ECBF1, 0xD6498F30B12C5AE7, 0x1AD069874FE3B52C,
        0x7DE3069A1285BC4F, 0xD8B56F03472C1AE9, 0xA690CB7DF13E5284, 0x3F06A1D8945BC72E,
        0x2C417AB6853FD0E9, 0xEB2C47D150FA3986, 0x421BAD78F9C5630E, 0xB8C71E2D6F09A453,
        0xC1AF92680D34E75B, 0xAF427C9561DE0B38, 0x9EF528C3704A1DB6, 0x432C95FABE17608D,
        0x4B2EF08D3C975A61, 0xD0B7491AE35C2F86, 0x14BDC37EAF680592, 0x6BD814A7950FE23C,
        0xD2846FB1A93E50C7, 0x1FD8A374C56B0E92, 0x7B419CE206ADF358, 0x21E74A8DFC90356B,
    ]
}
