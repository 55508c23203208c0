import KafkaRecords
import StreamsCore

/// Builds the topology of a differential test case, as `Golden/CaseTopology.java` does in Java.
final class CaseTopology {
    typealias Texts = Stream<String, String>
    typealias Rows = Table<String, String>

    /// The output topics.
    private(set) var outputs: [String] = []
    /// For each store that is compared, a function that lists its final contents, given the newest
    /// input time.
    private(set) var states: [(TopologyTest, Int64) throws -> [[String]]] = []
    private var streams: [String: Texts] = [:]
    private var tables: [String: Rows] = [:]
    private var globals: [String: GlobalTable<String, String>] = [:]
    /// The current node's line, starting with its operator.
    private var words: [String] = []
    private var id = 0
    private var name: String { "n\(id)" }

    static func topic(_ name: String) -> Topic<String, String> {
        Topic(name, key: .utf8, value: .utf8)
    }

    func build(_ lines: [[String]], in flow: Flow) throws {
        for line in lines {
            words = Array(line.dropFirst())
            if line[0] == "tap", !outputs.contains("o" + line[1]) {
                outputs.append("o" + line[1])
                try stream(0).to(Self.topic("o" + line[1]))
            }
            guard line[0] == "node" else { continue }
            if words[0] == "source" {
                streams["\(id)"] = flow.stream(Self.topic("i\(id)"))
            } else if words[0] == "global" {
                globals["\(id)"] = flow.globalTable(Self.topic("i\(id)"), store: name)
            } else if let table = try aggregation(flow) ?? tableOperator() {
                tables["\(id)"] = table
            } else {
                streams["\(id)"] =
                    try stateless() ?? rekeyed() ?? custom() ?? join() ?? windowed(flow)
            }
            id += 1
        }
    }

    private func required<Value>(_ value: Value?) throws -> Value {
        guard let value else { throw FormatError("invalid node: \(words)") }
        return value
    }

    private func stream(_ index: Int) throws -> Texts { try required(streams[words[index]]) }
    private func table(_ index: Int) throws -> Rows { try required(tables[words[index]]) }
    private func number(_ index: Int) throws -> Int64 { try required(Int64(words[index])) }
    private func duration(_ index: Int) throws -> Duration { .milliseconds(try number(index)) }

    /// Returns the current node's name, and includes its store in the comparison.
    private func compared<Value: Sendable>(_ format: Format<Value>) -> String {
        let store = Store(name, key: .utf8, value: format)
        states.append { test, _ in
            try test.entries(in: store).map { ["state", store.name, $0.key, "\($0.value)"] }
        }
        return name
    }

    // MARK: Streams

    private func stateless() throws -> Texts? {
        guard let input = streams[words[1]] else {
            return words[0] == "changes" ? try table(1).changes() : nil
        }
        let all = input.includingTombstones
        switch words[0] {
        case "keyed": return input.filter { $0.key != nil }
        case "complete": return all.filter { $0.key != nil && $0.value != nil }
        case "filter": return all.filter { digest($0.key, $0.value) % 4 != 0 }
        case "filterKey": return input.filter { $0.key != "a" }
        case "filterValue": return input.filter { digest($0.value) % 4 != 0 }
        case "mapValues": return input.mapValues { key, value in mix(key, value) }
        case "mapTombstones":
            return all.mapValues(as: .utf8) { digest($0) % 5 == 0 ? nil : mix($0) }
        case "compactMap":
            return input.compactMapValues(as: .utf8) { digest($0) % 3 == 0 ? nil : mix($0) }
        case "flatMapValues":
            return input.flatMapValues {
                Array([mix($0, "1"), mix($0, "2")].prefix(digest($0) % 3))
            }
        case "fail":
            return all.flatMapValues(as: .utf8) { [$0, mix($0)] }.mapValues { (value: String) in
                if digest(value) % 4 == 0 { throw PlannedFailure() }
                return value
            }
        case "header":
            return input.updateHeaders { headers, record in
                headers.append(RecordHeader(key: "x", value: Array(mix(record.value).utf8)))
            }
        case "position":
            return input.mapRecords {
                mix($0.topic, "\($0.partition ?? -1)", "\($0.offset ?? -1)", "\($0.headers.count)")
            }
        case "split":
            let (even, odd) = all.split { digest($0.key, $0.value) % 2 == 0 }
            return even.mapValues { mix($0) }.merge(odd)
        case "merge": return input.merge(try stream(2))
        default: return nil
        }
    }

    private func rekeyed() throws -> Texts? {
        let input = try stream(1)
        let all = input.includingTombstones
        switch words[0] {
        case "rekey": return all.rekey(name, as: .utf8) { derivedKey($0.key, $0.value) }
        case "rekeyKey": return input.rekey(name, as: .utf8) { derivedKey($0.key) }
        case "map":
            return input.map(name, key: .utf8) { (derivedKey($0.value), mix($0.key, $0.value)) }
        case "flatMap":
            return all.flatMap(name, key: .utf8, value: .utf8) {
                [(derivedKey($0.key, $0.value), $0.value), ($0.key, mix($0.value))]
            }
        case "repartition": return input.repartition(name)
        case "partitioner": return input.repartition(name) { Int32(digest($0.key)) % $1 }
        default: return nil
        }
    }

    private func custom() throws -> Texts? {
        let kind = words[0]
        if kind == "windowStore" { return try windowStore() }
        guard ["dedupe", "scan", "streamTimer", "clockTimer"].contains(kind) else { return nil }
        let store = Store(compared(.utf8), key: .utf8, value: .utf8)
        let interval = try duration(2)
        return try stream(1).includingTombstones.process(name, stores: store) {
            (step: StepContext<String, String>) in
            if kind.hasSuffix("Timer") {
                step.every(interval, of: kind == "streamTimer" ? .streamTime : .timeOfDay) { now in
                    if now % 7 == 0 { throw PlannedFailure() }
                    try step.send(
                        mix(entries: step[store].entries()), key: derivedKey("\(now)"), at: now)
                }
            }
            return { record in
                guard let prefix = record.key else { return }
                let key = kind == "scan" ? "\(prefix)\(record.timestamp % 3)" : prefix
                let rows = step[store]
                guard rows[key] != record.value else { return }
                rows[key] = record.value
                if kind == "dedupe" { try step.send(record.value, key: key, at: record.timestamp) }
                guard kind == "scan" else { return }
                let value = mix(
                    mix(entries: try rows.entries(withPrefix: prefix)),
                    mix(entries: try rows.entries(from: "a1", through: "c1")))
                try step.send(value, key: prefix, at: record.timestamp)
            }
        }
    }

    private func windowStore() throws -> Texts {
        let size = try number(2)
        let store = WindowStore(
            name, key: .utf8, value: .utf8, size: .milliseconds(size), retention: .seconds(86_400))
        return try stream(1).includingTombstones.process(name, stores: store) {
            (step: StepContext<String, String>) in
            { record in
                guard let key = record.key else { return }
                let start = record.timestamp / size * size
                step[store][key, start: start] = record.value
                let found = step[store].windows(of: key, from: start - 2 * size, through: start)
                let value = mix(entries: found.map { ("\($0.window.start)", $0.value) })
                try step.send(value, key: key, at: record.timestamp)
            }
        }
    }

    private func join() throws -> Texts? {
        let left = try stream(1)
        let kind = words[3]
        let inner: @Sendable (String, String, String) -> String = { mix($0, $1, $2) }
        let outer: @Sendable (String?, String?, String?) -> String = { mix($0, $1, $2) }
        switch (words[0], kind) {
        case ("lookup", "inner"): return left.join(try table(2), inner)
        case ("lookup", _): return left.leftJoin(try table(2), outer)
        case ("graceJoin", "inner"):
            return left.join(name, try table(2), grace: try duration(4), inner)
        case ("graceJoin", _):
            return left.leftJoin(name, try table(2), grace: try duration(4), outer)
        case ("globalJoin", "inner"):
            return left.join(try required(globals[words[2]]), by: { derivedKey($0.value) }) {
                mix($0, $1)
            }
        case ("globalJoin", _):
            return left.leftJoin(try required(globals[words[2]]), by: { derivedKey($0.value) }) {
                mix($0, $1)
            }
        case ("streamJoin", _):
            let window = try JoinWindow.between(
                before: duration(4), after: duration(5), grace: duration(6))
            if kind == "inner" { return left.join(name, try stream(2), window, inner) }
            if kind == "left" { return left.leftJoin(name, try stream(2), window, outer) }
            return left.outerJoin(name, try stream(2), window, outer)
        default: return nil
        }
    }

    // MARK: Tables

    private func aggregation(_ flow: Flow) throws -> Rows? {
        guard let input = streams[words[1]] else { return nil }
        let weight: @Sendable (String) -> Int64 = { Int64(digest($0)) }
        switch words[0] {
        case "table": return input.table(compared(.utf8))
        case "versioned": return input.table(name, history: try duration(2))
        case "count": return texts(input.count(compared(.int64)))
        case "reduce": return input.reduce(compared(.utf8)) { mix($0, $1) }
        case "aggregate":
            return input.aggregate(compared(.utf8), as: .utf8, initial: "0") {
                $1 = mix($0, $1, $2)
            }
        case "sum": return texts(input.sum(compared(.int64), of: weight))
        case "min": return texts(input.min(compared(.int64), of: weight))
        case "max": return texts(input.max(compared(.int64), of: weight))
        case "mean": return input.mean(name, of: weight).mapValues(as: .utf8) { "\(Int($0 * 8))" }
        case "cogroup":
            let other = try stream(2)
            return flow.cogroup(compared(.utf8), key: .utf8, as: .utf8, initial: "0") { group in
                group.add(input) { $1 = mix($0, $1, $2) }
                group.add(other) { $0 = mix($1, $0) }
            }
        default: return nil
        }
    }

    private func texts<Key>(_ table: Table<Key, Int64>) -> Table<Key, String> {
        table.mapValues(as: .utf8) { "\($0)" }
    }

    private func tableOperator() throws -> Rows? {
        guard let input = tables[words[1]] else { return nil }
        let pair: @Sendable (String?, String?) -> String = { mix($0, $1) }
        let foreign: @Sendable (String, String) -> String? = { derivedKey($1) }
        switch (words[0], words[words.count - 1]) {
        case ("tableFilter", _): return input.filter { digest($0, $1) % 3 != 0 }
        case ("tableMap", _): return input.mapValues { key, value in mix(key, value) }
        case ("settled", _): return input.settled(name, after: try duration(2))
        case ("tableJoin", "inner"): return input.join(try table(2), as: .utf8, pair)
        case ("tableJoin", "left"): return input.leftJoin(try table(2), as: .utf8, pair)
        case ("tableJoin", _): return input.outerJoin(try table(2), as: .utf8, pair)
        case ("foreignJoin", "inner"):
            return input.join(compared(.utf8), try table(2), by: foreign, as: .utf8, pair)
        case ("foreignJoin", _):
            return input.leftJoin(compared(.utf8), try table(2), by: foreign, as: .utf8, pair)
        case ("regroup", _):
            return input.regroup(name, as: .utf8, foreign).aggregate(
                compared(.utf8), as: .utf8, initial: "0",
                add: { key, sum, value in sum = "\((Int(sum) ?? 0) + digest(key, value))" },
                subtract: { key, sum, value in sum = "\((Int(sum) ?? 0) - digest(key, value))" })
        default: return nil
        }
    }

    // MARK: Windows

    private func windowed(_ flow: Flow) throws -> Texts {
        let size = try duration(4)
        let grace = try duration(5)
        let isSession = words[3] == "session"
        let windows: Windows =
            switch words[3] {
            case "tumbling": .tumbling(size, grace: grace)
            case "hopping": .hopping(size, every: .milliseconds(4), grace: grace)
            case "sliding": .sliding(size, grace: grace)
            default: .sessions(gap: size, grace: grace)
            }
        let closeDelay = try number(5) + (isSession ? number(4) : 0)
        if words[2] == "count" {
            compareWindows(.int64, closeDelay)
        } else {
            compareWindows(.utf8, closeDelay)
        }
        let results = try aggregate(in: windows, flow).changes()
        let keys: Format<Windowed<String>> =
            isSession ? .session(.utf8) : .windowed(.utf8, size: size)
        outputs.append("w\(id)")
        results.to(Topic("w\(id)", key: keys, value: .utf8))
        return results.includingTombstones.map(name, key: .utf8, value: .utf8) { record in
            guard let key = record.key, let value = record.value else {
                return (record.key?.key, nil)
            }
            return (key.key, mix("\(key.window.start)", "\(key.window.end)", value))
        }
    }

    private func aggregate(in windows: Windows, _ flow: Flow) throws -> Table<
        Windowed<String>, String
    > {
        let input = try stream(1)
        let merge: @Sendable (String, String) -> String = { mix($0, $1) }
        let add: @Sendable (String, inout String, String?) -> Void = { $1 = mix($0, $1, $2) }
        guard words[0] == "windows" else {
            let other = try stream(2)
            return flow.cogroup(name, key: .utf8, as: .utf8, windows: windows, initial: "0") {
                group in
                group.add(input) { $1 = mix($0, $1, $2) }
                group.add(other) { $0 = mix($1, $0) }
            } merge: {
                mix($0, $1)
            }
        }
        let windowed = input.windows(windows)
        let emit = words[6] == "close" ? Emission.onClose : .everyUpdate
        switch words[2] {
        case "count": return texts(windowed.count(name, emit: emit))
        case "reduce": return windowed.reduce(name, emit: emit, merge)
        case "aggregate":
            return windowed.aggregate(
                name, as: .utf8, emit: emit, initial: "0", { add($0, &$1, $2) }, merge: merge)
        default:
            return windowed.aggregateIncludingTombstones(
                name, as: .utf8, emit: emit, initial: "0", add, merge: merge)
        }
    }

    /// Includes the current node's windows that are open at the newest input time.
    private func compareWindows<Value: Sendable>(_ format: Format<Value>, _ closeDelay: Int64) {
        let store = Store(name, key: .utf8, value: format)
        states.append { test, newest in
            try ["a", "b", "c", "d", "e"].flatMap { key in
                try test.windows(of: key, in: store).filter { $0.window.end + closeDelay > newest }
                    .map {
                        [
                            "state", store.name, "\(key)@\($0.window.start)@\($0.window.end)",
                            "\($0.value)",
                        ]
                    }
            }
        }
    }
}

/// Returns a number below 997 that depends on the parts and their order.
private func digest(all parts: [String?]) -> Int {
    parts.reduce(7) { hash, part in
        ((part ?? "-") + ",").utf8.reduce(hash) { ($0 * 31 + Int($1)) % 997 }
    }
}

private func digest(_ parts: String?...) -> Int { digest(all: parts) }
private func mix(_ parts: String?...) -> String { "\(digest(all: parts))" }

private func mix(entries: [(key: String, value: String)]) -> String {
    "\(digest(all: entries.flatMap { [$0.key, $0.value] }))"
}

/// Returns one of four keys, or `nil`.
private func derivedKey(_ parts: String?...) -> String? {
    let number = digest(all: parts) % 9
    return number == 8 ? nil : ["a", "b", "c", "d"][number % 4]
}
