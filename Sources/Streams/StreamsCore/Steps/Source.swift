import ClientCore

/// The entry point of one partition's records into a task.
@usableFromInline final class SourceInput {
    /// Deserializes a record as the next to send, and returns its event time.
    @usableFromInline let load: (ConsumerRecord) throws -> Int64
    /// Sends the record that was loaded last.
    @usableFromInline let send: () throws -> Void

    @inlinable init(
        load: @escaping (ConsumerRecord) throws -> Int64, send: @escaping () throws -> Void
    ) {
        self.load = load
        self.send = send
    }

    @inlinable static func reading<Key: Sendable, Value: Sendable>(
        _ topic: Topic<Key, Value>, _ next: Outlet<Key, Value>
    ) -> SourceInput {
        var message = Message<Key, Value>(key: nil, value: nil, timestamp: 0)
        let (readKey, readValue, time) = (topic.key.read, topic.value.read, topic.time)
        return SourceInput(
            load: { record in
                message.key = try record.withKey(readKey)
                message.value = try record.withValue(readValue)
                message.timestamp = record.timestamp
                if let time, let record = message.record {
                    message.timestamp = try time(record)
                }
                return message.timestamp
            }, send: { try next.send(message) })
    }
}
