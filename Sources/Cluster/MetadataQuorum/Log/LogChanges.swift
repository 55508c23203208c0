import KafkaWire

/// Changes the metadata log and the `CommitState` together.
extension QuorumReplica {
    /// Reads the newest snapshot and the log after it.
    func load(_ logDirectory: String) throws(QuorumError) {
        if let id = log.snapshots.last {
            try log.startBehindNewestSnapshot()
            let contents = try log.contents(of: id)
            install(contents, id)
        } else if let (version, voters) = try QuorumFormat.readFirstControls(
            in: logDirectory, log.fileSystem)
        {
            commits.bootstrap(from: SnapshotContents(kraftVersion: version, voters: voters))
        }
        guard highWatermark >= log.startOffset else {
            throw .corrupt(
                directory,
                "the log starts at offset \(log.startOffset), and no snapshot covers the records "
                    + "before it")
        }
        try log.forEachBatch(from: highWatermark, upTo: log.endOffset) { commits.append($0) }
        // A controller writes metadata records only once the first batch of its epoch is committed.
        let lastActive = uncommitted.last { !$0.records.isEmpty }?.epoch
        let start = uncommitted.first { $0.epoch == lastActive }
        if let start, case .leaderChange? = start.controls.first {
            history.proveCommitted(upTo: start.lastOffset + 1)
        }
        if endOffset < log.committed.offset, isVoter, voters.count == 1, discoveryEndpoints.isEmpty
        {
            throw .lostRecords(directory, end: endOffset, committed: log.committed.offset)
        }
        if election.wasDamaged { try setAsideElectionState() }
        if log.lastEpoch > epoch {
            // The log has a newer epoch than `quorum-state`. Move to that epoch, in which this
            // member's vote is unknown.
            try election.detach(in: log.lastEpoch, controls)
        }
    }

    /// Replaces the in-memory state with a snapshot.
    func install(_ contents: SnapshotContents, _ id: SnapshotID) {
        commits.install(contents, upTo: id.endOffset)
        emit(.installed(id, contents))
    }

    /// Appends batches, given both as bytes and decoded, and flushes them unless a group is open.
    ///
    /// A broker that is not a voter does not flush: no commit depends on its copy, and after a
    /// power failure it fetches the lost records before it opens its partitions.
    func append(_ bytes: [UInt8], _ batches: [MetadataBatch]) throws(QuorumError) {
        try log.append(bytes)
        for batch in batches { commits.append(batch) }
        if !isGrouping, settings.mayVote || voters.contains(key) { try log.flush() }
    }

    /// Truncates the records that diverge from the leader's log.
    func truncate(to offset: Offset) throws(QuorumError) {
        guard offset >= committedEnd else {
            throw conflict(
                "its log diverges at offset \(offset), below the high watermark \(committedEnd)")
        }
        emit(.report(.truncatesLog(at: offset)))
        try log.truncate(to: offset)
        commits.truncate(to: log.endOffset)
    }

    /// Advances the high watermark and emits the newly committed batches.
    func commit(upTo offset: Offset) throws(QuorumError) {
        history.joined()
        guard offset > highWatermark else { return }
        backoff.committed()
        try log.noteCommitted(upTo: offset)
        let led = role.leader == nil ? nil : epoch
        let batches = commits.commit(upTo: offset, leading: led, now: now)
        if !batches.isEmpty { emit(.committed(batches)) }
    }
}
