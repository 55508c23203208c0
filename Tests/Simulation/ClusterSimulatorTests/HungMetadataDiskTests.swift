import BrokerCore
import KafkaProtocol
import MetadataQuorum
import Testing

@testable import ClusterSimulator

/// Tests idle controllers whose metadata disk hangs.
@Suite struct HungMetadataDiskTests {
    @Test(arguments: [true, false]) func quorumContinuesWithoutTheDisk(isLeader: Bool) throws {
        let cluster = try ScriptedCluster(.apart(controllers: 3, brokers: 1))
        func leads(_ id: Int32) -> Bool {
            cluster[id].process?.controller.quorumPromises.leads == true
        }
        cluster.run(ms: 3000)
        let voters: [Int32] = [1, 2, 3]
        let hung = try #require(voters.first { leads($0) == isLeader })
        cluster[hung].stall.hang(includesMetadata: true)
        try cluster.run(withinMs: 10_000) { voters.contains { $0 != hung && leads($0) } }
        cluster.run(ms: 3000)
        for name in ["t", "u"] {
            let request = CreateTopicsRequest(
                topics: [.init(name: name, numPartitions: 1, replicationFactor: 1)], timeoutMs: 1000
            )
            #expect(try cluster.call(request, version: 7, to: 4)?.topics[0].errorCode == 0)
        }
        cluster[hung].stall.end()
        try cluster.runUntilHealthy()
    }
}
