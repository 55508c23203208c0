import MartletConnect
import Synchronization

/// Tracks the requests whose records are in flight to Kafka, and their waiting handlers.
/// Thread-safe.
final class WaitingRequests: Sendable {
    /// The outcome of delivering a record.
    enum Outcome { case stored, busy, stopped }

    private struct State {
        var isStopped = false
        var lastID: Int64 = 0
        /// The total size of the pending bodies, in bytes.
        var size = 0
        var waiting: [Int64: (size: Int, response: CheckedContinuation<Outcome, Never>)] = [:]
        /// Records not yet returned by `next`.
        var records: [SourceRecord] = []
        var reader: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())
    /// The maximum total size of the pending bodies, in bytes.
    private let limit: Int
    private static let offsetKey = "request"

    init(limit: Int) { self.limit = limit }

    /// Queues a record and waits until Kafka has stored it. Returns `.busy` or `.stopped` if that
    /// cannot be confirmed.
    func deliver(_ record: ConnectRecord, size: Int) async -> Outcome {
        await withCheckedContinuation { response in
            let (rejection, reader) = state.withLock {
                state -> (Outcome?, CheckedContinuation<Void, Never>?) in
                if state.isStopped { return (.stopped, nil) }
                if state.size > 0, state.size + size > limit { return (.busy, nil) }
                state.lastID += 1
                state.size += size
                state.waiting[state.lastID] = (size, response)
                // The offset only identifies the record's request; it is never used to resume.
                state.records.append(
                    SourceRecord(
                        record, sourcePartition: [:],
                        sourceOffset: [Self.offsetKey: .int64(state.lastID)]))
                return (nil, state.reader.take())
            }
            reader?.resume()
            if let rejection { response.resume(returning: rejection) }
        }
    }

    /// Waits for records and returns all that were queued since the last call.
    func next() async throws -> [SourceRecord] {
        while true {
            let (records, isStopped) = state.withLock { state in
                defer { state.records = [] }
                return (state.records, state.isStopped)
            }
            if !records.isEmpty { return records }
            if isStopped || Task.isCancelled { throw CancellationError() }
            await withTaskCancellationHandler {
                await withCheckedContinuation { reader in
                    let isReady = state.withLock { state in
                        guard state.records.isEmpty, !state.isStopped, !Task.isCancelled else {
                            return true
                        }
                        state.reader = reader
                        return false
                    }
                    if isReady { reader.resume() }
                }
            } onCancel: {
                state.withLock { $0.reader.take() }?.resume()
            }
        }
    }

    /// Lets the HTTP request of a record succeed, once the record is in Kafka or was filtered out.
    func end(_ record: SourceRecord) {
        guard let id = record.sourceOffset[Self.offsetKey]?.integer else { return }
        let found = state.withLock { state in
            let found = state.waiting.removeValue(forKey: id)
            state.size -= found?.size ?? 0
            return found
        }
        found?.response.resume(returning: .stored)
    }

    /// Fails all pending and future requests with `.stopped`.
    func stop() {
        let (waiting, reader) = state.withLock { state in
            state.isStopped = true
            defer { state.waiting = [:] }
            return (Array(state.waiting.values), state.reader.take())
        }
        for one in waiting { one.response.resume(returning: .stopped) }
        reader?.resume()
    }
}
