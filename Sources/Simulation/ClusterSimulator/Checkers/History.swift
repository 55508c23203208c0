/// The acknowledgements and reads of all clients over the whole simulation.
final class History {
    /// The values read, by offset. The value at an offset must never change.
    private var seen: [PartitionKey: [Int64: RecordID]] = [:]
    /// The acknowledged values, by the offset returned to their producer.
    private var acknowledged: [PartitionKey: [Int64: RecordID]] = [:]
    /// Values acknowledged as duplicates, without a reliable offset.
    private var acknowledgedSomewhere: [PartitionKey: Set<RecordID>] = [:]
    /// The offset below which records may have been deleted on request.
    private var deletedBefore: [PartitionKey: Int64] = [:]
    /// The offset after the highest one that any client has received.
    private var ends: [PartitionKey: Int64] = [:]
    /// The writes to the compacted topic, by offset. The last one may not be in the log yet.
    var keyedWrites: [(key: UInt8, isTombstone: Bool)] = []
    /// The source of each read-only topic, whose records and deletions it shares.
    var sources: [String: String] = [:]
    /// The number of completed operations.
    private(set) var operations = 0

    func countOperation(times: Int = 1) { operations += times }

    /// Records that a value was acknowledged at this offset. Returns a violation, if any.
    func acknowledge(_ id: RecordID, at offset: Int64, of key: PartitionKey) -> String? {
        if let other = acknowledged[key]?[offset], other != id {
            return "\(key): offset \(offset) was acknowledged for both \(other) and \(id)"
        }
        acknowledged[key, default: [:]][offset] = id
        ends[key] = max(end(of: key), offset + 1)
        return nil
    }

    func acknowledgeSomewhere(_ id: RecordID, of key: PartitionKey) {
        acknowledgedSomewhere[key, default: []].insert(id)
    }

    /// Records that a value was read at this offset. Returns a violation, if any.
    func see(_ id: RecordID, at offset: Int64, of key: PartitionKey) -> String? {
        if let other = seen[key]?[offset], other != id {
            return "\(key): offset \(offset) was read as \(other) and as \(id)"
        }
        seen[key, default: [:]][offset] = id
        ends[key] = max(end(of: key), offset + 1)
        return nil
    }

    /// Returns the offset after all that clients have received, a lower bound for the committed
    /// offset.
    func end(of key: PartitionKey) -> Int64 { ends[key] ?? 0 }

    /// Records that deletion up to `offset` was requested and may have taken effect.
    func mayDelete(before offset: Int64, of key: PartitionKey) {
        deletedBefore[key] = max(deletedBefore[key] ?? 0, offset)
    }

    func mayBeDeleted(before offset: Int64, of key: PartitionKey) -> Bool {
        offset <= deletionLimit(of: key)
    }

    /// Returns the offset below which records may have been deleted on request.
    func deletionLimit(of key: PartitionKey) -> Int64 { deletedBefore[source(of: key)] ?? 0 }

    /// Returns the partition to which the records of `key` were written.
    func source(of key: PartitionKey) -> PartitionKey {
        sources[key.topic].map { PartitionKey(topic: $0, partition: key.partition) } ?? key
    }

    /// Compares all acknowledged and read values with the final read of a new reader. Returns the
    /// violations.
    func check(_ found: [Int64: RecordID], from start: Int64, of key: PartitionKey) -> [String] {
        var violations: [String] = []
        for (offset, id) in (acknowledged[key] ?? [:]).sorted(by: { $0.key < $1.key })
        where offset >= start && found[offset] != id {
            violations.append(
                "\(key): \(id), acknowledged at offset \(offset), is lost; the log has "
                    + (found[offset]?.description ?? "nothing"))
        }
        for (offset, id) in (seen[key] ?? [:]).sorted(by: { $0.key < $1.key })
        where offset >= start && found[offset] != id {
            violations.append(
                "\(key): \(id), read at offset \(offset), is missing from the final log")
        }
        let present = Set(found.values)
        let all = acknowledgedSomewhere[key] ?? []
        for id in all.sorted(by: { ($0.producer, $0.number) < ($1.producer, $1.number) })
        where start == 0 && !present.contains(id) {
            violations.append("\(key): \(id), acknowledged as a duplicate, is lost")
        }
        return violations
    }
}
