import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import PosixFiles
import Testing
import ToolSupport
import ToolTestSupport

@testable import AdminTools

/// Tests `metadata-quorum recover` on real files.
@Suite struct QuorumRecoverTests {
    private let root: TemporaryDirectory
    private let files = PosixFileSystem()

    init() throws { root = try TemporaryDirectory() }

    private func log(_ id: Int32) -> String { "\(root.path)/\(id)/__cluster_metadata-0" }

    /// Creates a node whose log is a snapshot up to `end`. Returns its log directory.
    @discardableResult
    private func node(
        _ id: Int32, end: Int64 = 0, epoch: Int32 = 1, cluster: String = "c",
        isDynamic: Bool = false
    ) throws -> String {
        let path = "\(root.path)/\(id)"
        try files.createDirectory(end > 0 ? log(id) : path)
        let directoryID = KafkaUUID(high: 9, low: UInt64(id))
        try MetaProperties(clusterID: cluster, nodeID: BrokerID(id), directoryID: directoryID)
            .write(to: path, in: files)
        let config = """
            node.id=\(id)
            process.roles=controller
            log.dirs=\(path)
            listeners=CONTROLLER://localhost:9093
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@localhost:9093,2@localhost:9094
            """
        try files.replaceFile(path + ".properties", with: Array(config.utf8))
        guard end > 0 else { return path }
        let snapshot = SnapshotID(endOffset: Offset(end), epoch: LeaderEpoch(epoch))
        let contents = SnapshotContents(
            voters: isDynamic ? VotersRecord(voters: []) : nil,
            records: [.topicRecord(TopicRecord(name: "t", topicID: directoryID))])
        try files.replaceFile(
            "\(log(id))/\(snapshot.fileName)",
            with: try contents.encoded(epoch: snapshot.epoch, now: 0) { _ in 0 })
        return path
    }

    private func recover(_ id: Int32, _ arguments: String...) -> (code: Int32, text: String) {
        let console = Console(captures: true)
        let config = ["recover", "--config", "\(root.path)/\(id).properties"]
        let code = MetadataQuorumTool.main(config + arguments, console)
        return (code, console.output + console.capturedErrors)
    }

    @Test func recoversEveryStaticVoterFromTheMostCompleteLog() throws {
        let own = try node(1, end: 10)
        let broker = try node(7, end: 20)
        let before = try files.list(own) + files.list(log(1))
        let plan = recover(1, "--from", broker, "--dry-run")
        let text = "controller 1 from \(log(7)), in epoch 1000001 at offset 1000000020."
        #expect(plan.code == 0 && plan.text.contains("DRY RUN of recovering \(text)"))
        #expect(try files.list(own) + files.list(log(1)) == before)
        #expect(recover(1, "--from", log(7)).text.contains("Recovered \(text)"))
        #expect(recover(1, "--from", broker, "--from", log(1) + "/set-aside-10").code == 0)
        let name = "00000000001000000020-0001000001.checkpoint"
        #expect(try files.list(log(1)) == [name, "recovered-1000000020", "set-aside-10"])
        try node(2)
        #expect(recover(2, "--from", own).code == 0)
        let copies = try [Int32(1), 2].map { try files.readFile("\(log($0))/\(name)", limit: .max) }
        #expect(copies[0] == copies[1])
    }

    @Test func knownLossNeedsAChoice() throws {
        try node(1, end: 10, epoch: 2)
        let broker = try node(7, end: 20)
        let rejected = recover(1, "--from", broker)
        #expect(rejected.code == 1 && rejected.text.contains("records from offset 10 to 20"))
        #expect(recover(1, "--use", broker).text.contains("Recovered controller 1 from \(log(7))"))
    }

    @Test func rejectsWrongInput() throws {
        try node(1)
        let recovered = try node(3, end: 5, isDynamic: true)
        #expect(recover(3).text.contains("It is now the only voter"))
        try node(4, end: 5)
        let cases = [
            (recover(1), "no metadata records"), (recover(4), "does not include node 4"),
            (recover(1, "--from", recovered), "already been recovered on controller 3"),
            (recover(1, "--from", try node(5, end: 5, cluster: "d")), "belongs to cluster d"),
            (recover(1, "--from", try node(6)), "has no metadata log"),
            (recover(1, "--from", root.path), "has no meta.properties"),
            (recover(1, "--from", root.path + "/none"), "is not a directory"),
        ]
        for (result, text) in cases { #expect(result.code == 1 && result.text.contains(text)) }
        #expect(try files.status(log(1)) == nil)
    }
}
