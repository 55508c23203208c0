import KafkaReplication
import LogStorage

extension PartitionCell {
    /// The maximum number of prefetches without progress. If memory is so scarce that the data is
    /// evicted before use this many times, the lookup blocks on the disk itself.
    package static let maxPrefetches = 12

    /// Runs the read-only `body` with the lock held, retrying whenever it needs data that is not in
    /// memory. That data is prefetched with the lock released, because event loops need the lock.
    /// Event loops must not call this.
    package func lookUp<T>(_ body: (PartitionReplica) throws(LogError) -> T) throws(LogError) -> T {
        var warmings = 0
        while true {
            switch try attempt(body, mayWait: warmings == Self.maxPrefetches) {
            case .success(let found): return found
            case .failure(let cold):
                warmings = cold.hasAdvanced ? 0 : warmings + 1
                do throws(FileError) { try cold.slice.prefetch() } catch {
                    guard error.isUnreadable else { throw .io(error) }
                    // Only a blocking attempt shows whether the lookup needs the bad block.
                    warmings = Self.maxPrefetches
                }
            }
        }
    }

    private func attempt<T>(
        _ body: (PartitionReplica) throws(LogError) -> T, mayWait: Bool
    ) throws(LogError) -> Result<T, ColdRead> {
        let replica = enter()
        defer { leave() }
        if mayWait { return .success(try body(replica)) }
        return try replica.log.withoutWaiting { () throws(LogError) in try body(replica) }
    }
}
