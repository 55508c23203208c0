import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import Testing

@testable import BrokerCore

extension MemoryFileSystem {
    fileprivate func unmount(_ directory: String) throws {
        try rename(directory, to: "/unmounted")
        try createDirectory(directory)
    }

    fileprivate func mount(_ directory: String) throws {
        try remove(directory)
        try rename("/unmounted", to: directory)
    }

    /// Leaves the directories as Apache Kafka and earlier releases do.
    fileprivate func removeLists() throws {
        for name in try list("/") { try removeTree("/\(name)/\(KnownDirectories.fileName)") }
    }

    fileprivate func markReplaced(_ directory: String) throws {
        try replaceFile("\(directory)/martlet.replaced", with: [])
    }
}

/// Tests that a node distinguishes the mount point of a missing disk from a new directory.
@Suite struct MountCheckTests {
    private func start(
        _ disks: MemoryFileSystem, _ directories: [String] = ["/a", "/b"], metadata: String? = nil
    ) throws -> TestNode {
        try TestNode(on: disks, directories: directories, seed: UInt64(disks.syncCount) + 1) {
            $0.metadataDirectory = metadata ?? directories[0]
        }
    }

    /// Returns the disks of a stopped node that has one record in each of four partitions.
    private func usedDisks(
        _ directories: [String] = ["/a", "/b"], metadata: String? = nil, hasLists: Bool = true
    ) throws -> MemoryFileSystem {
        let node = try start(MemoryFileSystem(), directories, metadata: metadata)
        let client = node.connect()
        try client.createTopic("words", partitions: 4)
        for number in 0..<Int32(4) { try client.produce(["old"], to: "words", partition: number) }
        node.stop()
        if !hasLists { try node.fileSystem.removeLists() }
        return node.fileSystem
    }

    private func errors(_ node: TestNode) -> [KafkaError] {
        node.view.directories.statuses().map(\.error)
    }

    private func texts(_ node: TestNode) throws -> [String?] {
        try (0..<Int32(4)).flatMap { try node.connect().fetch("words", partition: $0).map(\.text) }
    }

    @Test func aStrayIsNotAbsentWhileItsDiskIs() throws {
        let disks = try usedDisks()
        let name = TopicPartition(topic: "gone", partition: 0)
        let path = "/b/" + PartitionDirectoryName(name, role: .stray, uniqueID: .zero).name
        func search() throws -> ComparisonBoard.StraySearch {
            let node = try start(disks)
            defer { node.stop() }
            var effects = BackgroundEffects()
            return ComparisonBoard(directory: "/a", node.controller.environment)
                .findStray(of: name, in: node.view.directories, isAssigned: false, &effects)
        }
        #expect(try search() == .absent)
        try disks.createDirectory(path)
        try disks.unmount("/b")
        #expect(try search() == .unknown)
        try disks.mount("/b")
        #expect(try search() == .found(path: path))
    }

    @Test(arguments: [true, false]) func mountPointIsNotWritten(hasLists: Bool) throws {
        let disks = try usedDisks(hasLists: hasLists)
        try disks.unmount("/b")
        // The first start replaces the registration that named the directory.
        for _ in 0..<2 {
            let node = try start(disks)
            #expect(errors(node) == [.none, .kafkaStorageError])
            #expect(node.view.topic(named: "words")?.partitions.compactMap { $0 }.count == 2)
            #expect(node.reports.all.contains { $0.contains("/b/martlet.replaced") })
            node.stop()
            #expect(try disks.list("/b").isEmpty)
        }
        try disks.mount("/b")
        #expect(try texts(start(disks)) == ["old", "old", "old", "old"])
    }

    @Test(arguments: [["/a"], ["/a", "/typo"]])
    func anOmittedDirectoryKeepsItsPartitionsOffline(wrong: [String]) throws {
        let disks = try usedDisks()
        for _ in 0..<2 {
            let node = try start(disks, wrong)
            #expect(node.view.topic(named: "words")?.partitions.compactMap { $0 }.count == 2)
            #expect(node.reports.all.contains { $0.contains("/b, which log.dirs no longer lists") })
            node.stop()
        }
        #expect(try texts(start(disks)) == ["old", "old", "old", "old"])
    }

    @Test(arguments: ["", "garbage", "version: 0"])
    func anOmittedLogNeedsNoReadableTopicID(metadata: String) throws {
        let disks = try usedDisks()
        for name in try disks.list("/b") where name.hasPrefix("words-") {
            try disks.replaceFile("/b/\(name)/partition.metadata", with: Array(metadata.utf8))
        }
        let node = try start(disks, ["/a"])
        #expect(node.view.topic(named: "words")?.partitions.compactMap { $0 }.count == 2)
        #expect(node.reports.all.contains { $0.contains("/b, which log.dirs no longer lists") })
    }

    @Test func aDamagedTopicIDKeepsItsPartitionOffline() throws {
        let disks = try usedDisks(["/a"])
        let id = try #require(try PartitionMetadataFile.read("/a/words-0", disks))
        func write(_ id: KafkaUUID) throws {
            try disks.replaceFile(
                "/a/words-0/partition.metadata", with: Array("version: 0\ntopic_id: \(id)".utf8))
        }
        try write(KafkaUUID(high: id.high, low: id.low ^ 4))
        let node = try start(disks, ["/a"])
        #expect(node.view.topic(named: "words")?[0] == nil)
        #expect(node.reports.all.contains { $0.contains("topic_id: \(id)") })
        node.stop()
        try write(id)
        #expect(try texts(start(disks, ["/a"])) == ["old", "old", "old", "old"])
    }

    /// The registration no longer names a directory that has failed.
    @Test func replicasProveADirectoryThatHadFailed() throws {
        let disks = try usedDisks()
        try disks.unmount("/b")
        try start(disks).stop()
        try disks.removeLists()
        #expect(try errors(start(disks)) == [.none, .kafkaStorageError])
    }

    @Test(arguments: [true, false], [true, false])
    func replacedDiskIsUsed(hasLists: Bool, isFormatted: Bool) throws {
        let disks = try usedDisks(hasLists: hasLists)
        try disks.unmount("/b")
        try start(disks).stop()
        if isFormatted {
            var properties = try #require(try MetaProperties.read(from: "/a", in: disks))
            properties.directoryID = KafkaUUID(high: 7, low: 7)
            try properties.write(to: "/b", in: disks)
        } else {
            try disks.markReplaced("/b")
        }
        let node = try start(disks)
        #expect(try errors(node) == [.none, .none] && texts(node) == ["old", "old"])
        node.stop()
        #expect(try errors(start(disks, ["/a", "/b", "/c"])) == [.none, .none, .none])
    }

    @Test(arguments: [true, false], [["/a"], ["/a", "/b"]])
    func addedDirectoryIsFormatted(hasLists: Bool, old: [String]) throws {
        let disks = try usedDisks(old, hasLists: hasLists)
        let node = try start(disks, old + ["/new"])
        #expect(try errors(node).allSatisfy { $0 == .none } && texts(node).count == 4)
    }

    @Test func addedDirectoryIsToldFromAMountPoint() throws {
        let disks = try usedDisks()
        try disks.unmount("/b")
        #expect(
            try errors(start(disks, ["/a", "/b", "/c"])) == [.none, .kafkaStorageError, .none])
    }

    @Test func directoryMayBeExchangedForANewOne() throws {
        #expect(try errors(start(usedDisks(), ["/a", "/c"])) == [.none, .none])
    }

    @Test func mountPointsMayHaveChangedPlaces() throws {
        let disks = try usedDisks(metadata: "/meta")
        try disks.unmount("/a")
        try disks.remove("/a")
        try disks.rename("/b", to: "/a")
        for _ in 0..<2 {
            try start(disks, metadata: "/meta").stop()
            #expect(try disks.status("/b") == nil)
        }
    }

    @Test(arguments: [true, false], [("/meta", "/meta"), ("/meta", "/a"), ("/a", "/a")])
    func nodeDoesNotStartWithoutAnEssentialDirectory(
        hasLists: Bool, paths: (metadata: String, unmounted: String)
    ) throws {
        let directories = paths.metadata == "/a" ? ["/a", "/b"] : ["/a"]
        let disks = try usedDisks(directories, metadata: paths.metadata, hasLists: hasLists)
        try disks.unmount(paths.unmounted)
        let before = try disks.tree()
        let error = #expect(throws: NodeError.self) {
            try start(disks, directories, metadata: paths.metadata)
        }
        #expect(error?.description.contains("\(paths.unmounted): it has no meta.prop") == true)
        #expect(try disks.tree() == before)
        try disks.mount(paths.unmounted)
        #expect(try texts(start(disks, directories, metadata: paths.metadata)).count == 4)
    }

    @Test func onlyVoterKeepsItsMetadataLog() throws {
        let disks = try usedDisks(["/a"])
        try disks.expectStartFails(with: "Set metadata.log.dir to /a", directories: ["/new", "/a"])
        #expect(try texts(start(disks, ["/new", "/a"], metadata: "/a")).count == 4)
    }

    @Test func unreadableDirectoryMayHaveTheOnlyVotersMetadataLog() throws {
        let disks = try usedDisks()
        let before = try disks.tree()
        disks.fail(.init(operation: "status", prefix: "/a/", isPermanent: true))
        let error = #expect(throws: NodeError.self) { try start(disks, ["/b", "/a"]) }
        #expect(error?.description.contains("whether /a has the metadata log") == true)
        disks.fail(nil)
        #expect(try disks.tree() == before)
    }

    @Test func clusterNodeWithoutAnyDiskWritesNothing() throws {
        let disks = MemoryFileSystem()
        let error = #expect(throws: NodeError.self) {
            try TestNode(on: disks) { $0.quorum = .firstOfThree }
        }
        #expect(error?.description.contains("mount its disks") == true)
        #expect(error?.description.contains("remove-controller") == false)
        #expect(try disks.tree().isEmpty)
    }

    @Test func emptyDynamicVoterIsAdvisedToRejoin() throws {
        let error = #expect(throws: NodeError.self) {
            try TestNode(on: MemoryFileSystem()) {
                $0.quorum = QuorumSettings(
                    bootstrap: [QuorumEndpoint(host: "other", port: 9093)],
                    listenerName: "CONTROLLER", mayVote: true)
            }
        }
        for part in ["--no-initial-controllers", "remove-controller", "add-controller"] {
            #expect(error?.description.contains(part) == true)
        }
    }

    @Test func replacedVoterCatchesUpBeforeItVotes() throws {
        let cluster = try TestCluster { _, options in options.metadataDirectory = "/meta" }
        try cluster.runUntilServing()
        cluster.kill(3)
        let disks = try #require(cluster.disks[3])
        try disks.unmount("/meta")
        let error = #expect(throws: NodeError.self) { try cluster.start(3) }
        #expect(error?.description.contains("--ignore-formatted --replacement --clu") == true)
        try disks.markReplaced("/meta")
        try cluster.start(3)
        let marker = "/meta/__cluster_metadata-0/\(QuorumFormat.replacementFileName)"
        #expect(try disks.status(marker) != nil)
        try cluster.run { try cluster[3].serves && disks.status(marker) == nil }
    }
}
