/// A rare code path that simulations must reach in order to test it.
///
/// Each path is annotated with a call such as `sometimes(.tornTailCut)`. Debug and `PLANTED_BUGS`
/// builds count marks for the running simulation (`simulate --marks`, `make marks`). Release builds
/// compile them out.
@usableFromInline package enum Mark: String, CaseIterable, Sendable {
    // Journal
    /// A restart writes batches from the journal to their segments.
    case journalReplayed = "journal-replayed"
    /// A chunk of the journal is overwritten after a checkpoint.
    case journalChunkReused = "journal-chunk-reused"
    /// Logs are flushed because the journal has no room.
    case journalFull = "journal-full"
    /// A log with entries in the journal is truncated.
    case journalEntriesInvalidated = "journal-entries-invalidated"
    // Logs
    /// A log is truncated to an offset within it.
    case logTruncated = "log-truncated"
    /// Truncation removes whole segments.
    case truncationRemovesSegments = "truncation-removes-segments"
    /// Producer state is rebuilt up to the truncation offset.
    case truncationRewindsProducers = "truncation-rewinds-producers"
    /// A log is truncated to an offset in a gap left by compaction. An empty segment is rolled so
    /// that the log end offset stays at that offset.
    case truncationEndsInGap = "truncation-ends-in-gap"
    /// A leader epoch without records is removed from the end of a log.
    case truncationForgetsEpoch = "truncation-forgets-epoch"
    /// A log is fully truncated and restarts at another offset.
    case logBegunAnew = "log-begun-anew"
    /// Records are deleted on request, or because the leader has deleted them.
    case recordsDeleted = "records-deleted"
    /// After a crash, a segment ends in an incomplete or invalid batch.
    case tornTailCut = "torn-tail-cut"
    /// Recovery finds a corrupt batch or a wrong checksum.
    case recoveryRefusesBatch = "recovery-refuses-batch"
    /// Recovery saves the data that it truncates after a corrupt batch in a separate file.
    case damagedEndKept = "damaged-end-kept"
    /// A restart finds an unfinished cleaned segment.
    case cleanedFilesRemoved = "cleaned-files-removed"
    /// A restart completes the swap of a cleaned segment.
    case swapFinished = "swap-finished"
    /// A restart finds an offset gap between segments that only compaction can have left.
    case compactionGapKept = "compaction-gap-kept"
    /// A restart finds files that were marked for deletion.
    case deletedFilesRemoved = "deleted-files-removed"
    /// A restart finds a producer snapshot that belongs to no segment.
    case strayProducerSnapshot = "stray-producer-snapshot"
    /// A new segment is rolled.
    case segmentRolled = "segment-rolled"
    /// Retention rolls the active segment in order to delete it.
    case retentionRollsSegment = "retention-rolls-segment"
    /// Retention deletes a segment.
    case retentionDeletes = "retention-deletes"
    /// An fsync of a log fails.
    case syncFailed = "sync-failed"
    /// An append fails after it has begun to write.
    case appendFailed = "append-failed"
    /// A duplicate batch receives the same response as the original.
    case duplicateBatch = "duplicate-batch"
    // Producers and transactions in logs
    /// A producer writes with a stale epoch.
    case producerFenced = "producer-fenced"
    /// A batch arrives before its predecessors.
    case sequenceGap = "sequence-gap"
    /// An aborted transaction is added to the transaction index.
    case abortIndexed = "abort-indexed"
    // Compaction
    /// An expired tombstone is removed.
    case tombstoneExpired = "tombstone-expired"
    /// A batch with tombstones receives its delete horizon.
    case deleteHorizonSet = "delete-horizon-set"
    /// The cleaning of a segment is aborted.
    case cleaningGivenUp = "cleaning-given-up"
    /// Compaction removes all records of a segment.
    case segmentEmptied = "segment-emptied"
    /// A cleaned segment replaces the original segments.
    case segmentSwapped = "segment-swapped"
    // Moves between log directories
    /// The copy of a replica in its new log directory has caught up, and is renamed to replace the
    /// original.
    case movePlaced = "move-placed"
    /// A replica completes its move to another log directory.
    case moveDone = "move-done"
    /// The destination directory of a move fails.
    case moveTargetFailed = "move-target-failed"
    // Replicas
    /// A follower waits for its data to be synced before it fetches again.
    case followerAwaitsSync = "follower-awaits-sync"
    /// A new follower starts in the middle of a batch, at the leader's log start offset.
    case followerBeginsInBatch = "follower-begins-in-batch"
    /// A follower advances its log start offset to follow the leader's.
    case followerLearnsStart = "follower-learns-start"
    /// A follower truncates to the end of the last epoch that it shares with its leader.
    case followerTruncatedByEpoch = "follower-truncated-by-epoch"
    /// An AlterPartition response arrives after its epoch has ended.
    case isrAnswerOfOldEpoch = "isr-answer-of-old-epoch"
    /// The controller definitively rejects an ISR change.
    case isrRefused = "isr-refused"
    /// A leader proposes adding a follower to the ISR.
    case isrExpanded = "isr-expanded"
    /// A leader proposes removing a follower from the ISR.
    case isrShrunk = "isr-shrunk"
    /// A leader proposes shrinking the ISR to only itself.
    case isrShrunkToOne = "isr-shrunk-to-one"
    /// A follower that was about to join the ISR falls behind or becomes ineligible.
    case joinerFallsBehind = "joiner-falls-behind"
    /// A leader becomes a follower.
    case leaderStepsDown = "leader-steps-down"
    /// A partition goes offline with its log directory.
    case partitionOffline = "partition-offline"
    /// The high watermark is held back because the ISR is too small (KIP-966).
    case highWatermarkHeldBack = "high-watermark-held-back"
    /// A fetch has a stale leader epoch (KIP-320).
    case fetchOfOldEpoch = "fetch-of-old-epoch"
    /// A fetch has a leader epoch that the broker does not know yet.
    case fetchOfEpochToCome = "fetch-of-epoch-to-come"
    /// A leader reports a diverging epoch to a follower.
    case divergenceTold = "divergence-told"
    /// A follower's fetcher backs off after a connection failure.
    case fetcherRests = "fetcher-rests"
    /// A leader no longer has a follower's fetch session.
    case fetchSessionLost = "fetch-session-lost"
    /// A follower's log end offset is outside the leader's log.
    case followerOutOfRange = "follower-out-of-range"
    /// A Fetch response arrives after the replica's leader has changed.
    case answerOfOldRole = "answer-of-old-role"
    /// A follower's leader changes before a pending truncation runs.
    case truncationObsolete = "truncation-obsolete"
    /// The recovery point checkpoint is lowered before a truncation.
    case recoveryPointLowered = "recovery-point-lowered"
    /// A batch is rejected because the ISR is too small.
    case produceLacksReplicas = "produce-lacks-replicas"
    /// A batch is rejected because of a disk failure.
    case produceMeetsBadDisk = "produce-meets-bad-disk"
    // The controller
    /// A broker is fenced.
    case brokerFenced = "broker-fenced"
    /// A broker is unfenced and may become a leader.
    case brokerUnfenced = "broker-unfenced"
    /// A broker hands over its leaderships in a controlled shutdown.
    case brokerStopping = "broker-stopping"
    /// A heartbeat has the broker epoch of an earlier registration.
    case staleHeartbeat = "stale-heartbeat"
    /// A broker reports a failed log directory.
    case directoryLost = "directory-lost"
    /// A broker registers while its previous process may still be alive.
    case registrationTooEarly = "registration-too-early"
    /// A broker returns from an unclean shutdown and may have lost data (KIP-966).
    case uncleanRestart = "unclean-restart"
    /// A broker returns from a clean shutdown.
    case cleanRestart = "clean-restart"
    /// A broker returns from a clean shutdown without having learned the epoch of its last
    /// registration.
    case registrationUnheard = "registration-unheard"
    /// A log is created while its log directory's checkpoint files still have entries for an
    /// earlier log of the same name. Those entries are removed.
    case checkpointForgets = "checkpoint-forgets"
    /// A reassignment completes: all new replicas are in sync, and the old ones are removed.
    case reassignmentCompleted = "reassignment-completed"
    /// A reassignment is cancelled.
    case reassignmentCancelled = "reassignment-cancelled"
    /// A reassignment in progress is replaced by another.
    case reassignmentReplaced = "reassignment-replaced"
    /// An eligible leader replica from outside the ISR is elected (KIP-966).
    case eligibleLeaderElected = "eligible-leader-elected"
    /// A replica outside the ISR that has all committed records is recorded as an eligible leader.
    case eligibleLeadersKept = "eligible-leaders-kept"
    /// A partition has no leader.
    case partitionLeaderless = "partition-leaderless"
    /// A partition's preferred leader is elected again.
    case preferredLeaderElected = "preferred-leader-elected"
    /// The leader epoch is bumped because replicas were removed.
    case leaderEpochBumped = "leader-epoch-bumped"
    /// A leader proposes an ISR with a broker that is fenced or has restarted.
    case isrWithAbsentBroker = "isr-with-absent-broker"
    /// A leader proposes an ISR with a stale leader epoch.
    case isrOfOldLeader = "isr-of-old-leader"
    /// A leader proposes an ISR based on stale metadata (KIP-497).
    case isrOfOldMetadata = "isr-of-old-metadata"
    /// An accepted ISR change moves leadership, so AlterPartition returns NEW_LEADER_ELECTED.
    case isrEndsLeadership = "isr-ends-leadership"
    /// A broker reports the log directory of a replica.
    case replicaDirectoryTold = "replica-directory-told"
    // Broker lifecycle and connections to other nodes
    /// A log directory is taken offline.
    case directoryFails = "directory-fails"
    /// The metadata log directory fails, and the node shuts down.
    case metadataDirectoryFails = "metadata-directory-fails"
    /// A broker's registration is rejected and retried.
    case registrationRetried = "registration-retried"
    /// The controller rejects a broker's heartbeat.
    case heartbeatRefused = "heartbeat-refused"
    /// A broker registers again because another process replaced its registration.
    case registeredAgain = "registered-again"
    /// An AlterPartition request fails, and its proposals are requeued.
    case proposalsPutBack = "proposals-put-back"
    /// A controller that lost leadership fails the requests waiting for a commit.
    case answerLostWithLeadership = "answer-lost-with-leadership"
    /// A request waits until a controller is available again.
    case controllerAwaited = "controller-awaited"
    /// A request is forwarded to a former controller.
    case forwardedToFormer = "forwarded-to-former"
    /// A connection to another node is lost.
    case peerLost = "peer-lost"
    /// A connection to another node is lost with requests in flight.
    case peerLostWithRequests = "peer-lost-with-requests"
    /// Another node does not respond in time.
    case peerAnswersLate = "peer-answers-late"
    /// A request to another node expires before it is sent.
    case peerRequestExpires = "peer-request-expires"
    // The metadata quorum: elections
    /// A Vote request has a stale epoch.
    case voteOfOldEpoch = "vote-of-old-epoch"
    /// A Vote request reaches a voter that has since lost its disk.
    case voteForLostDisk = "vote-for-lost-disk"
    /// A candidate's log is behind the voter's.
    case candidateLacksRecords = "candidate-lacks-records"
    /// A voter in contact with its leader rejects a pre-vote.
    case preVoteRefused = "pre-vote-refused"
    /// A voter that has already voted in the epoch receives another Vote request.
    case voteAskedTwice = "vote-asked-twice"
    /// A voter grants its vote to another node.
    case voteGranted = "vote-granted"
    /// A resigning leader's first preferred successor starts an election immediately.
    case successorStands = "successor-stands"
    /// A follower times out waiting for its leader.
    case followerLosesLeader = "follower-loses-leader"
    /// A follower's connection to its leader breaks.
    case leaderConnectionLost = "leader-connection-lost"
    /// A follower that lost a pre-vote resumes following its leader.
    case leadershipResumed = "leadership-resumed"
    /// A candidate times out without a majority.
    case candidateTimesOut = "candidate-times-out"
    /// A candidate gets a majority.
    case candidateElected = "candidate-elected"
    /// A leader resigns because a majority is not fetching from it.
    case leaderLosesMajority = "leader-loses-majority"
    /// A leader announces its epoch to a voter that is not fetching.
    case leaderAnnouncesItself = "leader-announces-itself"
    /// The quorum leader restarts, and must not lead the same epoch again.
    case restartedAsLeader = "restarted-as-leader"
    /// A resigned leader times out without a successor.
    case resignedLeaderMovesOn = "resigned-leader-moves-on"
    // The metadata quorum: its log
    /// A follower fetches metadata with a stale epoch.
    case quorumFetchOfOldEpoch = "quorum-fetch-of-old-epoch"
    /// A follower fetches metadata with an epoch that this node does not know yet.
    case quorumFetchOfEpochToCome = "quorum-fetch-of-epoch-to-come"
    /// A leader reports where a follower's metadata log diverges from its own.
    case quorumDivergenceTold = "quorum-divergence-told"
    /// A leader directs a follower to fetch a snapshot.
    case snapshotOffered = "snapshot-offered"
    /// A quorum member truncates uncommitted records from its metadata log.
    case metadataCut = "metadata-cut"
    /// A quorum member starts to fetch a metadata snapshot from the leader.
    case snapshotFetched = "snapshot-fetched"
    /// A fetched snapshot replaces the metadata log.
    case snapshotInstalled = "snapshot-installed"
    /// Old snapshots and the metadata log before them are deleted.
    case metadataLogCleaned = "metadata-log-cleaned"
    // The metadata quorum: voters
    /// A leader queries a new voter's supported versions before adding it.
    case voterAdditionBegun = "voter-addition-begun"
    /// The removal of a voter starts.
    case voterRemovalBegun = "voter-removal-begun"
    /// The voter being removed is the leader.
    case leaderRemoved = "leader-removed"
    /// A leader resigns because its removal is committed.
    case removedLeaderResigns = "removed-leader-resigns"
    /// The leader rejects a voter change because another is in progress.
    case voterChangeUnderWay = "voter-change-under-way"
    /// A new voter has not caught up with the log yet.
    case newVoterLags = "new-voter-lags"
    /// A new voter does not respond.
    case newVoterSilent = "new-voter-silent"
    /// A voter change is committed.
    case voterChangeCommitted = "voter-change-committed"
    /// A voter change times out before it is committed.
    case voterChangeExpired = "voter-change-expired"
    /// A controller that lost its disk removes its previous identity from the voters (KIP-1186).
    case formerSelfRemoved = "former-self-removed"
    /// A controller adds itself to the voters automatically (KIP-1186).
    case controllerJoinsVoters = "controller-joins-voters"
    // Tiered storage: the branches that delete, abandon or cut
    /// Local retention deletes uploaded segments.
    case tierLocalSegmentsDeleted = "tier-local-segments-deleted"
    /// Total retention raises the log start offset.
    case tierRecordsExpired = "tier-records-expired"
    /// A leader raises its log start offset to that of the catalog.
    case tierStartAdopted = "tier-start-adopted"
    /// A leader raises its log start offset past records that the store has discarded.
    case tierStartRaised = "tier-start-raised"
    /// A read-only partition follows its source's log start offset.
    case tierSourceStartRaised = "tier-source-start-raised"
    /// An adopted log starts after a segment that Apache Kafka has half deleted.
    case tierKafkaDeletionCompleted = "tier-kafka-deletion-completed"
    /// A log drops its remote records, because tiering was turned off.
    case tierRemoteHeadDropped = "tier-remote-head-dropped"
    /// A follower replaces its log with one that starts after the uploaded segments.
    case tierLogRebuilt = "tier-log-rebuilt"
    /// A partly resumed log is emptied.
    case tierResumeReset = "tier-resume-reset"
    /// A catalog abandons segments that the leader's log lacks.
    case tierSegmentsAbandoned = "tier-segments-abandoned"
    /// The same happens to the backup of a compacted log.
    case tierBackupCut = "tier-backup-cut"
    /// A cut backup is abandoned whole, because its topic is no longer compacted.
    case tierBackupAbandoned = "tier-backup-abandoned"
    /// A catalog abandons the segments of a history that a rollback has undone.
    case tierRollbackAbandoned = "tier-rollback-abandoned"
    /// A catalog abandons segments that may stem from a replica that differed.
    case tierRepairAbandoned = "tier-repair-abandoned"
    /// A restore abandons the segments after a partition's restored end.
    case tierRestoreCut = "tier-restore-cut"
    /// A catalog replaces all segments of a backup.
    case tierBackupReplaced = "tier-backup-replaced"
    /// A catalog drops all segments, because tiering was turned off.
    case tierSegmentsRemoved = "tier-segments-removed"
    /// Segments that a catalog has dropped are deleted.
    case tierSegmentsDropped = "tier-segments-dropped"
    /// Abandoned segments are deleted.
    case tierAbandonedExpired = "tier-abandoned-expired"
    /// Earlier claims, catalogs and pages are deleted.
    case tierCatalogsSuperseded = "tier-catalogs-superseded"
    /// A sweep deletes objects that no catalog names.
    case tierOrphansSwept = "tier-orphans-swept"
    /// The objects of a failed or cancelled upload are deleted.
    case tierUploadDiscarded = "tier-upload-discarded"
    /// A deletion is dropped, because the store no longer lists its catalog.
    case tierDeletionWithdrawn = "tier-deletion-withdrawn"
    /// Objects are kept, because a recovery point that is not listed may pin them.
    case tierInheritedKept = "tier-inherited-kept"
    /// Objects are checked again, because a point that pinned them is gone.
    case tierPinsReleased = "tier-pins-released"
    /// Earlier recovery points are deleted.
    case tierPointsPruned = "tier-points-pruned"
    /// Probes and earlier marks of the history are deleted.
    case tierMarksDeleted = "tier-marks-deleted"
    /// Earlier metadata backups and records of deletions are deleted.
    case tierMetadataExpired = "tier-metadata-expired"
    /// The grace period of a deleted topic ends.
    case tierGraceEnded = "tier-grace-ended"
    /// The objects of a deleted topic are removed.
    case tierTopicRemoved = "tier-topic-removed"
    /// A deleted topic's segments that no restored topic uses are removed.
    case tierSharedSegmentsSwept = "tier-shared-segments-swept"
    // Transactions
    /// An EndTxn request arrives for a transaction that is already completing.
    case endOfCompleting = "end-of-completing"
    /// An EndTxn request from an earlier epoch arrives late (KIP-890).
    case lateEndRefused = "late-end-refused"
    /// An EndTxn request is retried for a completed transaction.
    case endRepeated = "end-repeated"
    /// A transaction is aborted because a new producer instance fences it.
    case transactionFenced = "transaction-fenced"
    /// An open transaction times out and is aborted.
    case transactionTimedOut = "transaction-timed-out"
    /// Transaction markers could not be written, and are sent again.
    case markersSentAgain = "markers-sent-again"
    /// The result of a marker write arrives after its transaction has completed.
    case markerResultOfOldOrder = "marker-result-of-old-order"
    /// A producer initializes again while its last transaction is completing.
    case initOfCompleting = "init-of-completing"
    /// A transaction coordinator operation has waited for a producer ID to be allocated.
    case producerIDAwaited = "producer-idawaited"
    /// Adding a partition to a transaction is retried until the previous transaction completes.
    case partitionJoinRetried = "partition-join-retried"
    // Coordinators and groups
    /// A replaced coordinator fails the requests waiting for a commit.
    case coordinatorLosesAnswers = "coordinator-loses-answers"
    /// A coordinator cannot append to its partition.
    case coordinatorCannotAppend = "coordinator-cannot-append"
    /// A consumer group member is evicted because its session expired.
    case memberExpired = "member-expired"
    /// The last member leaves a consumer group.
    case groupEmptied = "group-emptied"
    /// A member must revoke partitions.
    case partitionsRevoked = "partitions-revoked"
    /// A member waits for a partition that another member still owns.
    case partitionAwaited = "partition-awaited"
    /// A heartbeat has the wrong member epoch.
    case memberEpochFenced = "member-epoch-fenced"
    /// A heartbeat is retried because its response was lost.
    case heartbeatRepeated = "heartbeat-repeated"
    /// A heartbeat arrives from an unknown member.
    case heartbeatOfStranger = "heartbeat-of-stranger"
    /// A member commits offsets with a stale epoch.
    case commitOfStaleMember = "commit-of-stale-member"

    #if DEBUG || PLANTED_BUGS
        /// How often the running simulation has reached each marked code path; nil if not counted.
        @TaskLocal package static var counts: MarkCounts?

        @usableFromInline static var isCounted: Bool { counts != nil }
        @usableFromInline func note() { Self.counts?.note(self) }
    #endif
}

/// How often one simulation reached each rare code path that is marked with `sometimes`.
package final class MarkCounts: @unchecked Sendable {
    // Sendable because a simulation is single-threaded, and its counts are not shared until it
    // ends.
    package private(set) var reached: [Mark: Int] = [:]

    package init() {}

    package func note(_ mark: Mark) { reached[mark, default: 0] += 1 }
}

/// Records that a rare path was taken.
@inlinable package func sometimes(_ mark: Mark) {
    #if DEBUG || PLANTED_BUGS
        mark.note()
    #endif
}

/// Records that a rare code path was taken, if `condition` holds. The condition is evaluated only
/// while a simulation counts these paths.
@inlinable package func sometimes(_ mark: Mark, when condition: @autoclosure () -> Bool) {
    #if DEBUG || PLANTED_BUGS
        if Mark.isCounted, condition() { mark.note() }
    #endif
}
