import KafkaText
import Testing

@testable import MartletParquet

@Suite struct EncodingTests {
    /// The example of the format's specification: 0 to 7 in three bits each.
    @Test func encodesRunsAndBitPackedGroups() {
        #expect(RLEBitPacking.encode(Array(0..<8), width: 3) == [0x03, 0x88, 0xc6, 0xfa])
        #expect(RLEBitPacking.encode(Array(repeating: 4, count: 100), width: 3) == [0xc8, 0x01, 4])
        // Values from the run fill up the preceding bit-packed group.
        #expect(
            RLEBitPacking.encode([1, 0] + Array(repeating: 1, count: 20), width: 1)
                == [0x03, 0b1111_1101, 28, 1])
        #expect(RLEBitPacking.encode([1, 0, 1], width: 1) == [0x03, 0b101])
        #expect(RLEBitPacking.encode([300], width: 9) == [0x03, 0x2c, 1, 0, 0, 0, 0, 0, 0, 0])
        #expect(RLEBitPacking.encode([Int](), width: 1) == [])
        #expect([0, 1, 2, 3, 4, 255, 256].map(RLEBitPacking.width) == [0, 1, 2, 2, 3, 8, 9])
    }

    /// Examples of the format's specification.
    @Test func decodesHybridAndDeltaEncodings() throws {
        for (numbers, width) in [([UInt32](0..<8), 3), ([4, 4, 4, 4, 4, 4, 4, 4, 4, 1, 300], 9)] {
            var cursor = ByteCursor(RLEBitPacking.encode(numbers, width: width), origin: 0)
            #expect(
                try RLEBitPacking.decode(&cursor, width: width, count: numbers.count) == numbers)
        }
        for width in 1...32 {
            let largest = UInt32.max >> (32 - width)
            let numbers = (0..<99).map { (index: UInt32) in largest / (max(21, index % 40) - 20) }
            var cursor = ByteCursor(RLEBitPacking.encode(numbers, width: width), origin: 0)
            #expect(try RLEBitPacking.decode(&cursor, width: width, count: 99) == numbers)
        }
        // Encodes 7, 5, 3, 1, 2, 3, 4, 5 in blocks of 8 with one miniblock, a minimum delta of -2
        // and two bits per delta.
        var cursor = ByteCursor([8, 1, 8, 14, 3, 2, 0b1100_0000, 0b0011_1111], origin: 0)
        #expect(try RLEBitPacking.deltas(&cursor, 8) == [7, 5, 3, 1, 2, 3, 4, 5])
        cursor = ByteCursor([8, 1, 8, 14, 3, 2, 0, 0], origin: 0)
        #expect(throws: DataError.self) { try RLEBitPacking.deltas(&cursor, 7) }
    }

    /// The block encodes "abcabcabc" and a final literal.
    @Test func decompressesLZ4Blocks() throws {
        let block: [UInt8] = [0x32, 97, 98, 99, 3, 0, 0x10, 33]
        #expect(try PageDecompression.lz4Block(block[...], size: 10) == Array("abcabcabc!".utf8))
        #expect(throws: DataError.self) { try PageDecompression.lz4Block(block[...], size: 9) }
        #expect(throws: DataError.self) { try PageDecompression.lz4Block([0x02, 3, 0], size: 10) }
    }
}
