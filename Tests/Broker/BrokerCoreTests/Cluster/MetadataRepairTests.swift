import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import Testing

@testable import BrokerCore

/// Flips a bit in the first batch of the newest metadata file with `suffix`. Returns its path.
@discardableResult
private func damage(_ suffix: String, on disk: MemoryFileSystem) throws -> String {
    let directory = "/data/__cluster_metadata-0"
    let paths = try disk.list(directory).map { "\(directory)/\($0)" }
    let path = try #require(paths.last { $0.hasSuffix(suffix) })
    let file = try disk.open(path, .readWrite)
    let bytes = [try file.readBytes(at: 65, count: 1)[0] ^ 1]
    try file.write(bytes.span.bytes, at: 65)
    return path
}

/// Tests nodes whose metadata files are damaged, or whose metadata disk does not respond.
@Suite struct MetadataRepairTests {
    private func expectRepaired(_ node: TestNode) throws {
        let quorum = node.controller.report().quorum
        #expect(node.failure == nil && quorum.damageCount == 1 && !quorum.isIncomplete)
        #expect(node.reports.all.contains { $0.contains("the replaced files are in") })
        var records = 0
        let isIntact = try StoredRecords.forEach(in: "/data", node.fileSystem, isAlone: true) { _ in
            records += 1
        }
        #expect(isIntact && records > 0)
    }

    @Test(arguments: [".log", ".checkpoint"], [true, false])
    func onlyNodeRepairsItselfFromMemory(suffix: String, isLarge: Bool) throws {
        let node = try TestNode { if suffix != ".log" { $0.snapshotBytes = 1 } }
        try node.connect().createTopic("t")
        if isLarge { node.controller.snapshots.maxInlineEntries = 0 }
        node.holdsJobs = true
        node.controller.metadataDamaged(
            path: try damage(suffix, on: node.fileSystem), reason: "CRC")
        try node.appendMetadata([.noOpRecord(NoOpRecord())])
        node.holdsJobs = false
        node.runJobs()
        try node.connect().createTopic("u")
        try expectRepaired(node)
        let topics = try TestNode(on: node.fileSystem.afterKill(), seed: 2).view.image.topics
        #expect(topics["t"] != nil && topics["u"] != nil)
    }

    @Test(arguments: [".log", ".checkpoint"]) func onlyNodeStartsFromItsOtherFiles(suffix: String)
        throws
    {
        let node = try TestNode { $0.snapshotBytes = 1 }
        try node.connect().createTopic("t")
        let files = node.fileSystem.afterKill()
        try damage(suffix, on: files)
        let next = try TestNode(on: files, seed: 2)
        #expect(next.serves && next.view.image.topics["t"] != nil)
    }

    @Test func lastCopyIsLeftAlone() throws {
        let node = try TestNode()
        node.controller.metadataDamaged(
            path: try damage(".log", on: node.fileSystem), reason: "CRC")
        let files = node.fileSystem.afterKill()
        try damage(".checkpoint", on: files)
        try files.expectStartFails(with: "no other voter is configured")
    }

    @Test(arguments: [".log", ".checkpoint"]) func emptyVoterJoinsADamagedLeader(suffix: String)
        throws
    {
        let cluster = try TestCluster { _, options in
            if suffix != ".log" { options.snapshotBytes = 1 }
        }
        try cluster.runUntilServing()
        let active = try #require(cluster.active)
        let other = active % 3 + 1
        cluster.kill(other)
        try cluster.run(for: 6000)
        try damage(suffix, on: cluster[active].fileSystem)
        try cluster.disks[other]?.removeTree("/data/__cluster_metadata-0")
        try cluster.start(other)
        try cluster.runUntilServing()
        try expectRepaired(cluster[active])
        #expect(cluster.active == active)
    }

    @Test func overdueProbeIsRepeatedOnTheControllerThread() throws {
        let cluster = try TestCluster()
        try cluster.runUntilServing()
        let active = try #require(cluster.active)
        let node = cluster[active]
        node.holdsJobs = true
        try cluster.run(ms: 6500) { node.reports.all.contains { $0.contains("has not completed") } }
        try cluster.run(for: 4000)
        #expect(cluster.active == active)
        node.fileSystem.fail(.init(operation: "sync", suffix: "committed-offset"))
        try cluster.run(ms: 4000) { node.failure != nil }
    }
}
