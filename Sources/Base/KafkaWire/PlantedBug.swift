/// A deliberate bug that the simulator must detect. Each has occurred in real brokers or is easy to
/// introduce.
///
/// Debug and `PLANTED_BUGS` builds (`make planted`) can enable one bug per simulation (`simulate
/// --planted NAME`). In release builds `isPlanted` is the constant false, so the bugs are compiled
/// out.
package enum PlantedBug: String, CaseIterable, Sendable {
    // Durability
    /// Data is acknowledged without a sync.
    case unsyncedAck = "unsynced-ack"
    /// The directory entries of new files are not synced.
    case unsyncedNames = "unsynced-names"
    /// The next sync skips a segment that was just rolled.
    case unsyncedRoll = "unsynced-roll"
    /// A failed sync is treated as successful.
    case ignoredSyncError = "ignored-sync-error"
    /// Unsynced data counts toward the high watermark.
    case eagerWatermark = "eager-watermark"
    // Journal
    /// A frame of the journal is not synced.
    case unsyncedJournal = "unsynced-journal"
    /// The directory entry of a new journal is not synced.
    case unnamedJournal = "unnamed-journal"
    /// A chunk of the journal is reused before a checkpoint covers it.
    case overwrittenJournal = "overwritten-journal"
    /// A checkpoint syncs no segment.
    case skippedCheckpoint = "skipped-checkpoint"
    /// The last batches of a segment that has just rolled are not journaled.
    case unjournaledRoll = "unjournaled-roll"
    /// Replay restores batches that a truncation has removed.
    case replayedTruncation = "replayed-truncation"
    /// A truncation invalidates a log's entries without syncing the batches that it keeps.
    case droppedJournalEntries = "dropped-journal-entries"
    /// Replay writes to a segment that compaction or retention may have replaced.
    case replayedClosedSegment = "replayed-closed-segment"
    // Recovery
    /// After a crash, the log's files are trusted without recovery.
    case unrecoveredLog = "unrecovered-log"
    /// Recovery continues past a gap between segments.
    case joinedHole = "joined-hole"
    /// Recovery does not check checksums.
    case uncheckedRecovery = "unchecked-recovery"
    // Producers
    /// A restart loses the state of idempotent producers.
    case lostProducers = "lost-producers"
    /// A producer snapshot keeps only the last batch of each producer.
    case shortSnapshot = "short-snapshot"
    /// A retried batch is appended again.
    case appendedRetry = "appended-retry"
    /// A producer with a stale epoch may write.
    case zombieWrites = "zombie-writes"
    /// A batch that arrives before its predecessors is appended.
    case acceptedGap = "accepted-gap"
    // Replication
    /// A new follower truncates its log to its own high watermark (KIP-101).
    case watermarkTruncation = "watermark-truncation"
    /// A leader does not report log divergence to followers (KIP-101).
    case unseenDivergence = "unseen-divergence"
    /// A follower truncates to the leader's epoch end offset without checking the epochs of earlier
    /// records (KIP-279).
    case oneStepTruncation = "one-step-truncation"
    /// A leader serves fetches of any leader epoch (KIP-320).
    case unfencedFetch = "unfenced-fetch"
    /// Truncation does not lower the flushed offset, so records that are then written at the
    /// truncated offsets count as synced.
    case trustedTruncation = "trusted-truncation"
    /// The high watermark considers only the leader.
    case watermarkOfOne = "watermark-of-one"
    /// The high watermark does not wait for a replica that is about to join the ISR.
    case uncountedJoiner = "uncounted-joiner"
    /// A replica joins the ISR before it has all committed records.
    case earlyJoiner = "early-joiner"
    /// A replica leaves the ISR before the controller confirms the change (KIP-497).
    case unconfirmedShrink = "unconfirmed-shrink"
    /// The high watermark advances with an ISR smaller than `min.insync.replicas` (KIP-966).
    case ignoredMinimum = "ignored-minimum"
    /// A new leader treats its entire log as committed.
    case hastyLeader = "hasty-leader"
    /// Consumers read up to the log end offset.
    case uncommittedRead = "uncommitted-read"
    // Controller
    /// A replica outside the ISR may become the leader.
    case uncleanElection = "unclean-election"
    /// An ISR change based on stale metadata is accepted (KIP-497).
    case staleIsr = "stale-isr"
    /// A broker that is fenced or has restarted may join an ISR (KIP-841).
    case fencedJoiner = "fenced-joiner"
    /// A new leader reuses the previous leader's epoch.
    case keptLeaderEpoch = "kept-leader-epoch"
    // The metadata quorum
    /// Votes and epochs are not persisted.
    case unpersistedVote = "unpersisted-vote"
    /// A voter grants its vote to every candidate.
    case doubleVote = "double-vote"
    /// A candidate that is missing records receives votes.
    case staleCandidate = "stale-candidate"
    /// Records count as committed once the leader alone has them.
    case lonelyCommit = "lonely-commit"
    /// Records of older epochs are committed by counting replicas (Raft, section 5.4.2).
    case oldEpochCommit = "old-epoch-commit"
    /// The quorum leader does not report log divergence to followers.
    case unseenMetadataDivergence = "unseen-metadata-divergence"
    // Transactions
    /// The last stable offset advances past open transactions.
    case unstableOffset = "unstable-offset"
    /// Aborted transactions are not indexed.
    case unlistedAbort = "unlisted-abort"
    /// An EndTxn request from an old epoch ends the current transaction.
    case lateEnd = "late-end"
    /// A new instance of a transactional producer gets the same epoch as the old instance, which is
    /// therefore not fenced.
    case keptEpoch = "kept-epoch"
    /// A transaction is complete before its markers are written.
    case hastyCompletion = "hasty-completion"
    /// Open transactions never time out.
    case noTimeout = "no-timeout"
    /// A transaction's offsets take effect before it commits.
    case earlyOffsets = "early-offsets"
    /// A transaction's offsets are dropped when it commits.
    case droppedOffsets = "dropped-offsets"
    // Compaction
    /// Compaction removes every transaction marker.
    case droppedMarker = "dropped-marker"
    /// Compaction removes tombstones but keeps the values before them.
    case earlyTombstone = "early-tombstone"
    /// Compaction drops the last value of a key.
    case droppedValue = "dropped-value"
    /// Compaction leaves gaps between segments that recovery mistakes for data loss.
    case unexplainedGap = "unexplained-gap"
    /// A cleaned segment is discarded after a partially failed swap.
    case discardedSwap = "discarded-swap"
    /// Compaction treats aborted records as committed.
    case revivedAbort = "revived-abort"
    /// Tombstones and markers expire before an absent replica has them, and it continues its log.
    case missedTombstone = "missed-tombstone"
    // Groups
    /// The group coordinator accepts offset commits from members of a stale generation.
    case staleCommit = "stale-commit"
    /// A member receives partitions that another member still owns.
    case doubleOwner = "double-owner"
    /// A group's next assignment is delayed because the last one's timestamp is from a coordinator
    /// whose clock was ahead.
    case clockBoundAssignment = "clock-bound-assignment"
    /// A new coordinator loads its partition only up to the high watermark, not to the log end.
    case shortLoad = "short-load"
    /// A coordinator responds before its records are committed.
    case earlyAnswer = "early-answer"
    // Share groups
    /// An acknowledgement succeeds before its state is committed.
    case shareEarlyAck = "share-early-ack"
    /// A new leader treats the offsets between stored ranges as finished.
    case shareSkippedHole = "share-skipped-hole"
    /// A new leader ignores the stored ranges.
    case shareIgnoredRanges = "share-ignored-ranges"
    /// The stored start offset passes records that are still acquired.
    case shareEagerStart = "share-eager-start"
    /// Closing a session also releases the records of other members.
    case shareForeignRelease = "share-foreign-release"
    /// A record's successor with the same key is freed when the record is released.
    case shareEarlyKey = "share-early-key"
    /// A record whose key becomes free is delivered although its delay has not passed.
    case shareIgnoredDelay = "share-ignored-delay"
    // Tiered storage
    /// Local retention deletes segments that are not uploaded.
    case tierEarlyDeletion = "tier-early-deletion"
    /// A restart raises the log start offset to the first local segment (KAFKA-16146).
    case tierRaisedStart = "tier-raised-start"
    /// After an unclean election, the catalog keeps the old leader's segments (KAFKA-15241).
    case tierIgnoredLineage = "tier-ignored-lineage"
    /// A leader trusts its catalog without checking for a later leader's claim.
    case tierUnconfirmedCatalog = "tier-unconfirmed-catalog"
    /// The objects of failed uploads are never deleted (KAFKA-17062).
    case tierUnsweptUpload = "tier-unswept-upload"
    /// A remote read looks for aborted transactions only in its own segment (KAFKA-17801).
    case tierUnlistedAbort = "tier-unlisted-abort"
    /// A replica that starts after the uploaded segments has no producer state.
    case tierLostProducers = "tier-lost-producers"
    /// A leader that finds no catalog in the store concludes that the remote records are gone.
    case tierTrustedAbsence = "tier-trusted-absence"
    /// A node uses a store that is ahead of its own metadata.
    case tierIgnoredRollback = "tier-ignored-rollback"
    /// A leader uploads segments before the partition has a catalog (ADR 44, rule 1).
    case tierUploadBeforeCatalog = "tier-upload-before-catalog"
    /// A catalog is derived from the last confirmed one, not the last one tried (rule 2).
    case tierForgottenWrite = "tier-forgotten-write"
    /// Local retention relies on an unconfirmed catalog (rule 3).
    case tierHastyRetention = "tier-hasty-retention"
    /// A catalog drops segments before the followers have the log start offset (rule 4).
    case tierUnsettledStart = "tier-unsettled-start"
    /// Segments are deleted when they are abandoned, although the catalog names them (rule 5).
    case tierDeletedAbandoned = "tier-deleted-abandoned"
    // Damage on one node
    /// A read treats a damaged batch header or missing records as a gap left by compaction.
    case skippedDamage = "skipped-damage"
    /// A follower deletes committed records that its leader lacks.
    case deletedCommitted = "deleted-committed"
    /// A replica that has lost its oldest segments raises the log start offset.
    case inferredStart = "inferred-start"
    /// Time-based retention trusts one node's wall clock.
    case trustedClock = "trusted-clock"
    /// Time-based retention trusts the time index.
    case trustedTimeIndex = "trusted-time-index"
    // Healing
    /// The scrubber does not compare the checksums of batches.
    case blindScrub = "blind-scrub"
    /// A repair installs its copy although it lacks some of the damaged range.
    case partialRepair = "partial-repair"
    /// An election that compares logs picks the shortest.
    case electedShortest = "elected-shortest"
    /// An election that compares logs proceeds with too few replicas.
    case hastyElection = "hasty-election"
    /// A leader whose disk has stalled keeps its partitions.
    case ignoredStall = "ignored-stall"
    /// A replica that is far slower than its peers stays in sync.
    case ignoredSlowness = "ignored-slowness"
    /// A directory that was full keeps rejecting writes after space is freed.
    case foreverFull = "forever-full"
    // Links
    /// A promotion continues with the next leader epoch, which the source may also have used.
    case linkReusedEpoch = "link-reused-epoch"
    /// A failover leaves all the source's transactions open.
    case linkOpenTransaction = "link-open-transaction"
    /// A promoted log keeps the state of copied producers whose IDs this cluster also allocated.
    case linkKeptProducers = "link-kept-producers"
    /// A group's offset is copied although it is beyond the end of the copy.
    case linkUnclampedOffset = "link-unclamped-offset"
    /// A promotion does not wait for the last copy of the groups' offsets.
    case linkStaleOffsets = "link-stale-offsets"
    /// A promotion does not wait until the copy has reached the source's end.
    case linkHastyPromotion = "link-hasty-promotion"
    /// A copy follows the source's truncation or expiry without an operator's command.
    case linkTrustedSource = "link-trusted-source"
    /// A compacted copy continues after it may have missed tombstones.
    case linkMissedTombstone = "link-missed-tombstone"
    /// A promotion seals its topics although an item has neither carried over nor been accepted.
    case linkIgnoredOmission = "link-ignored-omission"
    /// A copy of a group's offset replaces one that was committed in this cluster.
    case linkOverwrittenCommit = "link-overwritten-commit"
    /// A copied offset stays although the source has deleted its group.
    case linkKeptOffset = "link-kept-offset"
    /// A single record that the source accepts after a promotion is not reported.
    case linkMissedLateRecord = "link-missed-late-record"
    /// The offsets of a topic that the source has recreated are copied to the old one's copy.
    case linkForeignOffsets = "link-foreign-offsets"
    // Balancer
    /// The brokers of an offline rack are replaced.
    case balancerIgnoredOutage = "balancer-ignored-outage"
    /// Moves start between the restarts of a rolling restart.
    case balancerIgnoredRestart = "balancer-ignored-restart"
    /// A partition with known damage is moved.
    case balancerIgnoredDamage = "balancer-ignored-damage"
    /// A move removes the old replica before the new one is in sync.
    case balancerHastyRemoval = "balancer-hasty-removal"
    /// A replacement continues although its broker has returned.
    case balancerKeptReplacement = "balancer-kept-replacement"
    // Connections
    /// Responses are sent in completion order instead of request order.
    case hurriedAnswers = "hurried-answers"

    #if DEBUG || PLANTED_BUGS
        @TaskLocal package static var active: PlantedBug?
    #endif

    /// Whether the simulation enabled this bug.
    @inlinable package var isPlanted: Bool {
        #if DEBUG || PLANTED_BUGS
            Self.active == self
        #else
            false
        #endif
    }
}
