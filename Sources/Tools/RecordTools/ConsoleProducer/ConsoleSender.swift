import ClientCore
import MartletClient
import Synchronization
import ToolSupport

/// Passes the console producer's records to the client, from a thread that may block.
struct ConsoleSender {
    let producer: Producer
    let topic: String
    /// Whether to wait for each send to complete before the next.
    let isSynchronous: Bool
    let failures: ProducerFailures

    func send(_ line: ConsoleRecord) throws {
        let record = ProducerRecord(
            topic: topic, key: line.key, value: line.value, headers: line.headers)
        do {
            try enqueue(record)
        } catch let error as ClientError {
            // Record the failed send and continue, because later lines may succeed.
            failures.note(error)
        }
    }

    private func enqueue(_ record: ProducerRecord) throws {
        let producer = producer
        if isSynchronous {
            _ = try blocking { try await producer.send(record) }
            return
        }
        let failures = failures
        let note: @Sendable (Result<RecordMetadata, ClientError>) -> Void = { result in
            if case .failure(let error) = result { failures.note(error) }
        }
        if try producer.tryEnqueue(record, whenDone: note) { return }
        try blocking { try await producer.enqueue(record, whenDone: note) }
    }
}

/// Collects failed sends, to be reported periodically.
final class ProducerFailures: Sendable {
    private struct State {
        var unreported: [(error: ClientError, count: Int)] = []
        var total = 0
    }
    private let state = Mutex(State())

    /// The total number of failures so far.
    var total: Int { state.withLock { $0.total } }

    func note(_ error: ClientError) {
        state.withLock { state in
            state.total += 1
            if let last = state.unreported.indices.last, state.unreported[last].error == error {
                state.unreported[last].count += 1
            } else {
                state.unreported.append((error, 1))
            }
        }
    }

    /// Prints the failures since the last report.
    func report(to console: Console) {
        let pending = state.withLock { state in
            defer { state.unreported = [] }
            return state.unreported
        }
        for (error, count) in pending {
            let what = count == 1 ? "1 record was" : "\(count) records were"
            var message = "\(what) not sent: \(error)"
            if case .recordTooLarge = error {
                message += ". Increase max.request.size and, if necessary, buffer.memory."
            }
            console.error(message)
        }
    }
}
