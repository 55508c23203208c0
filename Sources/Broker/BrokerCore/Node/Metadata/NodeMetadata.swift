import BrokerMetrics
import ClusterController
import Coordinators
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import Replication

/// How a node tracks the metadata quorum's commits and leadership.
extension NodeController {
    var quorumTime: QuorumTime { clock().quorumTime }
    /// The backoff after a failed snapshot write.
    private static var snapshotPauseMs: Int64 { 60_000 }

    /// Processes one output of the metadata quorum, or sends one controller response whose records
    /// are now committed. Returns `false` if there is neither.
    func followQuorum() -> Bool {
        for effect in quorum.takeEffects() { quorumEffects.append(effect) }
        if !quorumEffects.isEmpty {
            take(quorumEffects.removeFirst())
            return true
        }
        if let (sink, message) = active?.nextResponse(at: quorum.highWatermark) {
            deliver(message, to: sink)
            return true
        }
        return false
    }

    private func take(_ effect: QuorumEffect) {
        switch effect {
        case .committed(let batches): take(batches)
        case .installed(let id, let contents): install(contents, upTo: id.endOffset)
        case .leadership(let leader, let epoch, _): leadershipMoved(to: leader, epoch)
        case .send(let request): send(request)
        case .answer(let ticket, let message):
            if let waiting = quorumTickets.removeValue(forKey: ticket) {
                complete(waiting, message)
            }
        case .report(let report):
            // The events of a single-voter quorum are not worth reporting.
            let isStuck = if case .abstains = report { true } else { false }
            if quorum.voters.count > 1 || isStuck { environment.report(NodeEvent(report)) }
        case .failed(let reason) where quorum.hasHistoryConflict: end(reason)
        case .failed(let reason): metadataFailed(reason)
        }
    }

    // MARK: Committed metadata

    /// Applies committed batches. Batches that this controller did not write are applied together,
    /// as one change.
    private func take(_ batches: [MetadataBatch]) {
        var run = openTransaction ?? MetadataRun(controller.image)
        openTransaction = nil
        for batch in batches {
            if options.isBroker { removals.note(batch.records) }
            history.apply(batch)
            let change = active?.takeChange(endingAt: batch.lastOffset)
            if let change, !run.image.isInTransaction, !change.image.isInTransaction {
                adopt(run, upTo: batch.baseOffset)
                run = MetadataRun(change.image, delta: change.delta)
                adopt(run, upTo: batch.lastOffset + 1)
                run = MetadataRun(change.image)
                continue
            }
            do throws(ReplayError) {
                try run.image.replay(batch.records, noting: &run.delta)
            } catch {
                return end(
                    "the metadata log is inconsistent: cannot apply the batch at offset "
                        + "\(batch.baseOffset): \(error)")
            }
        }
        guard let last = batches.last else { return }
        if run.image.isInTransaction {
            // A metadata transaction must stay invisible until it ends.
            openTransaction = run
        } else {
            adopt(run, upTo: last.lastOffset + 1)
            finishTopicDeletions()
            snapshotIfDue()
        }
    }

    /// Installs `run.image` as the committed metadata up to offset `end`, and applies its changes
    /// to this node's settings and partitions.
    private func adopt(_ run: MetadataRun, upTo end: Offset) {
        let before = controller.image
        controller.image = run.image
        committedEnd = max(committedEnd, end)
        updateHistory()
        if run.delta.acls { authorizer = nil }
        let changesOwnConfigs = run.delta.configs.contains(where: appliesToThisBroker)
        if run.delta.features || changesOwnConfigs
            || run.delta.configs.contains(where: { $0.type == .clientMetrics })
        {
            settingsChanged()
        }
        if changesOwnConfigs { reportSkippedConfigs() }
        if shownKRaftVersion != quorum.committedKRaftVersion {
            shownKRaftVersion = quorum.committedKRaftVersion
            publish()
        }
        guard !run.delta.isEmpty else { return }
        let node = options.nodeID.rawValue
        let local = run.delta.changedPartitions(on: node, before: before, after: controller.image)
        counts.uncleanElections += run.delta.uncleanElections
        let isrChanges = counts.note(local, before: before, after: controller.image, node: node)
        for change in isrChanges { environment.report(.replication(change)) }
        lingering.note(
            run.delta.brokers, before: before, after: controller.image, now: clock().monotonicMs)
        apply(run.delta, local: local, since: before)
        sendHeartbeatIfAwaited(after: run.delta)
    }

    /// Reports broker configs that are stored but that this node does not apply.
    private func reportSkippedConfigs() {
        let names = controller.brokerConfigs.ignoredKeys
        guard !names.isEmpty else { return }
        environment.report(.config(.notApplied(names)))
    }

    /// Replaces all metadata with the contents of a snapshot.
    private func install(_ contents: SnapshotContents, upTo end: Offset) {
        var image = MetadataImage.empty
        do throws(ReplayError) {
            try image.replay(contents.records)
        } catch {
            return self.end("the metadata snapshot at offset \(end) is inconsistent: \(error)")
        }
        openTransaction = nil
        let delta = MetadataDelta(from: controller.image, to: image)
        committedEnd = end
        history.install(upTo: end)
        topicChanges = GroupTopicChanges(since: end.rawValue - 1)
        lastSnapshotMs = clock().monotonicMs
        adopt(MetadataRun(image, delta: delta), upTo: end)
    }

    /// Takes a snapshot of the committed metadata once the size or time limit since the last one is
    /// reached.
    private func snapshotIfDue() {
        let now = quorumTime
        let isOld = options.snapshotMs > 0 && now.monotonic >= lastSnapshotMs + options.snapshotMs
        guard isOld || quorum.bytesSinceSnapshot >= options.snapshotBytes,
            now.monotonic >= snapshotRetryMs, !isWritingSnapshot,
            let draft = quorum.draftSnapshot(upTo: committedEnd, now: now)
        else { return }
        isWritingSnapshot = true
        let work = DiskJob.Work.snapshot(draft, controller.image)
        if controller.image.topics.partitionCount <= promptSnapshotPartitions {
            runNow(work)
        } else {
            effects.jobs.append(job(work))
        }
    }

    /// Adopts a written snapshot, or handles the failure to write it.
    func snapshotEnded(_ draft: SnapshotDraft, _ error: QuorumError?) {
        isWritingSnapshot = false
        let now = quorumTime
        do throws(QuorumError) {
            if let error { throw error }
            try quorum.adopt(draft, now: now)
            lastSnapshotMs = now.monotonic
        } catch {
            // Wait before the next snapshot attempt. Otherwise every new record would trigger one,
            // and a full disk stays full for a while.
            snapshotRetryMs = now.monotonic + Self.snapshotPauseMs
            environment.report(.controller(.snapshotNotWritten(reason: "\(error)")))
        }
    }

    // MARK: Leadership

    private func leadershipMoved(to leader: BrokerID?, _ epoch: LeaderEpoch) {
        let isSelf = leader == options.nodeID
        if let active, !isSelf || active.epoch != epoch {
            for (sink, message) in active.resign(.notController) {
                reject(sink, .notController, message)
            }
            self.active = nil
        }
        if isSelf, active == nil { activate() }
        lastLeader = leader ?? lastLeader
        // Contact the new leader immediately.
        let now = clock().monotonicMs
        lifecycle.nextAttempt = min(lifecycle.nextAttempt, now)
        controllerUpdates.nextAttempt = min(controllerUpdates.nextAttempt, now)
        registration.nextAttempt = min(registration.nextAttempt, now)
        publish()
    }

    /// Makes this node the active controller. It leads the quorum and has applied all earlier
    /// records.
    private func activate() {
        controller.image.indexReplicas()
        let active = ActiveController(
            committed: controller, quorum: quorum, random: SplitMix64(seed: random.next()),
            restarted: lifecycle.epoch < 0 ? options.nodeID.rawValue : nil,
            snapshotMs: options.snapshotMs, clock: clock, environment: environment)
        self.active = active
        // A disk failure surfaces through `ActiveController.fault`. Without its bootstrap records,
        // a restored node would set all its replicas aside.
        if active.write(closingHistory(after: openingRecords())) == .unknownServerError {
            return end("the first records of the active controller cannot be appended")
        }
        updateHistory()
        if let previous = lastLeader, previous != options.nodeID {
            active.suspect(previous.rawValue)
        }
    }

    /// Returns the first records that a new active controller writes.
    private func openingRecords() -> [MetadataRecord] {
        guard controller.image.features.metadataVersion == nil else {
            return BootstrapRecords.activation(of: openTransaction?.image ?? controller.image)
        }
        let minimum = controller.settings.staticConfigs.numberIfSet("min.insync.replicas") ?? 1
        return BootstrapRecords.activation(of: bootstrap, minInSyncReplicas: "\(minimum)")
    }

    /// The active controller as far as this node knows.
    var controllerLocation: ControllerLocation {
        if active != nil { return .here }
        guard let leader = quorum.leaderAndEpoch.leader, leader != options.nodeID,
            let endpoint = quorum.endpoint(of: leader)
        else { return .unknown }
        return .at(
            leader, PeerEndpoint(host: endpoint.host, port: endpoint.port, isController: true))
    }

    /// This node's Raft epoch, vote and leadership state, exposed for invariant checks.
    package var quorumPromises: QuorumCommitments { quorum.promises }

    /// The voters of the metadata quorum as this node's log has them, committed or not.
    package var quorumVoters: VoterSet { quorum.voters }

    /// Whether the active controller's location is known.
    var knowsController: Bool { controllerLocation != .unknown }
}

/// The image after a sequence of records, and their delta.
struct MetadataRun {
    var image: MetadataImage
    var delta: MetadataDelta

    init(_ image: MetadataImage, delta: MetadataDelta = MetadataDelta()) {
        self.image = image
        self.delta = delta
    }
}

/// Where the active controller is.
public enum ControllerLocation: Equatable, Sendable {
    /// In this process.
    case here
    case at(BrokerID, PeerEndpoint)
    /// There is none, or it is not known yet.
    case unknown
}

extension NodeEvent {
    fileprivate init(_ report: QuorumReport) {
        self =
            switch report {
            case .requestsVotes(let epoch): .quorum(.electionStarted(epoch))
            case .leads(let epoch, let start): .quorum(.leads(epoch, from: start))
            case .lostLeadership(let epoch): .quorum(.lostLeadership(epoch))
            case .lostMajority(let silentMs): .quorum(.majorityLost(silentMs: silentMs))
            case .truncatesLog(let offset): .quorum(.logTruncated(at: offset))
            case .fetchesSnapshot(let name): .quorum(.snapshotFetched(name))
            case .cannotReadSnapshot(let reason): .quorum(.snapshotNotRead(reason: reason))
            case .abstains(let reason): .quorum(.abstains(reason: reason))
            case .refuses(let reason): .quorum(.messageRejected(reason: reason))
            }
    }
}
