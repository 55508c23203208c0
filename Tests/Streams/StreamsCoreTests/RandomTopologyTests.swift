import StreamsCore
import Testing

/// Compares seeded random operator chains with equivalent functions on plain lists.
@Suite struct RandomTopologyTests {
    private struct Row: Equatable {
        var key: String
        var value: String
    }

    private enum Step: CaseIterable {
        case filter, mapValues, flatMapValues, rekey, repartition, splitAndMerge
        case count, reduce, joinTable, leftJoinTable

        func add(
            to stream: Stream<String, String>, _ name: String, _ table: Table<String, String>
        ) -> Stream<String, String> {
            switch self {
            case .filter: return stream.filter { weight($0.value) % 4 != 0 }
            case .mapValues: return stream.mapValues { $0 + "m" }
            case .flatMapValues: return stream.flatMapValues { copies($0) }
            case .rekey: return stream.rekey(name, as: .utf8) { "k\(weight($0.value) % 4)" }
            case .repartition: return stream.repartition(name)
            case .splitAndMerge:
                let (even, odd) = stream.split { weight($0.value) % 2 == 0 }
                return even.mapValues { $0 + "e" }.merge(odd)
            case .count: return stream.count(name).changes().mapValues(as: .utf8) { "\($0)" }
            case .reduce: return stream.reduce(name) { String(($0 + $1).suffix(5)) }.changes()
            case .joinTable: return stream.join(table) { $0 + $1 }
            case .leftJoinTable: return stream.leftJoin(table) { $0 + ($1 ?? "-") }
            }
        }

        func apply(to rows: [Row], _ table: [String: String]) -> [Row] {
            var counts: [String: Int] = [:]
            var reduced: [String: String] = [:]
            return rows.flatMap { row -> [Row] in
                var row = row
                switch self {
                case .filter: if weight(row.value) % 4 == 0 { return [] }
                case .mapValues: row.value += "m"
                case .flatMapValues: return copies(row.value).map { Row(key: row.key, value: $0) }
                case .rekey: row.key = "k\(weight(row.value) % 4)"
                case .repartition: break
                case .splitAndMerge: if weight(row.value) % 2 == 0 { row.value += "e" }
                case .count:
                    counts[row.key, default: 0] += 1
                    row.value = "\(counts[row.key, default: 0])"
                case .reduce:
                    row.value =
                        reduced[row.key].map { String(($0 + row.value).suffix(5)) } ?? row.value
                    reduced[row.key] = row.value
                case .joinTable:
                    guard let other = table[row.key] else { return [] }
                    row.value += other
                case .leftJoinTable: row.value += table[row.key] ?? "-"
                }
                return [row]
            }
        }
    }

    @Test(arguments: 0..<200) func resultsMatchListModel(seed: UInt64) throws {
        var random = Seeded(seed)
        let steps = (0..<Int.random(in: 1...6, using: &random)).compactMap { _ in
            Step.allCases.randomElement(using: &random)
        }
        let topology = try Topology("app") { flow in
            let table = flow.table(other, store: "table")
            var stream = flow.stream(input)
            for (number, step) in steps.enumerated() {
                stream = step.add(to: stream, "s\(number)", table)
            }
            stream.to(texts)
        }
        let test = TopologyTest(topology, usesStorage: seed.isMultiple(of: 2))
        let table = ["k0": "A", "k1": "B", "k3": "D"]
        for (key, value) in table { try test.send(value, key: key, to: other) }
        let rows = (0..<30).map {
            Row(key: "k\(Int.random(in: 0..<4, using: &random))", value: "\($0)")
        }
        for row in rows {
            if Int.random(in: 0..<10, using: &random) == 0 { try test.restart() }
            try test.send(row.value, key: row.key, to: input)
        }
        let found = try test.read(texts).map { Row(key: $0.key ?? "", value: $0.value ?? "") }
        #expect(found == steps.reduce(rows) { $1.apply(to: $0, table) }, "\(steps)")
    }
}

private func weight(_ text: String) -> Int { text.utf8.reduce(0) { $0 + Int($1) } }

private func copies(_ text: String) -> [String] { (0..<weight(text) % 3).map { text + "\($0)" } }
