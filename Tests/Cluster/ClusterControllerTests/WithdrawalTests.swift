import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

/// Tests when the controller withdraws a replica of a partition on brokers 1, 2 and 3 (ADR 58).
@Suite struct WithdrawalTests {
    private func cluster(minimum: Int) throws -> TestCluster {
        var cluster = try TestCluster(brokers: 3)
        try cluster.create(
            "t", partitions: -1, replicas: -1,
            configs: ["min.insync.replicas": "\(minimum)"],
            assignments: [[1, 2, 3]])
        return cluster
    }

    @Test(arguments: WithdrawalReason.allCases)
    func lastInSyncReplicaNeverWithdraws(reason: WithdrawalReason) throws {
        var cluster = try cluster(minimum: 1)
        let errors = try [1, 1, 2, 3].map { try cluster.report($0, in: reason.directoryID) }
        #expect(errors == [.none, .none, .none, .notEnoughReplicas])
        let partition = try cluster.partition("t")
        #expect(partition.leader == 3 && partition.isr == [3] && partition.partitionEpoch == 2)
    }

    @Test(arguments: WithdrawalReason.allCases)
    func onlyAnUnreachableLeaderGoesBelowTheMinimum(reason: WithdrawalReason) throws {
        var cluster = try cluster(minimum: 2)
        let errors = try [3, 2, 1].map { try cluster.report($0, in: reason.directoryID) }
        let leaders: KafkaError = reason == .unreachable ? .none : .notEnoughReplicas
        #expect(errors == [.none, .notEnoughReplicas, leaders])
    }

    @Test func successorMustBeHealthy() throws {
        var cluster = try cluster(minimum: 1)
        let stalled = WithdrawalReason.diskStalled.directoryID
        #expect(try cluster.report(1, in: stalled, healthy: [1]) == .notEnoughReplicas)
        #expect(try cluster.report(1, in: stalled, healthy: [3]) == .none)
        #expect(try cluster.partition("t").leader == 3)
    }

    @Test func replicaJoinsTheIsrOnlyAfterItHasReturned() throws {
        var cluster = try cluster(minimum: 2)
        func expand() throws -> KafkaError {
            let partition = try cluster.partition("t")
            let proposal = AlterPartitionRequest.PartitionData(
                leaderEpoch: partition.leaderEpoch, newIsr: [2, 3, 1],
                partitionEpoch: partition.partitionEpoch)
            let request = AlterPartitionRequest(
                brokerID: 2, brokerEpoch: try #require(cluster.image.brokers[2]).epoch,
                topics: [
                    .init(
                        topicID: try #require(cluster.image.topics["t"]).id, partitions: [proposal])
                ])
            let decision = cluster.controller.alterPartition(request, context: cluster.context(2))
            return KafkaError(code: try cluster.apply(decision).topics[0].partitions[0].errorCode)
        }
        try cluster.report(1, in: WithdrawalReason.damaged.directoryID)
        #expect(try expand() == .ineligibleReplica)
        try cluster.report(1, in: TestCluster.directory(of: 1))
        #expect(try expand() == .none)
    }

    @Test func eligibleReplicaLeadsAgainIfItsSuccessorFails() throws {
        var cluster = try cluster(minimum: 2)
        try cluster.heartbeat(3, wantFence: true)
        try cluster.report(1, in: WithdrawalReason.unreachable.directoryID)
        try cluster.heartbeat(2, wantFence: true)
        #expect(try cluster.partition("t").leader == PartitionImage.noLeader)
        try cluster.report(1, in: TestCluster.directory(of: 1))
        let partition = try cluster.partition("t")
        #expect(partition.leader == 1 && !partition.isRecovering)
    }
}

extension TestCluster {
    /// Sends AssignReplicasToDirs for partition 0 of `t`, and returns its error.
    @discardableResult
    fileprivate mutating func report(
        _ broker: Int32, in directory: KafkaUUID, healthy: [Int32] = [1, 2, 3]
    ) throws -> KafkaError {
        let topic = AssignReplicasToDirsRequest.TopicData(
            topicID: try #require(image.topics["t"]).id, partitions: [.init(partitionIndex: 0)])
        let request = AssignReplicasToDirsRequest(
            brokerID: broker, brokerEpoch: try #require(image.brokers[broker]).epoch,
            directories: [.init(id: directory, topics: [topic])])
        let decision = controller.assignReplicasToDirs(request) { id, _ in healthy.contains(id) }
        return KafkaError(
            code: try apply(decision).directories[0].topics[0].partitions[0].errorCode)
    }
}
