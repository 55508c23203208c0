import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire

/// Replays a restored coordinator partition, and computes the records that move consumer groups and
/// share groups back to the ends of the restored logs. Without them, consumers would skip the
/// records that are later written at the lost offsets.
package final class RestoredPositions {
    /// A restored topic.
    package struct Topic {
        package let name: String
        package let id: KafkaUUID
        /// The log end offset of each partition; `Int64.max` if the restore did not change it.
        package let ends: [Int64]

        package init(name: String, id: KafkaUUID, ends: [Int64]) {
            self.name = name
            self.id = id
            self.ends = ends
        }

        fileprivate func end(of partition: Int32) -> Int64? {
            ends.indices.contains(Int(partition)) ? ends[Int(partition)] : nil
        }
    }

    private let holdsShareState: Bool
    let offsets = CommittedOffsetsMachine()
    let shares = ShareMachine()
    private var replayer = CoordinatorReplay()

    /// Creates an empty state for a partition of `__share_group_state` or `__consumer_offsets`.
    package init(holdsShareState: Bool) { self.holdsShareState = holdsShareState }

    /// Replays complete batches, except their records below `start`.
    package func replay(_ bytes: [UInt8], from start: Offset) throws(BatchError) {
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        _ =
            holdsShareState
            ? try replayer.replay(span, from: start, into: shares)
            : try replayer.replay(span, from: start, into: offsets)
    }

    /// Returns the records to append, in a deterministic order. Positions in partitions that were
    /// not restored are deleted.
    package func corrections(for topics: [Topic]) -> [any CoordinatorRecord] {
        if holdsShareState {
            return shareCorrections(Dictionary(topics.map { ($0.id, $0) }) { $1 })
        }
        return offsetCorrections(Dictionary(topics.map { ($0.name, $0) }) { $1 })
    }

    private func offsetCorrections(_ topics: [String: Topic]) -> [GroupRecord] {
        var records: [GroupRecord] = []
        let committed = offsets.store.committed
        for group in committed.sortedGroups {
            for (name, partitions) in committed.sorted(group) {
                for (partition, commit) in partitions {
                    guard let topic = topics[name], let end = topic.end(of: partition),
                        commit.belongs(to: topic.id)
                    else {
                        records.append(.tombstone(group, name, partition))
                        continue
                    }
                    guard commit.offset > end else { continue }
                    // The committed leader epoch belongs to a lost record.
                    let value = OffsetCommitValue(
                        offset: end, leaderEpoch: -1, metadata: commit.metadata,
                        commitTimestamp: commit.commitMs, expireTimestamp: commit.expireMs,
                        topicID: commit.topicID, linkOrigin: commit.linkOrigin)
                    let key = OffsetCommitKey(group: group, topic: name, partition: partition)
                    records.append(.offsetCommit(key, value))
                }
            }
        }
        return records
    }

    private func shareCorrections(_ topics: [KafkaUUID: Topic]) -> [ShareRecord] {
        shares.states.sorted { $0.key < $1.key }.compactMap { key, stored in
            guard let end = topics[key.topicID]?.end(of: key.partition) else {
                return .snapshot(key, nil)
            }
            var state = stored.state
            state.startOffset = min(state.startOffset, end)
            state.batches = state.batches.filter { $0.firstOffset < end }.map { batch in
                var kept = batch
                kept.lastOffset = min(batch.lastOffset, end - 1)
                return kept
            }
            guard state != stored.state else { return nil }
            // The delivery states from 2 on are final.
            let finished = state.batches.filter { $0.deliveryState >= 2 }
                .reduce(Int64(0)) { $0 &+ $1.lastOffset &- $1.firstOffset &+ 1 }
            state.deliveryCompleteCount = Int32(clamping: finished)
            return .snapshot(
                key,
                ShareSnapshotValue(
                    state, epoch: stored.snapshotEpoch &+ 1, createdMs: stored.createdMs,
                    writtenMs: stored.writtenMs))
        }
    }
}

/// Replays only the committed offsets and the share groups' partitions of `__consumer_offsets`.
final class CommittedOffsetsMachine: CoordinatorMachine {
    var outbox = CoordinatorOutbox<GroupRecord, Never>()
    private(set) var store = OffsetStore()
    private(set) var shareTopics: [UTF8Key: ShareGroupTopics] = [:]
    private(set) var shareEpochs: [UTF8Key: Int32] = [:]

    func replay(_ record: GroupRecord, at offset: Offset, by writer: RecordWriter) {
        switch record {
        case .offsetCommit(let key, let value): store.replay(key, value, at: offset, by: writer)
        case .shareGroup(let key, let value): shareEpochs[UTF8Key(key.groupID)] = value?.epoch
        case .sharePartitions(let key, let value):
            shareTopics[UTF8Key(key.groupID)] = value.map { ShareGroupTopics($0) }
        default: break
        }
    }

    func replay(_ marker: CoordinatorMarker) {
        store.end(marker.producerID, isCommit: marker.marker.isCommit)
    }

    func loaded(_ now: ClockReading) {}
    func unload(_ error: KafkaError) {}
    func timersDue(_ now: ClockReading, expiryMs: Int64) {}
    var nextDeadline: Int64? { nil }
}
