import ChangeCapture
import ConnectorNetwork
import MySQLCore

/// The events of the binlog from an offset on, with compressed transactions unpacked.
final class BinlogStream {
    /// The server's error for a binlog that it cannot send.
    private static let unreadable = 1236

    private let connection: MySQLConnection
    private let waits: Bool
    private var decoder = BinlogDecoder()
    /// The events that were read to check the position.
    private var opening: [BinlogEvent] = []
    private var payloads: ArraySlice<ArraySlice<UInt8>> = []
    private var transaction: (payload: BinlogEvent, events: PayloadReader)?
    /// The stream of a prepared XA transaction whose events are read next, and its XA COMMIT.
    private var spliced: (stream: BinlogStream, commit: BinlogEvent)?
    /// Whether the end of the binlog was reached. Always false for a stream that waits.
    private(set) var hasEnded = false

    /// Starts streaming.
    ///
    /// - Parameter waits: whether the stream continues at the end of the binlog.
    /// - Throws: `MissingPosition` if the server does not have the offset.
    init(
        _ config: MySQLConfig, _ server: ServerStatus, from offset: BinlogOffset, waits: Bool = true
    ) async throws {
        connection = try await MySQLConnection.open(config.address, isForBinlog: true)
        self.waits = waits
        let request = try await prepare(config, server, offset)
        connection.socket.write(request)
        connection.socket.keepAlive(
            idleTimeout: config.binlogIdleTimeout.map { max($0, .seconds(2)) })
        connection.socket.wakeReader(
            every: min(config.capture.heartbeatInterval ?? .seconds(1), .seconds(1)))
        do { try await open(at: offset) } catch MySQLError.server(Self.unreadable, let message) {
            throw MissingPosition(
                reason: "the server cannot send its binlog from \(offset): \(message)")
        }
    }

    /// Configures the session, and returns the request for the binlog.
    private func prepare(
        _ config: MySQLConfig, _ server: ServerStatus, _ offset: BinlogOffset
    ) async throws -> [UInt8] {
        let period = min((config.binlogIdleTimeout ?? .seconds(60)) / 3, .seconds(3600))
        let nanoseconds = max(1, period.components.seconds) * 1_000_000_000
        var settings = config.binlogTimeouts.map { "\($0.name) = \($0.seconds)" }
        for role in ["master", "source"] {
            settings.append("@\(role)_binlog_checksum = @@global.binlog_checksum")
            settings.append("@\(role)_heartbeat_period = \(nanoseconds)")
        }
        if server.isMariaDB {
            settings.append("@mariadb_slave_capability = 4")
            if let gtids = offset.gtids { settings.append("@slave_connect_state = '\(gtids)'") }
        }
        try await connection.query("SET " + settings.joined(separator: ", "))
        // A server disconnects the other reader with the same ID, unless that is 0.
        let id = waits ? config.serverID : 0
        if var gtids = offset.gtids, !server.isMariaDB {
            // The purged transactions of excluded servers are not needed.
            let purged = try await server.gtids("@@global.gtid_purged", connection)
            gtids.formUnion(purged.filter { !config.gtidSources.passes($0) })
            return ClientPacket.dump(after: gtids, serverID: id, waits: waits)
        }
        guard offset.gtids != nil || offset.position <= UInt32.max else {
            throw MissingPosition(reason: "the position \(offset) is beyond 4 GiB")
        }
        return ClientPacket.dump(
            file: offset.gtids == nil ? offset.file : "",
            position: offset.gtids == nil ? max(4, offset.position) : 4, serverID: id,
            annotates: server.isMariaDB && config.includesQuery, waits: waits)
    }

    /// Reads up to the first format description, and checks that its file is the stored one.
    private func open(at offset: BinlogOffset) async throws {
        var events: [BinlogEvent] = []
        defer { opening = events }
        while !hasEnded {
            guard let event = try next() else {
                try await receive()
                continue
            }
            events.append(event)
            guard case .formatDescription = event.body else { continue }
            let identity = event.identity(of: offset.file)
            guard offset.gtids == nil, let stored = offset.identity, stored != identity,
                stored.hasPrefix(offset.file + ":")
            else { return }
            throw MissingPosition(
                reason: "the server's \(offset.file) is not the file that the connector has read "
                    + "(\(identity) instead of \(stored) in \(BinlogOffset.identityKey)); without "
                    + "GTIDs, an offset is valid on one server only")
        }
    }

    /// Waits for more events, for at most a second. Call it when `next` has returned nil.
    func receive() async throws {
        if let spliced { return try await spliced.stream.receive() }
        payloads = try await connection.receive()[...]
    }

    /// Ends a `receive` that is waiting, from any thread.
    var wake: @Sendable () -> Void { { [socket = connection.socket] in socket.wakeReader() } }

    /// Inserts the changes of the XA transaction with which another stream starts, followed by a
    /// commit. They get the position of `commit`, so that offsets within them are valid.
    func splice(_ other: BinlogStream, at commit: BinlogEvent) { spliced = (other, commit) }

    /// Returns the next event of a stream that does not wait, or nil at its end.
    func nextUntilEnd() async throws -> BinlogEvent? {
        while true {
            if let event = try next() { return event }
            if hasEnded { return nil }
            try await receive()
        }
    }

    /// Returns the next event that has been received, if any.
    func next() throws(MySQLError) -> BinlogEvent? {
        if let (stream, commit) = spliced { return try nextSpliced(stream, commit) }
        if !opening.isEmpty { return opening.removeFirst() }
        while true {
            if let (payload, events) = transaction {
                if let event = try decoder.nextEvent(in: events, of: payload) { return event }
                transaction = nil
            }
            guard let payload = payloads.popFirst() else { return nil }
            hasEnded = !waits && payload.first == 0xfe
            if hasEnded { return nil }
            let event = try decoder.event(payload)
            guard case .transactionPayload(let events) = event.body else { return event }
            transaction = (event, PayloadReader(events))
        }
    }

    private func nextSpliced(_ stream: BinlogStream, _ commit: BinlogEvent) throws(MySQLError)
        -> BinlogEvent?
    {
        while let event = try stream.next() {
            switch event.body {
            case .tableMap, .rows, .rowsQuery, .loadData: return commit.with(event.body)
            case .query(let query) where !query.statement.starts(with: "XA ".utf8):
                return commit.with(event.body)
            case .prepare:
                spliced = nil
                return commit.with(.commit)
            default: break
            }
        }
        if stream.hasEnded { throw .malformed("the binlog ends within an XA transaction") }
        return nil
    }
}
