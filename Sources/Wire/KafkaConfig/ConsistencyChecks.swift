import KafkaText

extension BrokerConfigs {
    /// Validates the constraints between values that can change at run time, as Apache Kafka does
    /// at startup and before each change.
    ///
    /// - Throws: `ConfigError` with a message that names the keys.
    public static func checkConsistency(_ values: some ConfigValues) throws(ConfigError) {
        try checkRolls(values)
        try checkCleaner(values)
        try checkConnections(values)
        try TopicConfigs.validate([:], defaults: TopicConfigs.defaults { values.value($0) })
    }

    private static func checkRolls(_ values: some ConfigValues) throws(ConfigError) {
        let rolls = values.numberIfSet("log.roll.ms") ?? 1
        try require(rolls >= 1, "log.roll.ms must be greater than or equal to 1, not \(rolls)")
        let jitter = values.numberIfSet("log.roll.jitter.ms") ?? 0
        try require(
            jitter >= 0, "log.roll.jitter.ms must be greater than or equal to 0, not \(jitter)")
        let retention =
            values.numberIfSet("log.retention.ms") ?? values.numberIfSet("log.retention.minutes")
            ?? values.number("log.retention.hours")
        try require(
            retention != 0,
            "log.retention.ms must be unlimited (-1) or, greater than or equal to 1, not 0")
    }

    private static func checkCleaner(_ values: some ConfigValues) throws(ConfigError) {
        let threads = values.number("log.cleaner.threads")
        let buffer = values.number("log.cleaner.dedupe.buffer.size")
        try require(
            threads > 0 && buffer / threads > 1_048_576,
            "log.cleaner.threads (\(threads)) must be at least 1, and "
                + "log.cleaner.dedupe.buffer.size (\(buffer)) must be more than 1 MiB per thread")
    }

    private static func checkConnections(_ values: some ConfigValues) throws(ConfigError) {
        let queued = values.number("queued.max.request.bytes")
        let largest = values.number("socket.request.max.bytes")
        try require(
            queued <= 0 || queued >= largest,
            "queued.max.request.bytes (\(queued)) must be larger or equal to "
                + "socket.request.max.bytes (\(largest))")
        let overrides = try connectionsByAddress(values)
        try require(
            values.number("max.connections.per.ip") != 0 || !overrides.isEmpty,
            "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides "
                + "is set.")
        let idle = values.number("connections.max.idle.ms")
        let delay = values.number("connection.failed.authentication.delay.ms")
        try require(
            idle < 0 || delay < idle,
            "connection.failed.authentication.delay.ms (\(delay)) must be less than "
                + "connections.max.idle.ms (\(idle))")
    }

    /// Returns the connection limits of `max.connections.per.ip.overrides`, by address.
    ///
    /// - Throws: `ConfigError` for an entry that is not `host:count`.
    public static func connectionsByAddress(
        _ values: some ConfigValues
    ) throws(ConfigError) -> [String: Int] {
        let key = "max.connections.per.ip.overrides"
        var counts: [String: Int] = [:]
        for entry in (values.text(key) ?? "").commaSeparated {
            guard let colon = entry.lastIndex(of: ":"),
                let count = Int32(entry[entry.index(after: colon)...].javaTrimmed),
                case let host = entry[..<colon].javaTrimmed, HostPort.isValidHost(host)
            else { throw .invalidValue(name: key, value: entry, reason: "Expected host:count") }
            counts[host] = Int(count)
        }
        return counts
    }
}
