import TLSRecords
import Testing

/// The rules of RFC 8446 for the headers and contents of protected records.
@Suite struct RecordParsingTests {
    private typealias Event = RecordContents.Event

    private func events(_ records: [[UInt8]], isClient: Bool = true) throws -> [Event] {
        var contents = RecordContents(isClient: isClient)
        var found: [Event] = []
        for record in records { found.append(try contents.take(record.span.bytes)) }
        return found
    }

    private func alert(_ body: () throws -> Void) -> Alert? {
        do { try body() } catch RecordFault.invalid(_, let alert) { return alert } catch {
            Issue.record(error)
        }
        return nil
    }

    private func split(_ parts: [[UInt8]]) throws -> [[UInt8]] {
        var splitter = RecordSplitter()
        var found: [[UInt8]] = []
        for part in parts {
            try splitter.add(part.span.bytes) { record, _ in
                found.append(record.withUnsafeBytes { Array($0) })
                return true
            }
        }
        return found
    }

    private func record(length: Int) -> [UInt8] {
        let header: [UInt8] = [23, 3, 3, UInt8(length >> 8), UInt8(length & 255)]
        return header + [UInt8](repeating: 7, count: length)
    }

    private func ticket(_ length: Int) -> [UInt8] {
        [4, UInt8(length >> 16), UInt8(length >> 8 & 255), UInt8(length & 255)]
    }

    @Test func recordsSurviveEverySplit() throws {
        let records = [17, 40, 18].map(record)
        let stream = Array(records.joined())
        for cut in 0...stream.count {
            #expect(try split([Array(stream[..<cut]), Array(stream[cut...])]) == records)
        }
        #expect(try split(stream.map { [$0] }) == records)
    }

    @Test func headersAreValidatedBeforeTheirRecordArrives() throws {
        #expect(try split([record(length: 16_401)]).count == 1)
        let cases: [([UInt8], Alert)] = [
            (record(length: 16_402), .recordOverflow), (record(length: 16), .badRecordMAC),
            ([20, 3, 3, 0, 17], .unexpectedMessage), ([21, 3, 3, 0, 17], .unexpectedMessage),
            ([23, 3, 4, 0, 17], .protocolVersion),
        ]
        for (bytes, expected) in cases {
            #expect(alert { _ = try split([Array(bytes.prefix(5))]) } == expected)
            #expect(alert { _ = try split(bytes.prefix(5).map { [$0] }) } == expected)
        }
    }

    @Test func paddingIsRemovedButZerosInDataAreNot() throws {
        let found = try events([[1, 0, 0, 23, 0, 0], [0, 23], [23, 0]])
        #expect(found == [.data(count: 3), .data(count: 1), .ignored])
    }

    @Test func messagesMaySpanAndShareRecords() throws {
        let one = ticket(14) + [UInt8](repeating: 24, count: 14)
        let stream: [UInt8] = one + one + [24, 0, 0, 1, 1]
        for cut in 1..<stream.count {
            let parts: [[UInt8]] = [Array(stream[..<cut]) + [22], Array(stream[cut...]) + [22]]
            let found = try events(parts + [[5, 23]])
            #expect(found == [.ignored, .keyUpdate(isRequested: true), .data(count: 1)])
        }
        #expect(try events([ticket(131_337) + [22]]) == [.ignored])
    }

    @Test func onlyTwoAlertsAreNotErrors() throws {
        #expect(try events([[1, 90, 21], [1, 0, 21]]) == [.ignored, .closed])
        #expect(throws: RecordFault.alerted(100)) { try events([[1, 100, 21]]) }
        #expect(throws: RecordFault.alerted(48)) { try events([[2, 48, 21]]) }
    }

    @Test func invalidContentsAreRejected() {
        let cases: [([[UInt8]], Alert)] = [
            ([[0, 0]], .unexpectedMessage), ([[1, 20]], .unexpectedMessage),
            ([[22]], .unexpectedMessage), ([[1, 21]], .decodeError),
            ([[1, 0, 1, 0, 21]], .decodeError), ([[13, 0, 0, 9, 22]], .unexpectedMessage),
            ([[24, 0, 0, 2, 22]], .decodeError), ([[24, 0, 0, 1, 2, 22]], .illegalParameter),
            ([[24, 0, 0, 1, 0, 24, 22]], .unexpectedMessage),
            ([[24, 0, 22], [1, 23]], .unexpectedMessage),
            ([[24, 0, 22], [23]], .unexpectedMessage),
            ([ticket(13) + [22]], .decodeError), ([ticket(131_338) + [22]], .decodeError),
        ]
        for (records, expected) in cases {
            #expect(alert { _ = try events(records) } == expected, "\(records)")
        }
        let toServer = alert { _ = try events([ticket(14) + [22]], isClient: false) }
        #expect(toServer == .unexpectedMessage)
    }

    @Test(arguments: [[23], [24, 0, 0, 1, 0, 22], [1, 90, 21]] as [[UInt8]])
    func recordsWithoutDataAreLimited(record: [UInt8]) throws {
        let flood = [[UInt8]](repeating: record, count: RecordContents.maxRecordsWithoutData)
        let data: [[UInt8]] = [[1, 23]]
        #expect(try events(flood + data + flood).count == 2 * flood.count + 1)
        #expect(alert { _ = try events(flood + [record]) } == .unexpectedMessage)
    }
}
