import LogStorage
import Replication

extension PartitionCell {
    /// When memory is so short that what was prefetched so often is gone again before it is used,
    /// a lookup waits for the disk itself.
    static let mostWarmings = 12

    /// Runs `body`, which changes nothing, with the lock held, and as often as it lacks something.
    /// That is read with the lock free, since event loops want it; they must not read this way.
    func lookUp<T>(_ body: (PartitionReplica) throws(LogError) -> T) throws(LogError) -> T {
        var warmings = 0
        while true {
            switch try attempt(body, mayWait: warmings == Self.mostWarmings) {
            case .success(let found): return found
            case .failure(let cold):
                warmings = cold.hasAdvanced ? 0 : warmings + 1
                do throws(FileError) { try cold.slice.prefetch() } catch { throw .io(error) }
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
