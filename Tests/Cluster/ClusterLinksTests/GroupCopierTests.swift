import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterLinks

@Suite struct GroupCopierTests {
    /// Returns a host that has copied the offset 4, and whose topic is `syncing` if that is wanted.
    private func copied(hasTopicIDs: Bool = true, isSyncing: Bool = false) throws -> GroupHost {
        let host = try GroupHost(hasTopicIDs: hasTopicIDs)
        host.run(ms: 8000)
        if isSyncing {
            host.broker.command(.promote)
            host.run(ms: 8000)
            #expect(host.broker.state?.phase == .syncing)
        }
        #expect(host.offset == 4 && host.omissions == [])
        return host
    }

    /// The source's group is in another history, of which the copy's leader does not know yet.
    @Test(arguments: ["diverged", "recreated", "without IDs", "rolled back"], [nil, Int64(9)])
    func noOffsetOfAnotherHistoryIsApplied(accident: String, offset: Int64?) throws {
        let host = try copied(hasTopicIDs: accident != "without IDs")
        host.frozen = host.broker.published
        switch accident {
        case "diverged": host.broker.source.truncate(to: 2)
        case "recreated": host.broker.source.topicID.low = 8
        case "rolled back":
            host.broker.command(.cancel, ["paused": "true"])
            host.run(ms: 1000)
            host.broker.command(.cancel, ["paused": "false"])
        default: break
        }
        host.sourceOffset = offset
        host.run(ms: 12_000)
        #expect(host.offset == 4)
        // Once the leader has fetched, only a real difference still holds the offset back.
        host.frozen = nil
        host.run(ms: 12_000)
        #expect(host.offset == (["diverged", "recreated"].contains(accident) ? 4 : offset))
    }

    @Test(arguments: [KafkaError.coordinatorLoadInProgress, .groupAuthorizationFailed])
    func anUnlistedGroupIsDeletedOnlyOnItsCoordinatorsWord(error: KafkaError) throws {
        let host = try copied()
        host.sourceOffset = nil
        host.errors[.offsetFetch] = error
        host.run(ms: 12_000)
        #expect(host.offset == 4 && host.omissions?.count == (error.isRetriable ? nil : 1))
        host.errors = [:]
        host.run(ms: 12_000)
        #expect(host.offset == nil && host.omissions == [])
    }

    @Test func aRecentCommitHoldsAPromotionBackForTheQuietPeriod() throws {
        let host = try copied(isSyncing: true)
        host.sourceOffset = 7
        host.run(ms: 3000)
        #expect(host.offset == 7 && host.copier?.omissions.map(\.kind) == [.waiting])
        host.run(ms: 5000)
        #expect(host.omissions == [])
        host.errors[.offsetFetch] = .notCoordinator
        host.run(ms: 3000)
        #expect(host.omissions == nil)
    }

    @Test(arguments: ["consumer", "connect"])
    func theListedStateReplacesADeniedDescription(protocolType: String) throws {
        let host = try copied(isSyncing: true)
        host.protocolType = protocolType
        host.state = "Stable"
        host.errors[.describeGroups] = .groupAuthorizationFailed
        host.run(ms: 3000)
        let expected = "The group has members at the source that use orders. Stop them."
        #expect(host.omissions == (protocolType == "consumer" ? [expected] : []))
    }

    @Test(arguments: [(Int64(-1), false), (6, false), (5, true)])
    func aShareGroupsLagRevealsFinishedRecords(lag: Int64, isOmitted: Bool) throws {
        let host = try copied(isSyncing: true)
        host.protocolType = "share"
        host.shareLag = lag
        host.run(ms: 3000)
        #expect(host.omissions?.map { $0.contains("again") } == (isOmitted ? [true] : []))
    }

    @Test func stateTopicsAreNamedAfterTheirGroup() {
        let own = ["app-a-changelog", "app-b-repartition", "app-c-subscription-response-topic"]
        let others = ["app-changelog", "apple-a-changelog", "app-a-changelogs"]
        let cluster = SourceCluster(
            MetadataResponse(topics: (others + own).map { .init(name: $0) }))
        #expect(cluster.stateTopics(ofGroup: "app") == own)
        #expect(cluster.stateTopicsByGroup()["app"] == own)
    }
}
