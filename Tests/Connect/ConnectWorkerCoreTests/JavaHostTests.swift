import ConnectCore
import ConnectWorkerCore
import Testing

/// Tests the messages, offsets and state changes that a worker's JVM needs.
@Suite struct JavaHostTests {
    @Test func messagesSurviveAnySplit() throws {
        let messages = [
            HostMessage("a", ["text": "two\nlines é"]), HostMessage("b", ["id": .int64(7)]),
        ]
        let bytes = try messages.flatMap { try $0.line() }
        for cut in 0...bytes.count {
            var reader = HostMessageReader()
            #expect(try reader.read(bytes[..<cut]) + reader.read(bytes[cut...]) == messages)
        }
    }

    @Test func linesHaveALimit() throws {
        let line = try HostMessage("a").line()
        var (fitting, short) = (
            HostMessageReader(maxBytes: line.count), HostMessageReader(maxBytes: line.count - 1)
        )
        #expect(try fitting.read(line[...]).map(\.op) == ["a"])
        #expect(throws: RunFailure.self) { try short.read(line.dropLast()) }
        #expect(try HostMessage("a").line(maxBytes: line.count) == line)
        #expect(throws: RunFailure.self) { try HostMessage("a").line(maxBytes: line.count - 1) }
    }

    @Test(arguments: ["\n", "text\n", "[]\n", "{\"op\":1}\n"])
    func otherLinesAreRejected(_ line: String) {
        var reader = HostMessageReader()
        #expect(throws: RunFailure.self) { try reader.read(Array(line.utf8)[...]) }
    }

    @Test func encodedKeysMatchInAnyFieldOrderAndMayHaveNoPartition() {
        func entry(_ key: String, _ value: String?) -> OffsetsFile.Entry {
            .init(key: Array(key.utf8), value: value.map { Array($0.utf8) })
        }
        let (stored, reordered) = (#"["c",{"a":1,"b":2}]"#, #"["c",{"b":2,"a":1}]"#)
        var offsets = StoredOffsets([entry(stored, "{}"), entry(#"["c",null]"#, #"{"n":1}"#)])
        offsets.read(entry(#"["c",null]"#, #"{"n":2}"#))
        offsets.read(entry(#"["d",null]"#, "{}"))
        #expect(offsets.value(forKey: Array(reordered.utf8)) == Array("{}".utf8))
        #expect(offsets.withStoredKey(entry(reordered, nil)) == entry(stored, nil))
        #expect(
            offsets.entries(of: "c") == [entry(stored, "{}"), entry(#"["c",null]"#, #"{"n":2}"#)])
        offsets.read(entry(#"["c",null]"#, nil))
        #expect(offsets.value(forKey: Array(#"["c",null]"#.utf8)) == nil)
    }

    @Test func onlyTheKeyMovesAConnector() {
        let forced = ["martlet.runtime": "java"]
        #expect(ConnectorRuntime.native.unrequestedMove([:], obstacle: nil) == nil)
        #expect(ConnectorRuntime.java.unrequestedMove([:], obstacle: "x") == nil)
        #expect(ConnectorRuntime.native.unrequestedMove(forced, obstacle: "x") == nil)
        #expect(ConnectorRuntime.native.unrequestedMove([:], obstacle: "x") != nil)
        #expect(
            ConnectorRuntime.java.unrequestedMove(["martlet.runtime": "auto"], obstacle: nil) != nil
        )
    }

    /// These keys are stored in the config topic.
    @Test func storedTaskConfigsNameTheirRuntime() {
        let stored = ["k": "v", "martlet.task.runtime": "java", "martlet.task.type": "sink"]
        #expect(ConnectorRuntime.java.marking(["k": "v"], .sink) == stored)
        #expect(ConnectorRuntime(ofTask: stored) == .java)
        #expect(ConnectorRuntime.kind(ofTask: stored) == .sink)
        #expect(ConnectorRuntime(ofTask: ["k": "v"]) == nil)
    }

    @Test func onlyTheCurrentInstanceReplacesTasks() {
        var core = WorkerCore()
        core.apply(.connector("c", config: [:]))
        #expect(core.connectorStarted("c", number: 1, .success([[:]])) == .tasks("c", [[:]]))
        core.apply(.tasks("c", [[:]]))
        core.reopenStart("c", number: 1)
        #expect(core.connectorStarted("c", number: 1, .success([])) == .tasks("c", []))
        core.apply(.target("c", .stopped))
        core.apply(.tasks("c", []))
        #expect(!core.isCurrent("c", start: 1))
        core.reopenStart("c", number: 1)
        #expect(core.connectorStarted("c", number: 1, .success([[:]])) == nil)
    }
}
