import KafkaReplication
import KafkaWire
import LogStorage

/// The state of a produce request between its appends.
struct ProduceProgress {
    /// The ticket under which the request waits for replication.
    let ticket: WaitTicket
    /// The indexes of the next topic and partition in the request.
    var topic = 0
    var position = 0
    /// The position at which the current step ends.
    var sliceEnd = 0
    /// The results of transaction verification; `nil` before it, and outside transactions.
    var admission: ProduceAdmission?
    /// The results of the latest `ValidationJob`, by position.
    var validated: [Int: Result<CheckedBatch, AppendError>] = [:]
}

/// A produce request with a copy of its frame.
final class StoredProduce {
    let request: ProduceExchange
    let context: RequestContext
    var progress: ProduceProgress
    let byteCount: Int
    private(set) var frame: [UInt8]

    init(
        _ request: ProduceExchange, _ frame: RawSpan, _ context: RequestContext,
        _ progress: ProduceProgress
    ) {
        self.request = request
        self.context = context
        self.progress = progress
        byteCount = frame.byteCount
        // The span is read within the call.
        self.frame = unsafe frame.withUnsafeBytes { unsafe Array($0) }
    }

    /// Continues the request. Returns the reason if it must wait again.
    func advance(with handler: ProduceHandler, now: ClockReading) -> ProduceWait? {
        var frame = exchange(&self.frame, with: [])
        var progress = progress
        var span = frame.mutableSpan
        // Bytes have no padding.
        var bytes = unsafe span.mutableBytes
        let wait = handler.advance(request, &bytes, context.at(now), &progress)
        self.frame = frame
        self.progress = progress
        return wait
    }
}

/// For each connection, the produce request that waits before an append, and those behind it.
struct ProduceQueues {
    /// The maximum number of validation jobs that an event loop has in flight.
    static let maxJobs = 2

    private var queues: [ConnectionID: [StoredProduce]] = [:]
    /// The size of the queues of closed connections, which the memory budget no longer counts.
    private var closedBytes: [ConnectionID: Int] = [:]
    /// The connections whose first request needs a validation job, oldest first.
    private var unvalidated: [(connection: ConnectionID, rules: RecordCheck)] = []
    private var jobCount = 0

    /// Returns the request that blocks the connection's other produce requests.
    func first(of connection: ConnectionID) -> StoredProduce? { queues[connection]?.first }

    /// Adds a request to the end of its connection's queue.
    mutating func append(_ stored: StoredProduce) {
        queues[stored.context.connection, default: []].append(stored)
    }

    /// Removes a connection's first request.
    mutating func removeFirst(of connection: ConnectionID) {
        queues[connection]?.removeFirst()
        guard queues[connection]?.isEmpty == true else { return }
        queues[connection] = nil
        closedBytes[connection] = nil
    }

    /// Drops the queued requests of a closed connection that its client will repeat. A client does
    /// not wait for requests with `acks=0`, so they are kept, as is the request in progress.
    ///
    /// - Parameter maxBytes: the limit for all closed connections, beyond which nothing is kept.
    mutating func close(_ connection: ConnectionID, maxBytes: Int) {
        guard let queue = queues[connection], let first = queue.first,
            closedBytes[connection] == nil
        else { return }
        let kept = queue.filter { $0 === first || $0.request.acks == 0 }
        let bytes = kept.reduce(0) { $0 + $1.byteCount }
        if closedBytes.values.reduce(bytes, +) <= maxBytes {
            queues[connection] = kept
            closedBytes[connection] = bytes
        } else {
            first.request.cancel(first.progress.ticket)
            queues[connection] = nil
            unvalidated.removeAll { $0.connection == connection }
        }
    }

    /// Records that the connection's first request needs a validation job.
    mutating func requestJob(for connection: ConnectionID, _ rules: RecordCheck) {
        unvalidated.append((connection, rules))
    }

    /// Returns the next job that may start. The caller reports its end with `jobEnded`.
    mutating func nextJob() -> ValidationJob? {
        guard jobCount < Self.maxJobs, !unvalidated.isEmpty else { return nil }
        let (connection, rules) = unvalidated.removeFirst()
        guard let stored = first(of: connection) else {
            preconditionFailure("a request that waits for validation has left its queue")
        }
        jobCount += 1
        return ValidationJob(stored, rules)
    }

    /// Allows another job to start.
    mutating func jobEnded() { jobCount -= 1 }
}
