import KafkaSecurity
import PostgresWire

/// Fuzz targets for the parsers of the PostgreSQL connectors.
let postgresTargets = [
    FuzzTarget("postgres-messages", fuzzMessages), FuzzTarget("postgres-text", fuzzText),
]

/// Checks that splitting is independent of fragmentation, and passes the messages to the parsers
/// of the handshake, of results and of logical replication.
private func fuzzMessages(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    var whole = MessageSplitter()
    var pieces = MessageSplitter()
    var messages: [ServerMessage] = []
    for byte in bytes {
        guard let more = try? pieces.take([byte]) else { break }
        messages += more
    }
    if let together = try? whole.take(bytes) {
        require(
            together.elementsEqual(messages) { $0.kind == $1.kind && $0.body == $1.body },
            "the messages depend on how the input was split")
    }
    var handshake = PostgresHandshake(
        user: "u", password: Secret("p"), database: "d", parameters: [], nonce: "nonce")
    // Each further SCRAM exchange would only repeat its slow key derivation.
    for message in messages.prefix(5) { _ = try? handshake.take(message) }
    for row in messages.flatMap({ (try? rows(in: $0)) ?? [] }) {
        for index in 0...row.count { _ = row[index].string }
    }
}

private func rows(in message: ServerMessage) throws(PostgresError) -> [RowText] {
    switch message.kind {
    case .errorResponse: _ = message.error.isRetriable
    case .rowDescription: _ = try ResultColumn.columns(rowDescription: message.body)
    case .dataRow: return [try RowText(dataRow: message.body)]
    case .copyData:
        guard case .data(let start, let change) = try ReplicationFrame(message.body) else { break }
        require(LSN(start.description) == start, "an LSN changed in a round trip")
        switch change {
        case .insert(_, let row): return [row]
        case .update(_, let old, let row): return [old?.row ?? row, row]
        case .delete(_, let old): return [old.row]
        default: break
        }
    default: break
    }
    return []
}

/// Parses the input as a value of each type that has a syntax of its own.
private func fuzzText(_ bytes: RawSpan) {
    // As in a row, the slice does not start at index 0.
    let text = ([0] + bytes.toArray()).dropFirst()
    require(ColumnText.elements(text).count <= text.count, "an array has more elements than bytes")
    require(ColumnText.bits(text).last != 0, "a bit string has a trailing zero byte")
    _ = (
        ColumnText.hstore(text), ColumnText.bytes(text), LSN(String(decoding: text, as: UTF8.self))
    )
    var timestamp = TimeText(text)
    var time = TimeText(text)
    var interval = TimeText(text)
    _ = (timestamp.epochDay(), timestamp.time(), time.time() - time.zone())
    _ = (interval.intervalText(), interval.interval())
}
