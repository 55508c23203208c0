import KafkaProtocol
import KafkaText
import KafkaWire

/// Computes a streams group's target assignment and reconciles members with it.
extension GroupMachine {
    /// Bumps the group epoch if `mustBump` is set or the topics, topology or configs have changed.
    func updateEpoch(
        _ draft: inout StreamsGroupDraft, _ topics: StreamsTopics, _ limits: StreamsLimits,
        mustBump: Bool
    ) {
        let state = draft.state
        let topologyEpoch = topics.isReady ? state.topology?.epoch ?? -1 : -1
        guard
            mustBump || topics.metadataHash != state.metadataHash
                || topologyEpoch != state.validatedTopologyEpoch
                || limits.assignmentConfigs.mapValues(\.utf8Keys)
                    != state.assignmentConfigs.mapValues(\.utf8Keys)
        else { return }
        draft.write(
            state.epochRecord(
                state.groupEpoch + 1, metadataHash: topics.metadataHash,
                topologyEpoch: topologyEpoch, configs: limits.assignmentConfigs))
    }

    /// Starts the initial rebalance delay, so that more members can join before tasks are assigned.
    func delayTarget(of groupID: String, _ limits: StreamsLimits, _ now: Moment) {
        let timer = GroupTimer(kind: .streamsDelay, group: groupID)
        guard timers.deadline(of: timer) == nil else { return }
        timers.set(timer, at: now.monotonicMs + Int64(limits.initialDelayMs))
    }

    /// Computes the target assignment once the initial rebalance delay has ended.
    func streamsDelayOver(_ groupID: String, _ now: Moment) {
        guard case .streams(let group) = groups[groupID], !group.isEmpty, let topics = group.topics
        else { return }
        var draft = StreamsGroupDraft(group.state)
        var statuses = Statuses()
        _ = updateTarget(
            &draft, topics, group.offsets, streamsLimits(of: groupID), &statuses, now: now)
        write(draft.records)
    }

    /// Computes the target assignment for the group epoch, unless it is delayed.
    ///
    /// - Returns: The current target of each member.
    func updateTarget(
        _ draft: inout StreamsGroupDraft, _ topics: StreamsTopics,
        _ offsets: UTF8Dictionary<StreamsGroup.TaskOffsets>, _ limits: StreamsLimits,
        _ statuses: inout Statuses, now: Moment
    ) -> UTF8Dictionary<StreamsTasks> {
        let state = draft.state
        let delay = GroupTimer(kind: .streamsDelay, group: state.groupID)
        guard timers.deadline(of: delay) == nil else {
            statuses.add(
                .assignmentDelayed,
                "Assignment delayed due to the configured initial rebalance delay.")
            return [:]
        }
        guard state.assignmentEpoch < state.groupEpoch else { return state.targets }
        guard mayAssign(after: state.assignmentTimestamp, limits.assignmentIntervalMs, now) else {
            statuses.add(
                .assignmentDelayed, "Assignment delayed due to the configured assignment interval.")
            return state.targets
        }
        let members = state.members.valuesSortedByKey().map { member in
            StickyTaskAssignor.Member(
                id: member.id, process: member.processID, tasks: member.assigned,
                offsets: offsets[member.id]?.reached ?? [:])
        }
        var assignor = StickyTaskAssignor(
            topics.isReady ? topics.parts : [:], standbys: limits.standbys, members)
        let targets = assignor.assign()
        for (member, tasks) in targets.sortedByKey()
        where state.targets[member] != tasks {
            draft.write(state.targetRecord(of: member, tasks))
        }
        draft.write(state.targetRecord(epoch: state.groupEpoch, timestamp: now.wallMs))
        return targets
    }

    /// Moves the member one step toward its target assignment.
    ///
    /// - Parameter reported: The tasks that the member reports owning, or `nil` if not reported.
    func reconcile(
        _ memberID: String, _ targets: UTF8Dictionary<StreamsTasks>, reported: StreamsTasks?,
        in draft: inout StreamsGroupDraft
    ) throws(GroupFault) {
        let state = draft.state
        guard let member = state.members[memberID],
            !member.isReconciled(to: state.assignmentEpoch)
        else { return }
        let step = TaskReconciliation(
            targetEpoch: state.assignmentEpoch, target: targets[memberID] ?? StreamsTasks(),
            reported: reported, holders: state.holders)
        guard let next = step.step(member) else {
            throw GroupFault(
                .fencedMemberEpoch,
                "The streams group member is in a unknown state. The member must abandon all its "
                    + "tasks and rejoin.")
        }
        if next != member { draft.write(next.assignmentRecord(of: draft.groupID)) }
    }

    // MARK: Settings

    /// The effective limits, from the group's configs and the broker's.
    struct StreamsLimits {
        var sessionTimeoutMs: Int32
        var heartbeatIntervalMs: Int32
        var assignmentIntervalMs: Int32
        var offsetIntervalMs: Int32
        var initialDelayMs: Int32
        var acceptableLag: Int64
        var standbys: Int
        /// The client tags that members must provide.
        var tags: [String]

        /// The configs that affect the assignment, as stored in the group's record.
        var assignmentConfigs: UTF8Dictionary<String> {
            var configs: UTF8Dictionary = ["num.standby.replicas": "\(standbys)"]
            if !tags.isEmpty {
                configs["rack.aware.assignment.tags"] = tags.joined(separator: ",")
            }
            return configs
        }
    }

    func streamsLimits(of group: String) -> StreamsLimits {
        let configs = environment.metadata.groupConfigs(of: group)
        let broker = settings.streams
        func own(_ key: String, _ value: Int32, _ range: ClosedRange<Int32>? = nil) -> Int32 {
            guard let number = configs.numberIfSet("streams.\(key)") else { return value }
            let set = Int32(clamping: number)
            return range.map { min(max(set, $0.lowerBound), $0.upperBound) } ?? set
        }
        return StreamsLimits(
            sessionTimeoutMs: own(
                "session.timeout.ms", broker.sessionTimeoutMs, broker.sessionTimeoutRange),
            heartbeatIntervalMs: own(
                "heartbeat.interval.ms", broker.heartbeatIntervalMs,
                broker.heartbeatIntervalRange),
            assignmentIntervalMs: own(
                "assignment.interval.ms", broker.assignmentIntervalMs,
                broker.assignmentIntervalRange),
            offsetIntervalMs: max(
                own("task.offset.interval.ms", broker.offsetIntervalMs),
                broker.minOffsetIntervalMs),
            initialDelayMs: own("initial.rebalance.delay.ms", broker.initialDelayMs),
            acceptableLag: configs.numberIfSet("streams.acceptable.recovery.lag")
                ?? broker.acceptableLag,
            standbys: Int(
                min(own("num.standby.replicas", broker.standbys), broker.maxStandbys)),
            tags: configs.value("streams.rack.aware.assignment.tags")?.list ?? broker.tags)
    }
}
