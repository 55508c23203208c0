import KafkaText
import Testing

@testable import SchemaLanguages

@Suite struct AvroCursorTests {
    private func cursor(_ numbers: Int64..., then bytes: [UInt8] = []) -> AvroCursor {
        var encoded: [UInt8] = []
        for number in numbers { encoded.append(zigZag: number) }
        return AvroCursor(encoded + bytes)
    }

    private func expectError(
        _ reason: String, isTruncated: Bool = false, _ cursor: AvroCursor,
        _ read: (inout AvroCursor) throws -> Any?
    ) {
        var cursor = cursor
        let error = #expect(throws: DataError.self) { try read(&cursor) }
        #expect(error?.description.contains(reason) == true, "\(reason)")
        #expect(cursor.isTruncated == isTruncated, "\(reason)")
    }

    @Test func aLongHasAtMost64BitsAnd10Bytes() throws {
        let zeros = [UInt8](repeating: 0x80, count: 9)
        var valid = cursor(.min, .max, -1, then: zeros + [0])
        for expected in [Int.min, .max, -1, 0] { #expect(try valid.long() == expected) }
        try valid.expectEnd()
        expectError("exceeds 64 bits", AvroCursor(zeros + [2])) { try $0.long() }
        expectError("exceeds 64 bits", AvroCursor(zeros + [0x80, 0])) { try $0.long() }
        expectError("at byte 9: a number is truncated", isTruncated: true, AvroCursor(zeros)) {
            try $0.long()
        }
    }

    @Test func aLengthIsAtMostTheRemainingBytes() throws {
        var valid = cursor(0, 2, then: [7, 8])
        #expect(try valid.content() == [])
        #expect(try valid.content() == [7, 8])
        for length in [3, Int64.max] {
            expectError("but 2 remain", isTruncated: true, cursor(length, then: [7, 8])) {
                try $0.content()
            }
        }
        expectError("-1 is not a valid length", cursor(-1, then: [7])) { try $0.content() }
    }

    @Test func fixedWidthValuesAreLittleEndian() throws {
        var valid = AvroCursor([1, 0, 0, 0xc0, 0x3f, 0, 0, 0, 0, 0, 0, 0x04, 0xc0])
        #expect(try valid.byte() == 1)
        #expect(try valid.float() == 1.5)
        #expect(try valid.double() == -2.5)
        expectError("expected 1 bytes", isTruncated: true, valid) { try $0.byte() }
        expectError("expected 4 bytes", isTruncated: true, AvroCursor([0, 0, 0])) { try $0.float() }
        expectError("but 7 remain", isTruncated: true, AvroCursor(valid.bytes, at: 6)) {
            try $0.double()
        }
    }

    @Test func anIndexIsLessThanTheCount() throws {
        var valid = cursor(2, 2)
        #expect(try valid.branch(of: 3) == 2)
        #expect(try valid.symbol(of: 3) == 2)
        for index: Int64 in [-1, 3] {
            expectError("no branch with index \(index)", cursor(index)) { try $0.branch(of: 3) }
            expectError("no symbol with index \(index)", cursor(index)) { try $0.symbol(of: 3) }
        }
    }

    @Test func aNegativeBlockCountIsFollowedByASize() throws {
        var valid = cursor(2, -3, 100, .min, 0, 0)
        for expected in [2, 3, Int.max, nil] { #expect(try valid.blockCount() == expected) }
        try valid.expectEnd()
        expectError("truncated", isTruncated: true, cursor(-3)) { try $0.blockCount() }
    }

    @Test func trailingBytesAreAnError() {
        expectError("1 bytes remain", cursor(0)) { try $0.expectEnd() }
    }
}
