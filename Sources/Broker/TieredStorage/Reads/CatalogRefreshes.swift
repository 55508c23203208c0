import LogStorage
import PartitionCells
import RemoteLog

/// Loads catalogs for readers. All readers of a partition share one load, and its result for a
/// while, so that clients that retry do not cause a listing each time (KAFKA-19599).
final class CatalogRefreshes {
    /// The time in ms for which the result of a load is reused.
    static let reuseMs: Int64 = 2000

    private enum State {
        case loading([(deadlineMs: Int64, then: (StoreError?) -> Void)])
        case loaded(StoreError?)
    }

    private let context: TieringContext
    private let uploads: NodeUploads
    private let sources: SourceTopics
    private let host: NodeCacheHost
    /// The load or timer of each entry retains its cell.
    private var states: [ObjectIdentifier: State] = [:]

    init(
        _ context: TieringContext, uploads: NodeUploads, sources: SourceTopics, host: NodeCacheHost
    ) {
        self.context = context
        self.uploads = uploads
        self.sources = sources
        self.host = host
    }

    /// Calls `then` once `cell.remote` is recent, or with an error that needs an operator. While
    /// the store is unavailable, the load is retried until `deadlineMs`; `then` does not run later.
    func refresh(_ cell: PartitionCell, deadlineMs: Int64, then: @escaping (StoreError?) -> Void) {
        let id = ObjectIdentifier(cell)
        switch states[id] {
        case .loaded(let error): then(error)
        case .loading: states[id] = .loading(waiters(of: id) + [(deadlineMs, then)])
        case nil:
            states[id] = .loading([(deadlineMs, then)])
            load(cell, failures: 0)
        }
    }

    private func waiters(
        of id: ObjectIdentifier
    ) -> [(deadlineMs: Int64, then: (StoreError?) -> Void)] {
        guard case .loading(let waiters) = states[id] else { return [] }
        return waiters.filter { $0.deadlineMs >= context.scheduler.monotonicMs }
    }

    private func load(_ cell: PartitionCell, failures: Int) {
        let done = { [weak self] (error: StoreError?) -> Void in
            self?.loaded(cell, error, failures: failures)
        }
        if case .readOnly = cell.locked({ $0.log.config.tiering?.mode }) {
            sources.refresh(cell, then: done)
        } else {
            uploads.refresh(cell, then: done)
        }
    }

    private func loaded(_ cell: PartitionCell, _ error: StoreError?, failures: Int) {
        let id = ObjectIdentifier(cell)
        if let error, error.kind == .unavailable {
            if failures > 1 { host.report(error, of: cell.topicPartition) }
            let delay = min(context.backoffMs(afterFailures: failures + 1), Self.reuseMs)
            context.scheduler.after(ms: delay) { [self] in
                if waiters(of: id).isEmpty {
                    states[id] = nil
                } else {
                    load(cell, failures: failures + 1)
                }
            }
            return
        }
        let waiting = waiters(of: id)
        states[id] = .loaded(error)
        context.scheduler.after(ms: Self.reuseMs) { [self] in states[ObjectIdentifier(cell)] = nil }
        for waiter in waiting { waiter.then(error) }
    }
}
