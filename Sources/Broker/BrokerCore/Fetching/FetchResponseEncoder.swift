import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

/// Encodes fetch results in the format of `FetchResponse`, without building one (ADR 25).
struct FetchResponseEncoder {
    let session: FetchSession
    let entries: [FetchResults.Entry]
    let version: Int16
    /// The current leaders, for clients that fetched from the wrong broker (KIP-951).
    var hints: LeaderHints

    /// Encodes the Fetch response body. Records are not copied: the writer gets a placeholder with
    /// the zero-based index of the file slice to send in their place.
    mutating func encode(to writer: inout WireWriter, throttleMs: Int32) throws(WireError) {
        let flexible = version >= 12
        writer.write(throttleMs)
        if version >= 7 {
            writer.write(KafkaError.none.rawValue)
            writer.write(session.id)
        }
        writer.writeArrayCount(entries.indices.count(where: beginsTopic), compact: flexible)
        var start = 0
        var token = 0
        while start < entries.count {
            let end = (start + 1..<entries.count).first(where: beginsTopic) ?? entries.count
            let topic = session[entries[start].place]
            if version < 13 { try writer.write(topic.topic, compact: flexible) }
            if version >= 13 { writer.write(topic.topicID) }
            writer.writeArrayCount(end - start, compact: flexible)
            for index in start..<end {
                var data = FetchResponse.PartitionData()
                fill(&data, with: entries[index], of: topic.topicID, token: &token)
                try data.encode(to: &writer, version: version)
            }
            if flexible { writer.writeUnsignedVarint(0) }
            start = end
        }
        if flexible { try hints.encodeNodes(to: &writer) }
    }

    /// Stores in the fetch session each partition's high watermark, log start offset and error
    /// state as sent, and moves the partitions that returned records to the end of the serving
    /// order.
    func recordInSession() {
        var served: [FetchSession.Place] = []
        for item in entries {
            session.told(
                item.place, highWatermark: item.fetch.highWatermark,
                logStartOffset: item.fetch.logStartOffset, error: item.fetch.error != .none)
            if item.fetch.records?.slice != nil { served.append(item.place) }
        }
        session.moveToBack(served)
    }

    private func beginsTopic(_ index: Int) -> Bool {
        index == 0 || !session.isOneTopic(entries[index - 1].place, entries[index].place)
    }

    /// Returns the partition's error code. KAFKA_STORAGE_ERROR becomes NOT_LEADER_OR_FOLLOWER for
    /// Fetch versions up to 5, whose clients do not treat it as retriable.
    private func errorCode(of fetch: PartitionFetch) -> KafkaError {
        version <= 5 && fetch.error == .kafkaStorageError ? .notLeaderOrFollower : fetch.error
    }

    private mutating func fill(
        _ data: inout FetchResponse.PartitionData, with item: FetchResults.Entry,
        of topic: KafkaUUID, token: inout Int
    ) {
        let fetch = item.fetch
        data.partitionIndex = item.partition
        data.highWatermark = fetch.highWatermark.rawValue
        data.lastStableOffset = fetch.lastStableOffset.rawValue
        data.logStartOffset = fetch.logStartOffset.rawValue
        data.records = .bytes([])
        if !fetch.listsAborted { data.abortedTransactions = nil }
        if let records = fetch.records, records.slice != nil {
            data.records = .external(token: token, count: records.byteCount)
            token += 1
            for aborted in records.aborted {
                data.abortedTransactions?.append(
                    .init(
                        producerID: aborted.producerID.rawValue,
                        firstOffset: aborted.firstOffset.rawValue))
            }
        }
        guard fetch.isUrgent else { return }
        data.errorCode = errorCode(of: fetch).rawValue
        data.preferredReadReplica = fetch.preferredReadReplica?.rawValue ?? -1
        if let (epoch, endOffset) = fetch.divergingEpoch {
            data.divergingEpoch = .init(epoch: epoch.rawValue, endOffset: endOffset.rawValue)
        }
        if version >= 16, let leader = hints.leader(after: fetch.error, id: topic, item.partition) {
            data.currentLeader = .init(leaderID: leader.id, leaderEpoch: leader.epoch)
        }
    }
}
