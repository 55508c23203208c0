import MartletClient
import MartletStreams
import Testing

@testable import MartletCommands

/// `streams-groups` and `streams-application-reset`, on a group that an application has left.
@Suite struct StreamsToolTests {
    private let input = Topic("words", key: .utf8, value: .utf8)

    private func runApplication(at address: String) async throws {
        let producer = try Producer(bootstrap: address)
        for word in ["a", "b", "a"] {
            _ = try await producer.send(ProducerRecord(topic: "words", key: word, value: word))
        }
        let counts = Topic("counts", key: .utf8, value: .int64)
        let topology = try Topology("tally") { flow in
            flow.stream(input).rekey("by-word", as: .utf8) { $0.value }.count("n").to(counts)
        }
        let application = try StreamsApplication(topology, bootstrap: address)
        let work = Task { try await application.run() }
        let consumer = try Consumer(bootstrap: address) { $0.offsetReset = .earliest }
        try await consumer.assign(topic: "counts")
        var seen = 0
        while seen < 3, let batch = try await consumer.poll(timeout: .seconds(20)) {
            seen += batch.records.count
        }
        #expect(seen == 3)
        application.stop()
        try await work.value
        await consumer.close()
        try await producer.close()
    }

    @Test(arguments: ["--command-config", "--config-file"])
    func resetToolReadsClientConfigs(option: String) throws {
        let node = try RealServerTests.Node()
        let path = "\(node.directory.path)/missing.properties"
        let reset = try node.run(
            "streams-application-reset", "--application-id", "tally", "--dry-run", option, path)
        #expect(reset.code != 0 && reset.errors.contains("Cannot read \(path)"))
        try node.stop()
    }

    @Test func resetsStreamsApplication() async throws {
        let node = try RealServerTests.Node()
        for topic in ["words", "counts"] {
            #expect(try node.run("topics", "--create", "--topic", topic).code == 0)
        }
        try await runApplication(at: node.address)

        #expect(
            try node.run("streams-groups", "--list", "--state").out.contains(
                "tally           Empty"))
        let described = try node.run(
            "streams-groups", "--describe", "--group", "tally", "--verbose")
        let rows = described.out.split(separator: "\n").map { $0.split(separator: " ") }
        #expect(rows.contains(["tally", "words", "0", "3", "0", "3", "0"]))
        #expect(rows.contains(["tally", "tally-by-word-repartition", "0", "3", "0", "3", "0"]))
        #expect(described.errors.contains("has no active members"))

        let dry = try node.run(
            "streams-application-reset", "--application-id", "tally", "--input-topics", "words",
            "--dry-run")
        #expect(dry.code == 0 && dry.out.contains("Topic: words Partition: 0 Offset: 0"))
        #expect(try node.run("topics", "--list").out.contains("tally-n-changelog"))
        let reset = try node.run(
            "streams-application-reset", "--application-id", "tally", "--input-topics", "words")
        #expect(reset.code == 0)
        #expect(!(try node.run("topics", "--list").out.contains("tally-")))

        let shifted = try node.run(
            "streams-groups", "--reset-offsets", "--group", "tally", "--input-topic", "words",
            "--to-latest", "--execute")
        #expect(shifted.code == 0 && shifted.out.contains("words           0          3"))
        let deleted = try node.run("streams-groups", "--delete", "--group", "tally")
        #expect(deleted.out == "Deletion of requested streams groups ('tally') was successful.\n")
        #expect(try node.run("streams-groups", "--list").out == "")
        try node.stop()
    }
}
