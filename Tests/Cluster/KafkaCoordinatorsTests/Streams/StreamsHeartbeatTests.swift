import KafkaConfig
import KafkaProtocol
import KafkaWire
import Testing

@testable import KafkaCoordinators

/// Tests task assignment and internal topic creation with StreamsGroupHeartbeat.
@Suite struct StreamsHeartbeatTests {
    private func error(_ response: StreamsGroupHeartbeatResponse) -> KafkaError? {
        KafkaError(rawValue: response.errorCode)
    }

    private func tasks(_ part: String, _ partitions: [Int32]) -> Set<StreamsTask> {
        Set(partitions.map { StreamsTask(subtopology: part, partition: $0) })
    }

    @Test func assignsTasksAfterCreatingTopics() throws {
        let harness = GroupHarness(["words": 2])
        var a = StubThread("a")
        a.beat(harness)
        #expect(a.statuses == [.missingInternalTopics] && a.owned.isEmpty)
        #expect(harness.created.sorted() == ["app-counts-changelog", "app-counts-repartition"])
        #expect(harness.describeStreams()?.groupState == "NotReady")
        a.beat(harness)
        #expect(a.statuses == [])
        #expect(a.owned.active == tasks("0", [0, 1]).union(tasks("1", [0, 1])))
        #expect(harness.describeStreams()?.groupState == "Stable")
        // A heartbeat without changes returns no tasks and writes no record.
        a.beat(harness)
        let end = harness.log.endOffset
        #expect(a.beat(harness).activeTasks == nil)
        #expect(harness.log.endOffset == end)
        try harness.reload()
        #expect(harness.describeStreams()?.groupState == "Stable")
        #expect(error(a.beat(harness)) == KafkaError.none && a.epoch > 1)
    }

    @Test(arguments: [("g", true, Int8(1)), ("g", false, 0), ("unknown", true, 0)])
    func topologyDescriptionIsNotStored(_ group: String, _ isRequested: Bool, _ status: Int8) {
        let harness = GroupHarness(["words": 2])
        var a = StubThread("a")
        a.beat(harness)
        let response: StreamsGroupDescribeResponse? = harness.run {
            $0.describeStreamsGroup(group, includesTopologyDescription: isRequested, $1)
        }
        #expect(response?.groups.map(\.topologyDescriptionStatus) == [status])
    }

    /// A response with a member's tasks may be lost when a connection breaks.
    @Test func resendsAssignmentAfterLostResponse() {
        let harness = GroupHarness([
            "words": 2, "app-counts-changelog": 2, "app-counts-repartition": 2,
        ])
        var a = StubThread("a")
        a.beat(harness)
        let reported = a.owned
        #expect(reported.active.count == 4)
        a.beat(harness)
        a.owned = StreamsTasks()
        a.beat(harness)
        #expect(a.owned == reported)
    }

    @Test func newGroupWaitsForInitialRebalanceDelay() {
        let harness = GroupHarness([
            "words": 2, "app-counts-changelog": 2, "app-counts-repartition": 2,
        ])
        harness.settings.streamsTasks.initialDelayMs = 3000
        var a = StubThread("a")
        var b = StubThread("b")
        a.beat(harness)
        #expect(a.statuses == [.assignmentDelayed] && a.owned.isEmpty)
        harness.advance(1000)
        b.beat(harness)
        #expect(b.owned.isEmpty)
        harness.advance(2000)
        a.beat(harness)
        b.beat(harness)
        #expect(a.owned.active.count == 2 && b.owned.active.count == 2)
        #expect(a.owned.active.isDisjoint(with: b.owned.active))
    }

    @Test func tasksMoveOnlyAfterRevocation() {
        let harness = GroupHarness([
            "words": 2, "app-counts-changelog": 2, "app-counts-repartition": 2,
        ])
        var a = StubThread("a")
        var b = StubThread("b")
        a.beat(harness)
        #expect(a.owned.active.count == 4)
        b.beat(harness)
        #expect(b.owned.active.isEmpty)
        // `a` must revoke tasks, and confirms the revocation in its next heartbeat.
        a.beat(harness)
        #expect(a.owned.active.count == 2)
        b.beat(harness)
        #expect(b.owned.active.isEmpty)
        a.beat(harness)
        b.beat(harness)
        #expect(b.owned.active.count == 2)
        #expect(harness.describeStreams()?.groupState == "Stable")
    }

    /// The process with the standby takes over the task of a dead process.
    @Test func promotesStandbyTasks() {
        let harness = GroupHarness([
            "words": 1, "app-counts-changelog": 1, "app-counts-repartition": 1,
        ])
        harness.settings.streamsTasks.standbys = 1
        var threads = [StubThread("a"), StubThread("b")]
        for _ in 0..<6 { for index in threads.indices { threads[index].beat(harness) } }
        let counts = tasks("1", [0])
        let holder = threads.firstIndex { $0.owned.active.isSuperset(of: counts) }
        let other = threads.firstIndex { $0.owned.standby == counts }
        guard let holder, let other, holder != other else {
            Issue.record("no standby: \(threads.map(\.owned))")
            return
        }
        threads[holder].leave(harness)
        threads[other].beat(harness)
        threads[other].beat(harness)
        #expect(threads[other].owned.active == tasks("0", [0]).union(counts))
        #expect(threads[other].owned.standby.isEmpty)
    }

    /// Threads join and leave in random order. No task ever runs twice, none stays unassigned, and
    /// no standby shares a process with its active task.
    @Test(arguments: 0..<40) func noTaskHasTwoOwners(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let harness = GroupHarness([
            "words": 5, "app-counts-changelog": 5, "app-counts-repartition": 5,
        ])
        harness.settings.streamsTasks.standbys = Int32(seed % 3)
        var threads = (0..<6).map { StubThread("t\($0)", process: "p\($0 / 2)") }
        var isIn = threads.map { _ in false }
        for _ in 0..<300 {
            let index = Int.random(in: threads.indices, using: &random)
            switch Int.random(in: 0..<12, using: &random) {
            case 0 where isIn[index]:
                threads[index].leave(harness)
                isIn[index] = false
            default:
                threads[index].beat(harness)
                isIn[index] = true
            }
            let active = threads.flatMap(\.owned.active)
            #expect(Set(active).count == active.count)
        }
        for _ in 0..<12 {
            for index in threads.indices where isIn[index] { threads[index].beat(harness) }
        }
        let members = threads.enumerated().filter { isIn[$0.offset] }.map(\.element)
        guard !members.isEmpty else { return }
        #expect(members.flatMap(\.owned.active).count == 10)
        let loads = members.map(\.owned.active.count)
        #expect((loads.max() ?? 0) - (loads.min() ?? 0) <= 2, "\(loads)")
        for (process, own) in Dictionary(grouping: members, by: \.process) {
            let held = own.flatMap { Array($0.owned.active) + Array($0.owned.standby) }
            #expect(Set(held).count == held.count, "\(process) has a task twice")
        }
        #expect(harness.describeStreams()?.groupState == "Stable")
    }

    @Test func reportsMissingOrMismatchedTopics() {
        let harness = GroupHarness(["app-counts-repartition": 3, "app-counts-changelog": 2])
        var a = StubThread("a")
        let missing = a.beat(harness)
        #expect(a.statuses == [.missingSourceTopics])
        #expect(missing.status?.first?.statusDetail == "Source topics words are missing.")
        harness.metadata.set("words", 2)
        let wrong = a.beat(harness)
        #expect(a.statuses == [.incorrectlyPartitionedTopics])
        #expect(
            wrong.status?.first?.statusDetail.contains("expected 2, found 3") == true,
            "\(wrong.status ?? [])")
        harness.metadata.set("app-counts-repartition", 2)
        a.beat(harness)
        #expect(a.owned.active.count == 4)
    }

    @Test func rejectsInvalidRequests() {
        let harness = GroupHarness(["words": 2])
        let valid = StubThread("a").request()
        func refusal(_ change: (inout StreamsGroupHeartbeatRequest) -> Void) -> KafkaError? {
            var request = valid
            change(&request)
            return error(harness.heartbeat(request))
        }
        #expect(refusal { $0.memberID = "" } == .invalidRequest)
        #expect(refusal { $0.topology = nil } == .invalidRequest)
        #expect(refusal { $0.rebalanceTimeoutMs = -1 } == .invalidRequest)
        #expect(refusal { $0.standbyTasks = nil } == .invalidRequest)
        #expect(refusal { $0.memberEpoch = -3 } == .invalidRequest)
        #expect(
            refusal {
                $0.memberEpoch = 7; $0.topology = nil
            } == .groupIDNotFound)
        #expect(
            refusal { $0.topology?.subtopologies[0].repartitionSinkTopics = [] }
                == .streamsInvalidTopology)
        #expect(refusal { _ in } == KafkaError.none)
        #expect(
            refusal {
                $0.memberEpoch = 7; $0.topology = nil
            } == .fencedMemberEpoch)
        var other = valid
        other.memberID = "b"
        other.topology?.subtopologies[0].sourceTopics = ["others"]
        #expect(error(harness.heartbeat(other)) == .invalidRequest)
    }
}
