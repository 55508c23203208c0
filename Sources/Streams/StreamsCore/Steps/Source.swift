import ClientCore
import KafkaWire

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
        var origin = RecordOrigin()
        let readKey = topic.key.read
        let readValue = topic.value.read
        let time = topic.time
        let context = next.context
        let source = RecordOrigin.Source(topic: topic.name, partition: context.partition)
        origin.source = source
        return SourceInput(
            load: { record in
                message.key = try record.withKey(readKey)
                message.value = try record.withValue(readValue)
                message.timestamp = record.timestamp
                origin.offset = record.offset.rawValue
                origin.headers = record.headers
                if let time, let value = message.value {
                    message.timestamp = try time(
                        Record(
                            key: message.key, value: value, timestamp: message.timestamp,
                            origin: origin))
                }
                return message.timestamp
            },
            send: {
                // Assign only the fields that change, which avoids reference counting.
                context.origin.offset = origin.offset
                if context.origin.source !== source { context.origin.source = source }
                if !origin.headers.isEmpty || !context.origin.headers.isEmpty {
                    context.origin.headers = origin.headers
                }
                try next.send(message)
            })
    }
}
