import ConnectCore
import KafkaText
import PostgresWire
import Testing

@testable import PostgresConnector

/// Covers cases that real servers and Debezium's records do not exercise in the client tests.
@Suite struct TextTests {
    private func bytes(_ text: String) -> ArraySlice<UInt8> { Array(text.utf8)[...] }

    @Test func convertsBetweenDatesAndEpochDays() {
        for days: Int64 in [-800_000, -719_469, -719_468, -1, 0, 11_016, 18_321, 3_670_687] {
            let date = CalendarDate(epochDay: Int(days))
            #expect(CalendarDate.days(date.year, date.month, date.day) == Int(days))
        }
        var reader = TimeText(bytes("0044-03-15 BC"))
        let date = reader.epochDay()
        #expect(date == -735_160 && ISOTime.text(epochDay: date) == "-0043-03-15")
    }

    @Test func arraysAreReadWithQuotesNullsAndBounds() {
        let elements = ColumnText.elements(bytes(#"[0:3]={a,"b \"c\",",NULL,{1,2}}"#))
        #expect(
            elements.map { $0.map { String(decoding: $0.text, as: UTF8.self) } }
                == ["a", #"b "c","#, nil, "{1,2}"])
        #expect(elements.last??.isArray == true)
        #expect(ColumnText.elements(bytes("{}")).isEmpty)
    }

    /// Changes that the table snapshot included must not be emitted again, and no others may be
    /// skipped.
    @Test func roundTripsTransactionVisibility() throws {
        let end = LSN(500)
        let high: UInt64 = 3 << 32
        let visible = try #require(
            VisibleTransactions(
                snapshot: "\(high + 10):\(high + 20):\(high + 10),\(high + 14)", end: end))
        #expect([9, 11, 19].allSatisfy { visible.contains($0) })
        #expect([10, 14, 20, 21].allSatisfy { !visible.contains($0) })
        // Covers transaction ids assigned before the low 32 bits wrapped around.
        #expect(visible.contains(.max - 5))
        #expect(VisibleTransactions(visible.description) == visible)
    }

    @Test(arguments: [
        ("jdbc:postgresql://db:5433/shop?sslmode=require&user=me", "db:5433/shop by me"),
        ("jdbc:postgresql://[::1]/my%20shop", "::1:5432/my shop by you"),
        ("jdbc:postgresql:shop", "localhost:5432/shop by you"),
        ("jdbc:postgresql://db/", "db:5432/you by you"),
        ("jdbc:postgresql://db/shop?=&=sslmode&", "db:5432/shop by you"),
    ])
    func parsesJDBCURLsAsDriverDoes(text: String, meaning: String) throws {
        let address = try PostgresAddress(
            jdbc: text, user: text.contains("user=") ? nil : "you", password: nil)
        #expect(
            "\(address.host):\(address.port)/\(address.database) by \(address.user)" == meaning)
    }

    @Test func roundTripsLogPositions() {
        var position = LogPosition(
            lastCommit: LSN(7), place: LSN(.max - 3), transaction: .max, time: 12)
        position.event = 4
        #expect(LogPosition(position.offset) == position)
        // As Debezium stores it.
        let theirs: ConnectMap = [
            "lsn_proc": .int64(27), "messageType": "INSERT", "lsn_commit": .int64(25),
            "lsn": .int64(27), "txId": .int64(765), "ts_usec": .int64(3),
        ]
        let found = LogPosition(theirs)
        #expect(found?.place == LSN(27) && found?.lastCommit == LSN(25) && found?.event == 0)
    }
}
