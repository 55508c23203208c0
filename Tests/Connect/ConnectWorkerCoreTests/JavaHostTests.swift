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
        var fitting = HostMessageReader(maxBytes: line.count)
        var short = HostMessageReader(maxBytes: line.count - 1)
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
        let stored = #"["c",{"a":1,"b":2}]"#
        let reordered = #"["c",{"b":2,"a":1}]"#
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

    /// An exactly-once task in the JVM finds an offset only by the bytes that it would write.
    @Test func newKeysHaveTheFieldOrderOfJava() {
        let partition: ConnectMap = ["topic": "t", "partition": .int64(0), "cluster": "a"]
        let expected = Array(#"["c",{"cluster":"a","partition":0,"topic":"t"}]"#.utf8)
        var offsets = StoredOffsets([])
        #expect(offsets.entry("c", partition, [:]).key == expected)
        offsets["c", partition] = [:]
        #expect(offsets.entries.map(\.key) == [expected])
    }

    @Test func onlyTheKeyMovesAConnector() {
        let cases: [(ConnectorRuntime?, RuntimeChoice, error: String?)] = [
            (.native, .native, nil), (.java, .java(obstacle: "x"), nil),
            (.native, .forced(.java), nil), (.java, .forced(.native), nil),
            (nil, .java(obstacle: "x"), nil), (.native, .withoutJava, nil),
            (.native, .java(obstacle: "x"), "correct this: x"),
            (.java, .native, "would run natively"),
            (.java, .withoutJava, "does not set martlet.connect.java.libs"),
        ]
        for (current, choice, error) in cases {
            let found = choice.unrequestedMove(from: current)
            #expect(error.map { found?.contains($0) == true } ?? (found == nil), "\(choice)")
        }
    }

    @Test func theLogHidesCurrentAndEarlierSecrets() {
        var secrets = LogSecrets()
        func add(_ password: String, of owner: String) {
            secrets.add(
                Secrets(["password": password], resolved: ["password": password]), of: owner)
        }
        func shown(_ line: String) -> String { secrets.hide(Array(line.utf8)[...]) }
        secrets.add(Secrets(["url": "db://${v:p}@h"], resolved: ["url": "db://abc@h"]), of: "a")
        add("abcd\r\nsecond", of: "a")
        #expect(shown("é abc abcd second") == "é ${v:p} [hidden] [hidden]")
        for number in 0...LogSecrets.maxEarlier { add("<\(number)>", of: "b") }
        #expect(shown("<0>") == "[hidden]")
        add("last", of: "b")
        #expect(shown("<0> <1> abc") == "<0> [hidden] ${v:p}")
    }

    @Test func aRevokedConnectorIsReleasedAfterItsInstanceHasEnded() {
        var core = WorkerCore(share: WorkSet())
        var share = WorkSet()
        share.connectors.insert("c")
        core.apply(.connector("c", config: [:]))
        core.own(share)
        let hasStarted = core.startInstance("c", number: 1)
        #expect(hasStarted && core.hasReleasedUnassigned)
        core.own(WorkSet())
        #expect(!core.hasReleasedUnassigned)
        core.instanceEnded(number: 1)
        let hasStartedLate = core.startInstance("c", number: 1)
        #expect(!hasStartedLate && core.hasReleasedUnassigned)
    }

    @Test func aStartThatAStopHasCancelledDoesNotBlockTheNext() {
        var core = WorkerCore()
        core.apply(.connector("c", config: [:]))
        core.apply(.tasks("c", [[:]]))
        core.restart("c", connector: true, tasks: [])
        core.apply(.target("c", .stopped))
        core.apply(.target("c", .started))
        #expect(core.takeEffects().last == .startConnector("c", config: [:], number: 4))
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
