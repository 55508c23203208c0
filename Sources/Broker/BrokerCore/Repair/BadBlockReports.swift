import KafkaReplication
import LogStorage

extension BrokerView {
    /// Requests a repair if a read outside a log's lock has met a bad block in one of its segments.
    /// Returns the tickets to wake, or `nil` for any other error. The caller holds no partition's
    /// lock.
    func reportBadBlock(_ error: FileError) -> [WaitTicket]? {
        guard error.isUnreadable, let folder = error.path.split(separator: "/").dropLast().last,
            let name = PartitionDirectoryName(parsing: String(folder))?.topicPartition,
            let cell = topic(named: name.topic)?[name.partition],
            let reason = cell.locked({
                $0.log.failure == nil ? $0.log.suspect(unreadable: error) : nil
            })
        else { return nil }
        return damage?.readFailed(.corrupt(reason), in: name)
    }
}

extension BrokerLoop {
    /// Reads records that could not be sent on an I/O thread, and reports any bad block in them.
    public func sendFailed(_ slice: FileSlice) {
        let view = view
        inBackground { effects in
            // The next fetch reports any other error.
            do throws(FileError) { try slice.prefetch() } catch {
                effects.wakes += view.reportBadBlock(error) ?? []
            }
        } then: { (_: Void, _) in
        }
    }
}
