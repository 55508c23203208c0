import Testing

@testable import MySQLCore

@Suite struct BinlogTests {
    private func event(_ type: UInt8, _ body: String, end: Int = 100, flags: Int = 0)
        -> ArraySlice<UInt8>
    {
        var bytes: [UInt8] = [0, 1, 0, 0, 0, type, 1, 0, 0, 0]
        bytes.append(19 + hex(body).count, size: 4)
        bytes.append(end, size: 4)
        bytes.append(flags, size: 2)
        return (bytes + hex(body))[...]
    }

    private func value(_ type: StoredType, _ digits: String) throws -> ColumnValue {
        var reader = PacketReader(hex(digits))
        defer { #expect(reader.isAtEnd) }
        return try ColumnValue(type, &reader)
    }

    @Test func rejectsAWrongChecksum() throws {
        var decoder = BinlogDecoder()
        _ = try decoder.event(event(15, "01 00000000"))
        #expect(throws: MySQLError.malformed("the event that ends at 100 has a wrong checksum")) {
            try decoder.event(event(16, "0000000000000000 00000000"))
        }
    }

    @Test func failsOnUnknownEventsUnlessTheyAreIgnorable() throws {
        var decoder = BinlogDecoder()
        #expect(try decoder.event(event(99, "", flags: 0x80)).range == 81..<100)
        #expect(throws: MySQLError.self) { try decoder.event(event(99, "")) }
    }

    @Test func onlyTheCommitOfATwoPhaseAlterHasItsStatement() throws {
        var decoder = BinlogDecoder()
        let cases = [
            ("29 02", 0), ("29 04", 1), ("29 08", 0), ("29 00", 1), ("2b 0200000000000000 04", 1),
        ]
        for (flags, size) in cases {
            _ = try decoder.event(event(162, "0100000000000000 00000000 " + flags))
            let decoded = try decoder.event(
                event(2, "01000000 00000000 00 0000 0000 00 41", flags: 4))
            guard case .query(let query) = decoded.body else { throw MySQLError.malformed("query") }
            #expect(query.statement.count == size && query.isThreadSpecific)
        }
    }

    /// Returns a zstd frame with events of one size, whose bodies are blocks of a repeated byte.
    private func payload(count: Int, blocks: Int, dropping: Int = 0) throws -> TransactionPayload {
        var event: [UInt8] = []
        event.append(19 << 3, size: 3)
        event += [0, 0, 0, 0, 28, 0, 0, 0, 0]
        event.append(19 + blocks << 17, size: 4)
        event += [0, 0, 0, 0, 0, 0]
        for _ in 0..<blocks { event += [2, 0, 0x10, 7] }
        let frame =
            hex("00 28b52ffd 00 38") + repeatElement(event, count: count).joined() + [1, 0, 0]
        var reader = PacketReader(frame.dropLast(dropping))
        return try TransactionPayload(&reader)
    }

    @Test func decompressesATransactionAbove1GiBOneEventAtATime() throws {
        let events = PayloadReader(try payload(count: 1030, blocks: 8))
        var sizes: [Int] = []
        while let event = try events.next() { sizes.append(event.count) }
        #expect(sizes == Array(repeating: 19 + 1 << 20, count: 1030))
    }

    @Test func rejectsATruncatedPayloadAndAnEventBeyondTheLimit() throws {
        let size = 19 + 1 << 17
        let whole = try payload(count: 1, blocks: 1)
        #expect(try PayloadReader(whole, maxEventSize: size).next()?.count == size)
        #expect(throws: MySQLError.self) { try PayloadReader(whole, maxEventSize: size - 1).next() }
        for dropping in [1, 3, 5] {
            let events = PayloadReader(try payload(count: 2, blocks: 1, dropping: dropping))
            #expect(throws: MySQLError.self) { while try events.next() != nil {} }
        }
    }

    @Test func onlyAnXATransactionWithTwoPhasesIsPrepared() throws {
        var decoder = BinlogDecoder()
        let xids = try ["00", "01"].map { flag -> String? in
            let body = try decoder.event(event(38, flag + "07000000 01000000 02000000 ab cdef"))
                .body
            return if case .prepare(let xid) = body { xid } else { nil }
        }
        #expect(xids == ["x'ab',x'cdef',7", nil])
    }

    @Test func positionsContinueBeyond4GiB() throws {
        var decoder = BinlogDecoder()
        _ = try decoder.event(event(16, "", end: 0xffff_fff0))
        #expect(try decoder.event(event(16, "", end: 3)).range == 0xffff_fff0..<0x1_0000_0003)
    }

    @Test func rejectsIncompleteRowImages() throws {
        var decoder = BinlogDecoder()
        let decoded = try decoder.event(event(23, "010000000000 0000 02 01 00 05"))
        guard case .rows(let rows) = decoded.body else { throw MySQLError.malformed("not rows") }
        #expect(throws: MySQLError.self) { try rows.images([.year, .year]) }
    }

    @Test func decodesValues() throws {
        #expect(
            try value(.decimal(precision: 14, scale: 4), "7ef204c72dfb2d")
                == .decimal("-1234567890.1234"))
        #expect(try value(.time(digits: 2), "7fffff ff") == .time(-10_000))
        #expect(try value(.oldTime, "59d8ff") == .time(-3_711_000_000))
        #expect(try value(.oldTimestamp, "3c000000") == .time(60_000_000))
        #expect(try value(.oldDateTime, "0000000000000000") == .invalidDate)
        #expect(try value(.date, "22640f") == .time(86_400_000_000))
    }

    @Test func limitsTheDepthOfJSON() throws {
        func nested(_ depth: Int) -> ArraySlice<UInt8> {
            [2] + Array(repeating: hex("0100 0000 02 0700"), count: depth - 1).flatMap { $0 }[...]
                + hex("0000 0000")
        }
        #expect(try BinaryJSON.text(of: nested(BinaryJSON.maxDepth)).count == 200)
        #expect(throws: MySQLError.self) {
            try BinaryJSON.text(of: nested(BinaryJSON.maxDepth + 1))
        }
    }

    @Test func rejectsJSONWhoseEntriesShareData() {
        let level = hex("0200 0000 02 0a00 02 0a00")
        let document = [2] + Array(repeating: level, count: 60).flatMap { $0 } + hex("0000 0000")
        #expect(throws: MySQLError.self) { try BinaryJSON.text(of: document[...]) }
    }
}
