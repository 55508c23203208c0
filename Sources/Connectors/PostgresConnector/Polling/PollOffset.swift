import ConnectCore
import MartletConnect

/// The read position in a table, stored with the same field names as in the JDBC connectors.
struct PollOffset: Sendable, Equatable {
    /// The highest value read from the incrementing column.
    var number: Int64?
    /// The timestamp of the last change, in µs since 1970.
    var time: Int64?

    init(number: Int64? = nil, time: Int64? = nil) {
        self.number = number
        self.time = time
    }

    init(_ offset: ConnectMap) {
        number = offset["incrementing"]?.integer
        guard let milliseconds = offset["timestamp"]?.integer else { return }
        time = milliseconds &* 1000
        if let nanoseconds = offset["timestamp_nanos"]?.integer {
            time = milliseconds.roundedDown(to: 1000) &* 1000 &+ nanoseconds / 1000
        }
    }

    /// The source offset; empty before the first row.
    var map: ConnectMap {
        var map = ConnectMap()
        if let number { map["incrementing"] = .int64(number) }
        if let time {
            let second = time.roundedDown(to: 1_000_000)
            map["timestamp"] = .int64(time.roundedDown(to: 1000) / 1000)
            map["timestamp_nanos"] = .int64((time - second) * 1000)
        }
        return map
    }

    /// Returns the source partitions under which a table's offset may be stored: the current form,
    /// then the forms that other versions of the JDBC source connectors use.
    static func partitions(of table: TableName, in database: String) -> [ConnectMap] {
        [
            partition(of: table), ["protocol": "1", "table": .string("\(database).\(table)")],
            ["protocol": "1", "table": .string(table.name)], ["table": .string(table.name)],
        ]
    }

    /// Returns a table's source partition. The keys are in Java's hash map order, because offsets
    /// are looked up by their serialized bytes.
    static func partition(of table: TableName) -> ConnectMap {
        ["protocol": "1", "table": .string(table.description)]
    }

    static let queryPartition: ConnectMap = ["query": "query"]
}
