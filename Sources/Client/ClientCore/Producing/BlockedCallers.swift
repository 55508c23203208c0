import KafkaProtocol

/// The callers that are waiting for buffer space, topic metadata or a flush, in order.
struct BlockedCallers {
    struct Room {
        var waiter: UInt64
        var size: Int
        var deadline: ClientInstant
    }
    struct Topic {
        var waiter: UInt64
        var topic: String
        var deadline: ClientInstant
        /// The client's count of security failures when the wait started. The wait fails early only
        /// after a further one.
        var securityFailures: Int
    }
    /// A flush, which waits for the batches numbered below `before`; `remaining` of them have not
    /// completed.
    struct Flush {
        var waiter: UInt64
        var before: UInt64
        var remaining: Int
    }

    var room: [Room] = []
    var topics: [Topic] = []
    var flushes: [Flush] = []

    /// Whether batches must be sent without waiting for `linger.ms`, because a caller is waiting
    /// for a flush or for buffer space.
    var skipsLinger: Bool { !flushes.isEmpty || !room.isEmpty }

    mutating func batchEnded(_ number: UInt64) {
        for index in flushes.indices where number < flushes[index].before {
            flushes[index].remaining -= 1
        }
    }

    /// Records that splitting an oversized batch has added another batch with the same number,
    /// which pending flushes must also wait for.
    mutating func batchSplit(_ number: UInt64) {
        for index in flushes.indices where number < flushes[index].before {
            flushes[index].remaining += 1
        }
    }

    /// Removes the waits that have finished or timed out, and returns their outputs.
    mutating func resume(
        free: Int, isEmpty: Bool, _ metadata: ClusterMetadata,
        rejection: (error: ClientError, count: Int)?, lastProblem: String?, now: ClientInstant
    ) -> [ProducerCore.Output] {
        var outputs: [ProducerCore.Output] = []
        var free = free
        while let first = room.first, first.size <= free || isEmpty {
            free -= first.size
            outputs.append(.resumed(first.waiter, nil))
            room.removeFirst()
            if isEmpty, free <= 0 { break }
        }
        room.removeAll { wait in
            guard wait.deadline <= now else { return false }
            outputs.append(
                .resumed(wait.waiter, .timedOut("waiting for free space in buffer.memory")))
            return true
        }
        topics.removeAll { wait in
            let refused = rejection.flatMap { $0.count > wait.securityFailures ? $0.error : nil }
            guard let end = Self.end(of: wait, metadata, refused, lastProblem, now) else {
                return false
            }
            outputs.append(.resumed(wait.waiter, end.error))
            return true
        }
        flushes.removeAll { wait in
            guard wait.remaining == 0 else { return false }
            outputs.append(.flushed(wait.waiter))
            return true
        }
        return outputs
    }

    private static func end(
        of wait: Topic, _ metadata: ClusterMetadata, _ rejection: ClientError?,
        _ lastProblem: String?, _ now: ClientInstant
    ) -> (error: ClientError?, Void)? {
        let topic = metadata.topics[wait.topic]
        if let topic, topic.error == nil, !topic.partitions.isEmpty { return (nil, ()) }
        if let error = topic?.error, !error.isRetriable {
            return (.metadataError(error, topic: wait.topic), ())
        }
        if let rejection { return (rejection, ()) }
        guard wait.deadline <= now else { return nil }
        if let error = topic?.error { return (.metadataError(error, topic: wait.topic), ()) }
        let why = lastProblem.map { "; \($0)" } ?? ""
        return (.timedOut("waiting for the metadata of topic \(wait.topic)\(why)"), ())
    }

    /// Ends all waits: callers waiting for buffer space or metadata get `error`, and flushes
    /// complete.
    mutating func endAll(_ error: ClientError) -> [ProducerCore.Output] {
        let outputs: [ProducerCore.Output] =
            (room.map(\.waiter) + topics.map(\.waiter)).map { .resumed($0, error) }
            + flushes.map { .flushed($0.waiter) }
        self = BlockedCallers()
        return outputs
    }

    var nextWake: ClientInstant? {
        earlier(room.first?.deadline, topics.map(\.deadline).min())
    }
}
