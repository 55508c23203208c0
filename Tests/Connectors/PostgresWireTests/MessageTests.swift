import Testing

@testable import PostgresWire

@Suite struct MessageTests {
    private let ready: [UInt8] = [90, 0, 0, 0, 5, 73]
    private let row: [UInt8] = [68, 0, 0, 0, 15, 0, 2, 0, 0, 0, 1, 55, 255, 255, 255, 255]

    @Test func parsesFragmentedMessages() throws {
        let bytes = row + ready
        for size in 1...bytes.count {
            var splitter = MessageSplitter()
            var messages: [ServerMessage] = []
            for start in stride(from: 0, to: bytes.count, by: size) {
                messages += try splitter.take(bytes[start..<min(start + size, bytes.count)])
            }
            #expect(messages.map(\.kind) == [.dataRow, .readyForQuery])
            let values = try RowText(dataRow: messages[0].body)
            #expect(values.count == 2 && values[0].string == "7" && values[1] == .null)
        }
    }

    @Test func rejectsOtherProtocols() {
        var splitter = MessageSplitter()
        #expect(throws: PostgresError.self) { try splitter.take(Array("HTTP/1.1 400".utf8)) }
    }

    @Test func rejectsTruncatedRow() {
        for count in 0..<11 {
            #expect(throws: PostgresError.self) {
                try RowText(dataRow: Array(row[5..<5 + min(count, 6)]))
            }
        }
    }

    @Test func parsesAndFormatsLSN() {
        let place = LSN("16/B374D848")
        #expect(place?.rawValue == 0x16_B374_D848 && place?.description == "16/B374D848")
        #expect(LSN("16") == nil && LSN("x/1") == nil)
    }

    @Test func includesServerHintInError() {
        let fields = ["SERROR", "C42P01", "Mno table", "Hmake it"]
        let body: [UInt8] = fields.reduce(into: []) { $0 += Array($1.utf8) + [0] } + [0]
        let error = ServerMessage(.errorResponse, body).error
        #expect(error.code == "42P01" && !error.isRetriable)
        #expect(error.description == "PostgreSQL error: no table (42P01); make it")
    }
}
