import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire

/// The offset commits for one partition that `__consumer_offsets` still retains, in log order.
struct CommitHistory {
    struct Commit: Equatable {
        var offset: Int64
        /// The commit timestamp, in milliseconds since 1970.
        var time: Int64
    }

    private let partition: TopicPartition
    /// The commits, by group.
    private(set) var commits: UTF8Dictionary<[Commit]> = [:]
    /// Commits of transactions that have not ended, by producer.
    private var open: [ProducerID: [(group: String, commit: Commit)]] = [:]

    init(_ partition: TopicPartition) { self.partition = partition }

    /// Returns when the group first committed an offset beyond `offset`.
    func time(of group: String, beyond offset: Int64) -> CommitTime? {
        guard let commits = commits[group],
            let place = commits.firstIndex(where: { $0.offset > offset })
        else { return nil }
        // If the match is the group's oldest retained commit, compaction may have removed earlier
        // ones, so its time is only an upper bound.
        return place == 0 ? .by(commits[place].time) : .at(commits[place].time)
    }

    /// Processes the next batch.
    ///
    /// - Throws: for records that cannot be decoded.
    mutating func take(_ header: RecordBatchHeader, _ records: [Record]) throws {
        if header.isControl {
            let ended = open.removeValue(forKey: header.producerID) ?? []
            guard let record = records.first, try TransactionMarker(record)?.isCommit == true else {
                return
            }
            for (group, commit) in ended { commits[group, default: []].append(commit) }
            return
        }
        for record in records {
            guard let (group, commit) = try commit(record) else { continue }
            if header.isTransactional {
                open[header.producerID, default: []].append((group, commit))
            } else {
                commits[group, default: []].append(commit)
            }
        }
    }

    /// Decodes a record as an offset commit. Returns `nil` for other record types and other
    /// partitions.
    private func commit(_ record: Record) throws -> (group: String, commit: Commit)? {
        guard let bytes = record.key, let value = record.value, bytes.count > 2, value.count > 2,
            Int16(bytes[0]) << 8 | Int16(bytes[1]) == OffsetCommitKey.recordType
        else { return nil }
        let key = try OffsetCommitKey(decoding: Array(bytes[2...]), version: 0)
        guard key.topic.hasSameBytes(as: partition.topic), key.partition == partition.partition
        else { return nil }
        let version = Int16(value[0]) << 8 | Int16(value[1])
        let found = try OffsetCommitValue(decoding: Array(value[2...]), version: version)
        return (key.group, Commit(offset: found.offset, time: found.commitTimestamp))
    }
}
