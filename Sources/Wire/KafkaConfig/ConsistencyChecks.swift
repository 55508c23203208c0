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
        try TopicConfigs.validate([:], defaults: TopicConfigs.defaults { values.value(named: $0) })
    }

    private static func checkRolls(_ values: some ConfigValues) throws(ConfigError) {
        let rolls = values.numberIfSet(.logRollMs) ?? 1
        try require(rolls >= 1, "log.roll.ms must be greater than or equal to 1, not \(rolls)")
        let jitter = values.numberIfSet(.logRollJitterMs) ?? 0
        try require(
            jitter >= 0, "log.roll.jitter.ms must be greater than or equal to 0, not \(jitter)")
        let retention =
            values.numberIfSet(.logRetentionMs) ?? values.numberIfSet(.logRetentionMinutes)
            ?? values.number(.logRetentionHours)
        try require(
            retention != 0,
            "log.retention.ms must be unlimited (-1) or, greater than or equal to 1, not 0")
    }

    private static func checkCleaner(_ values: some ConfigValues) throws(ConfigError) {
        let threads = values.number(.logCleanerThreads)
        let buffer = values.number(.logCleanerDedupeBufferSize)
        try require(
            threads > 0 && buffer / threads > 1_048_576,
            "log.cleaner.threads (\(threads)) must be at least 1, and "
                + "log.cleaner.dedupe.buffer.size (\(buffer)) must be more than 1 MiB per thread")
    }

    private static func checkConnections(_ values: some ConfigValues) throws(ConfigError) {
        let queued = values.number(.queuedMaxRequestBytes)
        let largest = values.number(.socketRequestMaxBytes)
        try require(
            queued <= 0 || queued >= largest,
            "queued.max.request.bytes (\(queued)) must be larger or equal to "
                + "socket.request.max.bytes (\(largest))")
        let overrides = try connectionsByAddress(values)
        try require(
            values.number(.maxConnectionsPerIP) != 0 || !overrides.isEmpty,
            "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides "
                + "is set.")
        let idle = values.number(.connectionsMaxIdleMs)
        let delay = values.number(.connectionFailedAuthenticationDelayMs)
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
        let key = ConfigKey.maxConnectionsPerIPOverrides
        var counts: [String: Int] = [:]
        for entry in (values.text(key) ?? "").commaSeparated {
            guard let colon = entry.lastIndex(of: ":"),
                let count = Int32(entry[entry.index(after: colon)...].javaTrimmed),
                case let host = entry[..<colon].javaTrimmed, HostPort.isValidHost(host)
            else {
                throw .invalidValue(name: key.name, value: entry, reason: "Expected host:count")
            }
            counts[host] = Int(count)
        }
        return counts
    }
}
