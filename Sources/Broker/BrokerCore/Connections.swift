/// The connections of an event loop.
struct Connections {
    private var all: [ConnectionID: ConnectionCore] = [:]
    /// The last connection looked up, cached because each request looks it up several times.
    private var last: ConnectionCore?
    /// The number of connections of each kind, so that a report need not iterate over them.
    private(set) var kinds: [LoopReport.ClientKind: Int] = [:]

    var count: Int { all.count }
    var ids: [ConnectionID] { Array(all.keys) }

    subscript(id: ConnectionID) -> ConnectionCore? {
        mutating get {
            if let last, last.id == id { return last }
            guard let found = all[id] else { return nil }
            last = found
            return found
        }
    }

    mutating func add(_ connection: ConnectionCore) {
        all[connection.id] = connection
        count(connection, by: 1)
    }

    mutating func remove(_ id: ConnectionID) -> ConnectionCore? {
        if last?.id == id { last = nil }
        guard let connection = all.removeValue(forKey: id) else { return nil }
        count(connection, by: -1)
        return connection
    }

    /// Records the software name and version that a client reported.
    mutating func setSoftware(of id: ConnectionID, name: String, version: String) {
        guard let connection = self[id] else { return }
        count(connection, by: -1)
        connection.software = (name, version)
        count(connection, by: 1)
    }

    private mutating func count(_ connection: ConnectionCore, by difference: Int) {
        let kind = LoopReport.ClientKind(
            listener: connection.listener, software: connection.software?.name ?? "unknown",
            version: connection.software?.version ?? "unknown")
        let count = kinds[kind, default: 0] + difference
        kinds[kind] = count > 0 ? count : nil
    }
}
