public import KafkaRecords

/// The error context headers of a dead letter record, with Kafka's names and values.
public enum DeadLetter {
    private static let prefix = "__connect.errors."

    /// Returns the headers, in Kafka's order.
    ///
    /// - Parameters:
    ///   - topic: the topic that the record was consumed from, at `partition` and `offset`.
    ///   - task: the task that failed to process it.
    public static func contextHeaders(
        topic: String, partition: Int32, offset: Int64, task: TaskID, _ failure: RecordFailure
    ) -> [RecordHeader] {
        let texts: KeyValuePairs<String, String> = [
            "topic": topic, "partition": String(partition), "offset": String(offset),
            "connector.name": task.connector, "task.id": String(task.number),
            "stage": failure.stage.rawValue, "class.name": failure.className,
            "exception.class.name": failure.exceptionName, "exception.message": failure.message,
            "exception.stacktrace": "\(failure.exceptionName): \(failure.message)\n",
        ]
        return texts.map { RecordHeader(key: prefix + $0.key, value: Array($0.value.utf8)) }
    }
}
