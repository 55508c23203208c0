import StreamsCore
import Synchronization
import Testing

@Suite struct StreamTests {
    @Test func countsWordsThroughRepartitionTopic() throws {
        let lines = Topic("lines", key: .utf8, value: .utf8)
        let topology = try Topology("word-count") { flow in
            flow.stream(lines)
                .flatMapValues { $0.split(separator: " ").map(String.init) }
                .rekey("by-word", as: .utf8) { $0.value }
                .count("words")
                .to(counts)
        }
        #expect(topology.parts.map(\.inputs) == [["lines"], ["word-count-by-word-repartition"]])
        #expect(topology.parts[1].changelogs.map(\.name) == ["word-count-words-changelog"])
        let test = TopologyTest(topology, partitions: 3)
        try test.send("to be or not to be", at: 7, to: lines)
        #expect(
            try test.seen(counts).sorted() == [
                "be=1@7", "be=2@7", "not=1@7", "or=1@7", "to=1@7", "to=2@7",
            ])
    }

    @Test func runsStatelessOperators() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let (long, short) = flow.stream(input).filter { $0.value != "no" }
                    .split { $0.value.count > 3 }
                long.mapValues { $0.uppercased() }.merge(
                    short.flatMap("pairs", key: .utf8) { [($0.value, "1"), ($0.value, "2")] }
                ).to(texts)
            })
        for value in ["no", "swift", "ab"] { try test.send(value, key: "k", at: 1, to: input) }
        #expect(try test.seen(texts) == ["k=SWIFT@1", "ab=1@1", "ab=2@1"])
        try test.send(nil, key: "k", at: 2, to: input)
        #expect(try test.seen(texts) == ["k=-@2"], "the tombstone is forwarded")
        #expect(test.skipped == [.noValue: 1], "and has no key of its own")
    }

    @Test func joinsStreamWithCurrentTableState() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let table = flow.table(other, store: "names")
                flow.stream(input).join(table) { "\($0) \($1)" }.to(texts)
            })
        try test.send("early", key: "k", at: 1, to: input)
        try test.send("Ann", key: "k", at: 2, to: other)
        try test.send("hello", key: "k", at: 3, to: input)
        try test.send("Bob", key: "k", at: 4, to: other)
        #expect(try test.seen(texts) == ["k=hello Ann@3"])
    }

    @Test func aggregatesAndReduces() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let stream = flow.stream(input)
                stream.reduce("longest") { $0.count >= $1.count ? $0 : $1 }.to(texts)
                stream.aggregate("letters", as: .int64, initial: 0) { $0 += Int64($1.count) }
                    .changes().to(Topic("letters", key: .utf8, value: .int64))
            })
        for value in ["ab", "a", "abc"] { try test.send(value, key: "k", at: 1, to: input) }
        #expect(try test.seen(texts) == ["k=ab@1", "k=ab@1", "k=abc@1"])
        let letters = Topic("letters", key: .utf8, value: .int64)
        #expect(try test.seen(letters) == ["k=2@1", "k=3@1", "k=6@1"])
    }

    @Test func emitsLatestValuesOnCommit() throws {
        let test = TopologyTest(
            try Topology("app") { $0.stream(input).count("n", emit: .onCommit).to(counts) },
            commitsAlways: false)
        for key in ["a", "b", "a"] { try test.send("", key: key, at: 1, to: input) }
        #expect(try test.seen(counts) == [])
        try test.commit()
        #expect(try test.seen(counts) == ["a=2@1", "b=1@1"])
    }

    @Test func continuesAfterRestart() throws {
        let topic = windowed(100)
        let topology = try Topology("app") { flow in
            let stream = flow.stream(input)
            stream.count("n").to(Topic("n", key: .utf8, value: .int64))
            stream.windows(.tumbling(.milliseconds(100))).count("w", emit: .onClose).to(topic)
            stream.outerJoin("j", flow.stream(other), .within(.milliseconds(50))) {
                "\($0 ?? "-")\($1 ?? "-")"
            }.to(Topic("joined", key: .utf8, value: .utf8))
        }
        let test = TopologyTest(topology)
        try test.send("x", key: "a", at: 10, to: input)
        try test.send("y", key: "a", at: 150, to: input)
        #expect(try test.seen(topic) == ["a[0,100]=1@10"])
        let joined = Topic("joined", key: .utf8, value: .utf8)
        #expect(try test.seen(joined) == ["a=x-@10"])
        try test.restart()
        try test.send("late", key: "a", at: 20, to: input)
        try test.send("z", key: "a", at: 260, to: input)
        #expect(try test.seen(topic) == ["a[100,200]=1@150"], "no window comes twice")
        #expect(try test.seen(joined) == ["a=late-@20", "a=y-@150"])
        let all = Topic("n", key: .utf8, value: .int64)
        #expect(try test.seen(all).last == "a=4@260")
    }

    @Test func runsCustomProcessors() throws {
        let last = Store("last", key: .utf8, value: .utf8)
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.stream(input).process("changes", stores: last, value: .utf8) { step in
                    let last = step[last]
                    step.every(.milliseconds(100), of: .streamTime) { now in
                        try step.send("\(last.count) keys", key: "time", at: now)
                    }
                    step.every(.seconds(1), of: .timeOfDay) { now in
                        try step.send("tick", key: "time", at: now)
                    }
                    return { record in
                        guard let key = record.key, last[key] != record.value else { return }
                        last[key] = record.value
                        try step.send(record.value, key: key, at: record.timestamp)
                    }
                }.to(texts)
            })
        for (value, time) in [("a", 0), ("a", 50), ("b", 99), ("b", 100)] {
            try test.send(value, key: "k", at: Int64(time), to: input)
        }
        #expect(try test.seen(texts) == ["k=a@0", "time=1 keys@0", "k=b@99", "time=1 keys@100"])
        try test.advance(by: .milliseconds(1))
        try test.advance(by: .seconds(2))
        #expect(try test.seen(texts) == ["time=tick@2001"])
        try test.restart()
        try test.send("b", key: "k", at: 120, to: input)
        #expect(try test.seen(texts) == ["time=1 keys@120"], "the store is restored")
    }

    @Test func advancesTimeWithoutRecords() throws {
        let topic = windowed(100)
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.stream(input).windows(.tumbling(.milliseconds(100))).count("n", emit: .onClose)
                    .to(topic)
            })
        try test.send("", key: "a", at: 5, to: input)
        try test.advanceStreamTime(by: .milliseconds(94))
        #expect(try test.seen(topic) == [])
        try test.advanceStreamTime(by: .milliseconds(1))
        #expect(try test.seen(topic) == ["a[0,100]=1@5"])
    }

    /// The record keeps its position until the format can decode it.
    @Test func recordWaitsForPendingFormat() throws {
        let isKnown = Mutex(false)
        let slow = Topic(
            "in", key: .utf8,
            value: Format<String>(
                write: Format.utf8.write,
                read: { bytes in
                    guard isKnown.withLock({ $0 }) else { throw FormatPending("not yet") }
                    return try Format.utf8.read(bytes)
                }))
        let test = TopologyTest(
            try Topology("app") { $0.stream(slow).merge($0.stream(other)).to(texts) },
            faults: FaultDecision.skip)
        #expect(throws: FormatPending.self) { try test.send("a", key: "k", at: 1, to: slow) }
        #expect(throws: FormatPending.self) { try test.send("b", key: "k", at: 2, to: other) }
        #expect(try test.seen(texts) == [])
        isKnown.withLock { $0 = true }
        try test.send("c", key: "k", at: 3, to: slow)
        #expect(try test.seen(texts) == ["k=a@1", "k=b@2", "k=c@3"])
        #expect(test.skipped == [:])
    }

    @Test func formatUsesMessageLibraryFunctions() throws {
        let number = Format<Int>.protobuf(
            write: { [8, UInt8($0)] }, read: { bytes in Int(bytes[1]) })
        #expect(try number.bytes(5) == [8, 5])
        #expect(try number.value([8, 7]) == 7)
    }

    @Test func comparesTopologyVersions() throws {
        func version(_ state: String) throws -> Topology {
            try Topology("app") {
                $0.stream(input).rekey("r", as: .utf8) { $0.value }.count(state).to(counts)
            }
        }
        let old = try version("n")
        let new = try version("m")
        #expect(new.lostStates(since: old) == ["n"] && !new.isCompatible(with: old))
        #expect(try version("n").isCompatible(with: old))
        #expect(
            old.description == """
                Topology app
                  Part 0
                    0: read in
                    1: rekey r <- 0
                    2: write app-r-repartition <- 1
                  Part 1
                    3: read app-r-repartition
                    4: aggregate n [n] <- 3
                    5: changes <- 4
                    6: write out <- 5
                """)
        #expect(old.mermaid.contains("s2 -.-> s3"))
    }

    @Test func everyInstanceHasGlobalTable() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let names = flow.globalTable(other, store: "names")
                let stream = flow.stream(input)
                stream.join(names, by: { $0.value }) { "\($0)=\($1)" }.to(texts)
                stream.leftJoin(names, by: { $0.value }) { $1 ?? "nobody" }
                    .to(Topic("left", key: .utf8, value: .utf8))
            }, partitions: 3)
        try test.send("Ann", key: "1", at: 1, to: other)
        for value in ["1", "2"] { try test.send(value, key: "k", at: 2, to: input) }
        #expect(try test.seen(texts) == ["k=1=Ann@2"])
        #expect(
            try test.seen(Topic("left", key: .utf8, value: .utf8)) == ["k=Ann@2", "k=nobody@2"])
    }

    @Test func cogroupsStreamsIntoOneTable() throws {
        let numbers = Topic("numbers", key: .utf8, value: .int64)
        let test = TopologyTest(
            try Topology("app") { flow in
                let letters = flow.stream(input)
                let sums = flow.stream(numbers)
                flow.cogroup("sums", key: .utf8, as: .int64, initial: 0) { group in
                    group.add(letters) { $0 += Int64($1.count) }
                    group.add(sums) { $0 += $1 }
                }.to(counts)
            })
        try test.send("abc", key: "k", at: 1, to: input)
        try test.send(10, key: "k", at: 2, to: numbers)
        #expect(try test.seen(counts) == ["k=3@1", "k=13@2"])
    }

    @Test func emitsSuppressedUpdatesOnceSettled() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.table(input, store: "t").settled("calm", after: .milliseconds(10)).to(texts)
            })
        for (value, time) in [("a", 0), ("b", 5), ("c", 9)] {
            try test.send(value, key: "k", at: Int64(time), to: input)
        }
        #expect(try test.seen(texts) == [])
        try test.restart()
        try test.send("x", key: "other", at: 10, to: input)
        #expect(try test.seen(texts) == ["k=c@9"])
        try test.advanceStreamTime(by: .milliseconds(10))
        #expect(try test.seen(texts) == ["other=x@10"])
    }

    // MARK: Errors

    @Test func reportsAllTopologyProblemsTogether() throws {
        let error = #expect(throws: TopologyError.self) {
            _ = try Topology("app") { flow in
                let stream = flow.stream(input)
                _ = stream.count("n")
                _ = stream.count("n", emit: .onClose)
                let lengths = stream.mapValues { $0.count }.rekey("by-length", as: .utf8) { _ in ""
                }
                _ = lengths.count("lengths")
            }
        }
        let problems = try #require(error).problems
        #expect(problems.count == 3)
        #expect(problems.contains { $0.contains("two operators are named n") })
        #expect(problems.contains { $0.contains("n is not windowed") })
        #expect(
            problems.contains { $0.contains("by-length repartitions values that have no format") })
    }

    @Test(arguments: [FaultDecision.stop, .skip, .send(to: "letters")])
    func handlesUnreadableRecords(decision: FaultDecision) throws {
        let numbers = Topic("in", key: .utf8, value: .int64)
        let test = TopologyTest(
            try Topology("app") { $0.stream(numbers).to(counts) }, faults: decision)
        guard decision != .stop else {
            let error = #expect(throws: TaskFailure.self) {
                try test.send("words", key: "k", at: 1, to: input)
            }
            #expect(try #require(error).description.contains("in-0 at offset 0: unreadable"))
            return
        }
        try test.send("words", key: "k", at: 1, to: input)
        try test.send(5, key: "k", at: -3, to: numbers)
        try test.send(5, key: "k", at: 2, to: numbers)
        #expect(try test.seen(counts) == ["k=5@2"])
        #expect(test.skipped == [.unreadable: 1, .negativeTime: 1])
        let letters = try test.seen(Topic("letters", key: .utf8, value: .bytes))
        #expect(letters.count == (decision == .skip ? 0 : 2))
    }
}
