import StreamsCore
import Testing

/// Compares topologies on random records with a batch computation over all the records.
@Suite struct PlainModelTests {
    private struct Given {
        var key: String
        var value: String
        var time: Int64
    }

    /// Records of three keys; each is up to `lateness` older than the latest.
    private func records(_ random: inout Seeded, lateness: Int64) -> [Given] {
        var latest: Int64 = 0
        return (0..<60).map { number in
            latest += Int64.random(in: 0...12, using: &random)
            let time = max(0, latest - Int64.random(in: 0...lateness, using: &random))
            return Given(
                key: ["a", "b", "c"].randomElement(using: &random) ?? "a", value: "\(number)",
                time: time)
        }
    }

    /// The latest result of each window.
    private func latest(
        _ windows: Windows, _ topic: Topic<Windowed<String>, Int64>, _ records: [Given],
        emit: Emission = .everyUpdate
    ) throws -> [Windowed<String>: Int64] {
        let topology = try Topology("app") {
            $0.stream(input).windows(windows).count("n", emit: emit).to(topic)
        }
        func run(_ test: TopologyTest) throws -> [Windowed<String>: Int64] {
            for record in records {
                try test.send(record.value, key: record.key, at: record.time, to: input)
            }
            return try test.read(topic).reduce(into: [:]) { results, output in
                guard let key = output.key else { return }
                results[key] = output.value
            }
        }
        let results = try run(TopologyTest(topology))
        #expect(try run(TopologyTest(topology, usesStorage: true)) == results, "from a storage")
        return results
    }

    @Test(arguments: 0..<60) func hoppingWindowsMatchModel(seed: UInt64) throws {
        var random = Seeded(seed)
        let size = Int64.random(in: 5...40, using: &random)
        let advance = Int64.random(in: 1...size, using: &random)
        let grace = Int64.random(in: 0...20, using: &random)
        let given = records(&random, lateness: 30)
        var expected: [Windowed<String>: Int64] = [:]
        var time: Int64 = 0
        for record in given {
            time = max(time, record.time)
            for start in stride(from: Int64(0), through: record.time, by: Int(advance))
            where record.time < start + size && start + size > time - grace {
                let window = Window(start: start, end: start + size)
                expected[Windowed(record.key, window), default: 0] += 1
            }
        }
        let windows = Windows.hopping(
            .milliseconds(size), every: .milliseconds(advance), grace: .milliseconds(grace))
        let topic = windowed(size)
        #expect(try latest(windows, topic, given) == expected)
        let closed = expected.filter { $0.key.window.end <= time - grace }
        #expect(try latest(windows, topic, given, emit: .onClose) == closed)
    }

    @Test(arguments: 0..<60) func sessionWindowsMatchModel(seed: UInt64) throws {
        var random = Seeded(seed)
        let gap = Int64.random(in: 1...15, using: &random)
        let given = records(&random, lateness: 40)
        var expected: [Windowed<String>: Int64] = [:]
        for key in ["a", "b", "c"] {
            var session: (window: Window, count: Int64)?
            for time in given.filter({ $0.key == key }).map(\.time).sorted() {
                if let open = session, time - open.window.end <= gap {
                    session = (Window(start: open.window.start, end: time), open.count + 1)
                    continue
                }
                if let session { expected[Windowed(key, session.window)] = session.count }
                session = (Window(start: time, end: time), 1)
            }
            if let session { expected[Windowed(key, session.window)] = session.count }
        }
        let windows = Windows.sessions(gap: .milliseconds(gap), grace: .seconds(1))
        #expect(try latest(windows, sessions, given) == expected)
    }

    @Test(arguments: 0..<60) func slidingWindowsMatchModel(seed: UInt64) throws {
        var random = Seeded(seed)
        let difference = Int64.random(in: 3...20, using: &random)
        let given = records(&random, lateness: 40)
        let topic = windowed(difference)
        let windows = Windows.sliding(.milliseconds(difference), grace: .seconds(1))
        let results = try latest(windows, topic, given)
        for (key, count) in results {
            let inside = given.filter {
                $0.key == key.key && key.window.start <= $0.time && $0.time <= key.window.end
            }
            #expect(count == Int64(inside.count), "\(key)")
        }
        for record in given {
            let start = max(0, record.time - difference)
            let window = Window(start: start, end: start + difference)
            #expect(results[Windowed(record.key, window)] != nil, "\(record)")
        }
    }

    @Test(arguments: 0..<60) func streamJoinsMatchModel(seed: UInt64) throws {
        var random = Seeded(seed)
        let difference = Int64.random(in: 0...15, using: &random)
        let given = records(&random, lateness: 20)
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.stream(input).outerJoin(
                    "pairs", flow.stream(other),
                    .within(.milliseconds(difference), grace: .milliseconds(100))
                ) { "\($0 ?? "-")+\($1 ?? "-")" }.to(texts)
            }, usesStorage: seed.isMultiple(of: 2))
        for (index, record) in given.enumerated() {
            try test.send(
                record.value, key: record.key, at: record.time, to: index % 2 == 0 ? input : other)
        }
        // An unmatched record is emitted once no match can arrive.
        try test.send("end", key: "end", at: 100_000, to: input)
        let left = given.enumerated().filter { $0.offset % 2 == 0 }.map(\.element)
        let right = given.enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
        func meet(_ a: Given, _ b: Given) -> Bool {
            a.key == b.key && abs(a.time - b.time) <= difference
        }
        var expected = left.flatMap { a in
            right.filter { meet(a, $0) }.map { "\(a.value)+\($0.value)" }
        }
        for (index, record) in given.enumerated() {
            // As in Kafka Streams, a record that arrives after its window's end does not wait.
            let isPast = given[..<index].contains { $0.time > record.time + difference }
            let partners = given.indices.filter { $0 % 2 != index % 2 && meet(record, given[$0]) }
            guard partners.allSatisfy({ isPast && $0 > index }) else { continue }
            expected.append(index % 2 == 0 ? "\(record.value)+-" : "-+\(record.value)")
        }
        #expect(try test.read(texts).compactMap(\.value).sorted() == expected.sorted())
    }

    /// The value of a record for a versioned table: every fifth deletes its key.
    private func filed(_ record: Given) -> String? {
        (Int(record.value) ?? 0) % 5 == 3 ? nil : record.value
    }

    /// Returns a key's value at a time, computed from all input records.
    private func value(
        of key: String, asOf time: Int64?, _ given: [Given], history: Int64
    ) -> String? {
        let firstKept = (given.map(\.time).max() ?? 0) - history
        let own = given.filter { $0.key == key }
        let latest = own.map(\.time).max()
        // Of several records with the same timestamp, the last wins.
        let found = own.filter { $0.time <= time ?? .max }.reduce(nil as Given?) { best, next in
            best.map { next.time >= $0.time } ?? true ? next : best
        }
        guard let found, time ?? .max >= firstKept || found.time == latest else { return nil }
        return filed(found)
    }

    @Test(arguments: 0..<60) func versionedTableJoinsMatchModel(seed: UInt64) throws {
        var random = Seeded(seed)
        let history = Int64.random(in: 0...50, using: &random)
        let test = TopologyTest(
            try Topology("app") { flow in
                let table = flow.table(other, store: "t", history: .milliseconds(history))
                flow.stream(input).leftJoin(table) { "\($0)+\($1 ?? "-")" }.to(texts)
                table.outerJoin(flow.table(input, store: "u", history: .milliseconds(history))) {
                    "\($0 ?? "-")+\($1 ?? "-")"
                }.to(Topic("tables", key: .utf8, value: .utf8))
            }, usesStorage: seed.isMultiple(of: 2))
        var left: [Given] = []
        var right: [Given] = []
        var expected: [String] = []
        func keep(_ record: Given, in table: inout [Given]) {
            let time = table.map(\.time).max() ?? 0
            if record.time >= time - history { table.append(record) }
        }
        for (index, record) in records(&random, lateness: 40).enumerated() {
            if Int.random(in: 0..<10, using: &random) == 0 { try test.restart() }
            if index % 2 == 0 {
                keep(record, in: &right)
            } else {
                let value = value(of: record.key, asOf: record.time, right, history: history)
                if let own = filed(record) { expected.append("\(own)+\(value ?? "-")") }
                keep(record, in: &left)
            }
            try test.send(
                filed(record), key: record.key, at: record.time, to: index % 2 == 0 ? other : input)
        }
        #expect(try test.read(texts).compactMap(\.value) == expected)
        let tables = try test.read(Topic("tables", key: .utf8, value: .utf8))
        let last = Dictionary(tables.map { ($0.key, $0.value) }) { $1 }
        for key in ["a", "b", "c"] where last[key] != nil {
            let sides = [right, left].map { value(of: key, asOf: nil, $0, history: history) }
            let row = sides == [nil, nil] ? nil : sides.map { $0 ?? "-" }.joined(separator: "+")
            #expect(last[key] == row, "\(key)")
        }
    }

    /// Commits and restarts affect only how often a result is emitted.
    @Test(arguments: 0..<40) func restartsDoNotChangeResults(seed: UInt64) throws {
        var random = Seeded(seed)
        let given = records(&random, lateness: 20)
        let topic = windowed(20)
        let topology = try Topology("app") { flow in
            flow.stream(input).windows(.tumbling(.milliseconds(20), grace: .milliseconds(10)))
                .count("n", emit: .onClose).to(topic)
        }
        func run(restarts: Bool) throws -> [String] {
            let test = TopologyTest(topology, usesStorage: restarts && seed.isMultiple(of: 2))
            for record in given {
                if restarts, Int.random(in: 0..<5, using: &random) == 0 { try test.restart() }
                try test.send(record.value, key: record.key, at: record.time, to: input)
            }
            return try test.seen(topic).sorted()
        }
        #expect(try run(restarts: true) == (try run(restarts: false)))
    }
}
