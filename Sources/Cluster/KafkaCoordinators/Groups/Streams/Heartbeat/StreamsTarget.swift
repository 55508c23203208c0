import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire

/// Computes a streams group's target assignment and reconciles members with it.
extension GroupMachine {
    /// Bumps the group epoch if `mustBump` is set or the topics, topology or configs have changed.
    func updateEpoch(
        _ draft: inout StreamsGroupDraft, _ topics: StreamsTopics, _ config: StreamsConfig,
        mustBump: Bool
    ) {
        let state = draft.state
        let topologyEpoch = topics.isReady ? state.details.topology?.epoch ?? -1 : -1
        guard
            mustBump || topics.metadataHash != state.metadataHash
                || topologyEpoch != state.details.validatedTopologyEpoch
                || config.assignmentConfigs.mapValues(\.utf8Keys)
                    != state.details.assignmentConfigs.mapValues(\.utf8Keys)
        else { return }
        draft.write(
            state.nextEpochRecord(
                metadataHash: topics.metadataHash,
                topologyEpoch: topologyEpoch, configs: config.assignmentConfigs))
    }

    /// Starts the initial rebalance delay, so that more members can join before tasks are assigned.
    func delayTarget(of groupID: String, _ config: StreamsConfig, _ now: ClockReading) {
        let timer = GroupTimer(kind: .streamsDelay, group: groupID)
        guard timers.deadline(of: timer) == nil else { return }
        timers.set(timer, at: now.monotonicMs + Int64(config.initialDelayMs))
    }

    /// Computes the target assignment once the initial rebalance delay has ended.
    func streamsDelayExpired(_ groupID: String, _ now: ClockReading) {
        guard case .streams(let group) = groups[groupID], !group.isEmpty,
            let topics = group.transient.topics
        else { return }
        var draft = StreamsGroupDraft(group.state)
        var statuses = Statuses()
        updateTarget(
            &draft, topics, group.transient.offsets, streamsConfig(of: groupID), &statuses, now: now
        )
        write(draft.records)
    }

    /// Computes the target assignment for the group epoch, unless it is delayed.
    func updateTarget(
        _ draft: inout StreamsGroupDraft, _ topics: StreamsTopics,
        _ offsets: UTF8Dictionary<TaskOffsets>, _ config: StreamsConfig,
        _ statuses: inout Statuses, now: ClockReading
    ) {
        guard !isInInitialDelay(draft.groupID) else {
            return statuses.add(
                .assignmentDelayed,
                "Assignment delayed due to the configured initial rebalance delay.")
        }
        let isUpToDate = draft.updateTarget(config.intervals, now: now) { state in
            let members = state.members.valuesSortedByKey().map { member in
                StickyTaskAssignor.Member(
                    id: member.id, process: member.details.processID, tasks: member.assigned,
                    offsets: offsets[member.id]?.reached ?? [:])
            }
            var assignor = StickyTaskAssignor(
                topics.isReady ? topics.parts : [:], standbys: config.standbys, members)
            return assignor.assign().sortedByKey()
        }
        guard !isUpToDate else { return }
        statuses.add(
            .assignmentDelayed, "Assignment delayed due to the configured assignment interval.")
    }

    /// Moves the member one step toward its target assignment, which is empty during the initial
    /// rebalance delay.
    ///
    /// - Parameter reported: The tasks that the member reports owning, or `nil` if not reported.
    func reconcile(
        _ memberID: String, reported: StreamsTasks?, in draft: inout StreamsGroupDraft
    ) throws(GroupError) {
        try draft.reconcile(memberID) { state, _ in
            TaskReconciler(
                targetEpoch: state.assignmentEpoch,
                target: isInInitialDelay(state.groupID) ? .init() : state.target(of: memberID),
                reported: reported, holders: state.details.holders)
        }
    }

    private func isInInitialDelay(_ groupID: String) -> Bool {
        timers.deadline(of: GroupTimer(kind: .streamsDelay, group: groupID)) != nil
    }

    // MARK: Settings

    /// The effective configs, from the group's configs and the broker's.
    struct StreamsConfig {
        var intervals: GroupIntervals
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

    func streamsConfig(of group: String) -> StreamsConfig {
        let configs = environment.metadata.groupConfigs(of: group)
        let broker = settings.streamsTasks
        func own(_ key: ConfigKey<Int64>, _ default: Int32) -> Int32 {
            configs.numberIfSet(key).map { Int32(clamping: $0) } ?? `default`
        }
        return StreamsConfig(
            intervals: intervals(of: group, StreamsGroupDetails.self),
            offsetIntervalMs: max(
                own(.streamsTaskOffsetIntervalMs, broker.offsetIntervalMs),
                broker.minOffsetIntervalMs),
            initialDelayMs: own(.streamsInitialRebalanceDelayMs, broker.initialDelayMs),
            acceptableLag: configs.numberIfSet(.streamsAcceptableRecoveryLag)
                ?? broker.acceptableLag,
            standbys: Int(
                min(own(.streamsNumStandbyReplicas, broker.standbys), broker.maxStandbys)),
            tags: configs.listIfSet(.streamsRackAwareAssignmentTags) ?? broker.tags)
    }
}
