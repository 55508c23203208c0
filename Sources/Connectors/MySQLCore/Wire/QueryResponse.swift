/// A row of a result in the text protocol.
package struct TextRow: Sendable, Equatable {
    /// The values in column order; nil for NULL.
    package let values: [ArraySlice<UInt8>?]

    /// Returns a value as a string; nil for NULL, or if there is no such column.
    package subscript(index: Int) -> String? {
        values.indices.contains(index) ? values[index]?.utf8String : nil
    }
}

/// Parses the response to one COM_QUERY, packet by packet.
package struct QueryResponse: Sendable {
    /// The maximum number of columns in a result; a table has at most 4,096.
    package static let maxColumns = 16_384

    private enum State { case start, columns(Int), rows, done }
    private var state = State.start
    /// The names of the result's columns.
    package private(set) var columns: [String] = []

    package init() {}

    /// Whether the response has ended.
    package var isDone: Bool { if case .done = state { true } else { false } }

    /// Consumes a payload, and returns the row that it contains, if any.
    ///
    /// - Throws: `server` if the statement failed, which ends the response; `malformed`.
    package mutating func take(_ payload: ArraySlice<UInt8>) throws(MySQLError) -> TextRow? {
        if payload.first == 0xff {
            state = .done
            throw MySQLError(packet: payload)
        }
        var reader = PacketReader(payload)
        let isEnd = payload.first == 0xfe && payload.count < 9
        switch state {
        case .start:
            let count = try reader.packed()
            guard count <= Self.maxColumns else {
                throw .malformed("a result has \(count) columns")
            }
            state = count == 0 ? .done : .columns(count)
        case .columns(0):
            guard isEnd else { throw .malformed("a result has more columns than it declared") }
            state = .rows
        case .columns(let count):
            // The catalog, database, table and original table precede the name.
            for _ in 0..<4 { _ = try reader.packedBytes() }
            columns.append(try reader.packedBytes().utf8String)
            state = .columns(count - 1)
        case .rows where isEnd: state = .done
        case .rows: return try row(&reader)
        case .done: throw .malformed("a packet follows the end of a response")
        }
        return nil
    }

    private func row(_ reader: inout PacketReader) throws(MySQLError) -> TextRow {
        var values: [ArraySlice<UInt8>?] = []
        values.reserveCapacity(columns.count)
        for _ in columns.indices {
            if reader.next == 0xfb {
                try reader.skip(1)
                values.append(nil)
            } else {
                values.append(try reader.packedBytes())
            }
        }
        return TextRow(values: values)
    }
}
