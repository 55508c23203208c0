import KafkaProtocol
import KafkaText
import KafkaWire

/// The lifecycle of a share group's state in the share coordinators.
///
/// Each change has three steps: the group records its intent, the broker runs the returned
/// operations once that record is committed, and the group records their results. A coordinator
/// that takes over in between therefore knows all state that may exist.
extension GroupMachine {
    func shareGroup(_ groupID: String) -> ShareGroup? {
        groups[groupID].flatMap(ShareGroupDetails.unwrap)
    }

    /// Returns whether a share group has this id.
    public func isShareGroup(_ groupID: String) -> Bool { shareGroup(groupID) != nil }

    /// Returns the initialized share-partitions of a group, sorted, omitting deleted topics.
    public func sharePartitions(of groupID: String) -> [SharePartitionKey] {
        (shareGroup(groupID)?.state.details.topics.initialized.sortedByTopic ?? [])
            .filter { environment.metadata.topicName(of: $0.key) != nil }
            .flatMap { id, partitions in
                partitions.map { SharePartitionKey(groupID: groupID, topicID: id, partition: $0) }
            }
    }

    /// Stores a share group's progress, for its lag metrics.
    public func setSharePositions(_ positions: [GroupMetrics.Position], of groupID: String) {
        shareGroup(groupID)?.transient.positions = positions
    }

    private func update(_ group: ShareGroup, _ change: (inout ShareGroupTopics) -> Void) {
        var topics = group.state.details.topics
        change(&topics)
        if topics != group.state.details.topics { write([topics.record(of: group.groupID)]) }
    }

    // MARK: Initialization

    /// Starts to initialize the subscribed partitions that have no state.
    func initializeNewPartitions(of group: ShareGroup, _ now: ClockReading) {
        guard group.transient.deletions == 0 else { return }
        var operations: [ShareStateOperation] = []
        for name in group.state.details.subscribers.keys.sortedByBytes() {
            guard let id = environment.metadata.topicID(of: name),
                let count = environment.metadata.partitionCount(of: id)
            else { continue }
            let known = group.state.details.topics.initialized[id] ?? []
            let retryTime = group.transient.initializations[id].map {
                $0 + settings.shareInitializeRetryMs
            }
            guard known.count < count, now.monotonicMs >= retryTime ?? .min else { continue }
            // Added partitions start at 0, so that a group on `latest` skips none of their records.
            let state = ShareState(
                stateEpoch: group.state.groupEpoch, startOffset: known.isEmpty ? -1 : 0)
            operations += Set(0..<count).subtracting(known).sorted().map {
                .init(.initialize, .init(groupID: group.groupID, topicID: id, partition: $0), state)
            }
        }
        guard !operations.isEmpty else { return }
        startInitializing(operations, of: group, now)
        outbox.perform(.initializeShareState(operations))
    }

    private func startInitializing(
        _ operations: [ShareStateOperation], of group: ShareGroup, _ now: ClockReading
    ) {
        update(group) { topics in
            for (id, keys) in Dictionary(grouping: operations.map(\.key), by: \.topicID) {
                let name = environment.metadata.topicName(of: id) ?? ""
                topics.startInitializing(keys.map(\.partition), of: id, named: name)
                group.transient.initializations[id] = now.monotonicMs
            }
        }
    }

    /// Records the results of Initialize operations of one group. A topic with a failure remains
    /// uninitialized, and the next heartbeat retries it.
    public func shareStateInitialized(_ outcomes: [ShareStateOutcome], of groupID: String) {
        guard let group = shareGroup(groupID) else { return }
        update(group) { topics in
            for (id, results) in Dictionary(grouping: outcomes, by: \.topicID) {
                group.transient.initializations[id] = nil
                guard results.allSatisfy({ $0.code == 0 }) else { continue }
                topics.finishInitializing(results.map(\.partition), of: id)
            }
        }
        // A late Initialize of a deleted group with this id may have left a higher state epoch.
        if outcomes.contains(where: { $0.code == KafkaError.fencedStateEpoch.rawValue }) {
            var draft = GroupDraft(group.state)
            bumpEpoch(of: &draft)
            commit(draft)
        }
        group.needsMetadataRefresh = true
    }

    /// Starts to reset start offsets of an empty group, which is created if it does not exist.
    /// Returns the operations to run; pass their results to `shareStateInitialized`.
    ///
    /// The group epoch is raised, which fences leaders that still have the old state.
    public func resetShareOffsets(
        _ offsets: [(key: SharePartitionKey, offset: Int64)], of groupID: String,
        _ now: ClockReading
    ) -> Result<[ShareStateOperation], ShareStateError> {
        if groups[groupID] != nil, let error = changeError(groupID) { return .failure(error) }
        guard shareGroup(groupID)?.transient.deletions ?? 0 == 0 else {
            return .failure(
                .init(
                    code: .coordinatorLoadInProgress,
                    message: "Offsets of group \(groupID) are being deleted; retry the request."))
        }
        guard !offsets.isEmpty else { return .success([]) }
        var draft = GroupDraft(shareGroup(groupID)?.state ?? ShareGroupState(groupID))
        bumpEpoch(of: &draft)
        let epoch = draft.state.groupEpoch
        draft.write(draft.state.targetRecord(epoch: epoch, timestamp: 0))
        let operations = offsets.map {
            ShareStateOperation(
                .initialize, $0.key, .init(stateEpoch: epoch, startOffset: $0.offset))
        }
        if let group = commit(draft) { startInitializing(operations, of: group, now) }
        return .success(operations)
    }

    /// Returns the error for a change of a group's offsets, or `nil` for an empty share group.
    private func changeError(_ groupID: String) -> ShareStateError? {
        do throws(GroupError) {
            let group: ShareGroup = try groupToDescribe(groupID)
            return group.isEmpty ? nil : ShareStateError(code: .nonEmptyGroup)
        } catch {
            return ShareStateError(code: error.code, message: error.message)
        }
    }

    // MARK: Deletion

    /// Starts to delete the state of an empty group. Returns the operations to run, which omit
    /// topics without state. After a success, always pass their results to `shareStateDeleted`.
    ///
    /// - Parameter ids: The topics whose state is deleted, or `nil` for all.
    public func deleteShareState(
        of groupID: String, topics ids: Set<KafkaUUID>?
    ) -> Result<[ShareStateOperation], ShareStateError> {
        if let error = changeError(groupID) { return .failure(error) }
        guard let group = shareGroup(groupID) else { return .success([]) }
        var operations: [ShareStateOperation] = []
        update(group) { topics in
            for id in topics.ids where ids?.contains(id) ?? true {
                guard let count = environment.metadata.partitionCount(of: id) else {
                    topics.remove(id)
                    continue
                }
                topics.startDeleting(id)
                operations += (0..<count).map {
                    .init(.delete, .init(groupID: groupID, topicID: id, partition: $0))
                }
            }
        }
        group.transient.deletions += 1
        group.transient.positions = []
        return .success(operations)
    }

    /// Records the results of the operations of `deleteShareState`.
    public func shareStateDeleted(_ outcomes: [ShareStateOutcome], of groupID: String) {
        guard let group = shareGroup(groupID) else { return }
        group.transient.deletions = max(0, group.transient.deletions - 1)
        update(group) { topics in
            for (id, results) in Dictionary(grouping: outcomes, by: \.topicID)
            where topics.deleting.contains(id) && results.allSatisfy({ $0.code == 0 }) {
                topics.remove(id)
            }
        }
    }

    /// Removes deleted topics from a group. The share coordinators delete their state.
    func removeTopics(from group: ShareGroup, where isDeleted: (KafkaUUID) -> Bool) {
        update(group) { topics in
            for id in topics.ids where isDeleted(id) { topics.remove(id) }
        }
    }

    /// Applies a record of a share group, and keeps `shareGroupsByTopic` current.
    func replayShare(_ record: GroupRecord) {
        let groupID: String
        switch record {
        case .sharePartitions(let key, _): groupID = key.groupID
        case .shareGroup(let key, nil): groupID = key.groupID
        default: return replay(record, of: ShareGroupDetails.self)
        }
        func topics() -> [KafkaUUID] { shareGroup(groupID)?.state.details.topics.ids ?? [] }
        for id in topics() { shareGroupsByTopic.remove(UTF8Key(groupID), from: id) }
        replay(record, of: ShareGroupDetails.self)
        for id in topics() { shareGroupsByTopic.insert(UTF8Key(groupID), in: id) }
    }
}
