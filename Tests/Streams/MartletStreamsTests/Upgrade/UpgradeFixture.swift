import Foundation
import MartletClient
import MartletStreams

/// An application with every stateful operator, and its input before and after an upgrade.
///
/// `Golden/afffd38.tar.gz` contains the data that this application stored, so the topology and
/// `inputBeforeUpgrade` must not change.
enum UpgradeFixture {
    /// A key with enough fields that an arbitrary field order is rarely the sorted one.
    struct Account: Codable, Hashable, CustomStringConvertible {
        var region = "eu"
        var name: String
        var number = 7
        var tags: Set<String> = ["x", "y", "z"]

        var description: String { name }
    }

    /// A row that references an account.
    struct Order: Codable, CustomStringConvertible {
        var customer: Account
        var item: String
        var count = 1
        var total = 2.5

        var description: String { item }
    }

    static let applicationID = "upgrade"
    static let events = Topic("events", key: .json(Account.self), value: .utf8)
    static let orders = Topic("orders", key: .json(Account.self), value: .json(Order.self))
    static let customers = Topic("customers", key: .json(Account.self), value: .utf8)
    static let words = Topic("words", key: .utf8, value: .utf8)
    /// The results of all operators. Each key starts with the operator's label.
    static let results = Topic("results", key: .utf8, value: .utf8)
    static let topics = ["events", "orders", "customers", "words", "results"]
    /// Canonically equivalent keys with different bytes.
    static let composed = "caf\u{e9}"
    static let decomposed = "cafe\u{301}"

    // MARK: Topology

    /// - Parameter leavesRecordInFlight: whether the event "in flight" stays unprocessed in its
    ///   repartition topic.
    static func topology(leavesRecordInFlight: Bool = false) throws -> Topology {
        try Topology(applicationID) { flow in
            addAggregates(flow)
            addWindows(flow)
            addTablesAndJoins(flow)
            addProcessors(flow)
            let gated = Format<String>(write: Format.utf8.write) { bytes in
                let text = try Format.utf8.read(bytes)
                if leavesRecordInFlight, text == "in flight" { throw FormatPending("in flight") }
                return text
            }
            let rekeyed = flow.stream(events).values(as: gated)
                .rekey("by-account", as: .json(Account.self)) { $0.key }
            report("rekeyed", rekeyed.count("rekeyed").changes())
            report("words", flow.stream(words).count("words").changes())
        }
    }

    private static func addAggregates(_ flow: Flow) {
        let stream = flow.stream(events)
        report("count", stream.count("count").changes())
        report("reduce", stream.reduce("reduce", emit: .onCommit) { $0 + $1 }.changes())
        let seen = stream.aggregate("seen", as: .json([String: Int].self), initial: [:]) {
            $0[$1, default: 0] += 1
        }
        report("aggregate", seen.mapValues { $0.map { "\($0)\($1)" }.sorted() }.changes())
        report("settled", stream.count("raw").settled("settled", after: .seconds(20)).changes())
        let group = flow.cogroup("cogroup", key: .json(Account.self), as: .int64, initial: 0) {
            $0.add(stream) { sum, _ in sum += 1 }
            $0.add(flow.stream(customers)) { sum, _ in sum += 100 }
        }
        report("cogroup", group.changes())
    }

    private static func addWindows(_ flow: Flow) {
        let kinds: [(String, Windows)] = [
            ("tumbling", .tumbling(.seconds(25))),
            ("hopping", .hopping(.seconds(30), every: .seconds(10))),
            ("sliding", .sliding(.seconds(12))), ("sessions", .sessions(gap: .seconds(15))),
        ]
        for (name, windows) in kinds {
            let stream = flow.stream(events).windows(windows)
            report(name, stream.count(name).changes())
            report("final-\(name)", stream.count("final-\(name)", emit: .onClose).changes())
        }
    }

    private static func addTablesAndJoins(_ flow: Flow) {
        let stream = flow.stream(events)
        let names = flow.table(customers, store: "customers")
        let history = flow.table(customers, store: "history", history: .seconds(3600))
        let rows = flow.table(orders, store: "orders")
        report("table-join", stream.leftJoin(names) { "\($0) \($1 ?? "-")" })
        report("versioned-join", stream.leftJoin(history) { "\($0) \($1 ?? "-")" })
        report("tables", names.join(stream.count("visits")) { "\($0) \($1)" }.changes())
        let pairs = stream.leftJoin("pairs", flow.stream(customers), .within(.seconds(15))) {
            "\($0) \($1 ?? "-")"
        }
        report("pairs", pairs.values(as: .utf8).count("pair-count").changes())
        let inner = rows.join("inner", names, by: { $1.customer }, as: .utf8) { "\($0) \($1)" }
        report("inner", inner.changes())
        let left = rows.leftJoin("left", names, by: { $1.customer }, as: .utf8) {
            "\($0) \($1 ?? "-")"
        }
        report("left", left.changes())
        let groups = rows.regroup("by-customer", as: .json(Account.self)) { $1.customer }
        report("regroup", groups.count("order-count").changes())
    }

    private static func addProcessors(_ flow: Flow) {
        let totals = Store("totals", key: .json(Account.self), value: .int64)
        let versions = VersionedStore(
            "versions", key: .json(Account.self), value: .int64, history: .seconds(3600))
        let processed = flow.stream(events).process("total", stores: totals, versions) {
            (step: StepContext<Account, String>) in
            let totals = step[totals]
            let versions = step[versions]
            return { record in
                guard let key = record.key else { return }
                let total = (totals[key] ?? 0) + 1
                totals[key] = total
                versions.set(total, for: key, from: record.timestamp)
                let earlier = versions.get(key, asOf: record.timestamp - 15_000) ?? 0
                try step.send("\(total) \(earlier)", key: key, at: record.timestamp)
            }
        }
        report("process", processed)
        let counts = processed.windows(.tumbling(.seconds(12))).count("processed", emit: .onClose)
        report("final-processed", counts.changes())
    }

    private static func report<Key, Value>(
        _ label: String, _ stream: StreamsCore.Stream<Key, Value>
    ) {
        func text<Item>(_ prefix: String) -> Format<Item> {
            Format(
                write: { $1 += Array("\(prefix)\($0)".utf8) },
                read: { _ in throw FormatError("results are read as text") })
        }
        stream.to(Topic(results.name, key: text("\(label) "), value: text("")))
    }

    // MARK: Input

    /// Input in batches. Each has records of one topic, and timestamps increase throughout.
    static func inputBeforeUpgrade() throws -> [[ProducerRecord]] {
        var batches: [[ProducerRecord]] = []
        for round in 0..<3 {
            let time = Int64(round) * 10_000
            let names: [(String, String?)] = [
                ("ann", "Ann\(round)"), ("bob", "Bob\(round)"), ("cy", "Cy\(round)"),
                ("gone", round == 2 ? nil : "Gone"),
            ]
            let rows: [(String, String?)] = [
                ("o1", "ann"), ("o2", "bob"), ("o3", round == 0 ? "ann" : "cy"),
                ("o4", round == 2 ? nil : "bob"), ("o5", "cy"),
            ]
            var visits: [(String, String?)] = [
                ("ann", "a"), ("bob", "b\(round)"), ("cy", "c"), ("ann", "d"),
            ]
            if round == 2 { visits += [("dee", "e"), ("ann", "in flight")] }
            batches += [
                try batch(customers, names, from: time), try orderBatch(rows, from: time + 1000),
                try batch(events, visits, from: time + 2000),
            ]
        }
        return batches + [wordBatch([composed, decomposed, composed], from: 23_000)]
    }

    /// Updates and deletes keys that were stored before the upgrade, then closes all windows.
    static func inputAfterUpgrade() throws -> [[ProducerRecord]] {
        [
            try batch(events, [("ann", "f"), ("bob", "g"), ("gone", "h")], from: 23_500),
            try batch(customers, [("ann", "Anne"), ("bob", nil), ("cy", "Cyd")], from: 30_000),
            try orderBatch([("o5", nil), ("o6", "ann")], from: 31_000),
            try batch(events, [("ann", "i"), ("bob", "j"), ("cy", "k")], from: 32_000),
            try batch(events, [("last", "l")], from: 200_000),
            wordBatch([composed, decomposed], from: 201_000),
        ]
    }

    private static let epoch: Int64 = 1_700_000_100_000

    /// Returns one record for each row, 10 ms apart.
    static func batch<Value>(
        _ topic: Topic<Account, Value>, _ rows: [(String, Value?)], from time: Int64
    ) throws -> [ProducerRecord] where Value: Codable {
        try rows.enumerated().map { index, row in
            let value = try row.1.map { value in
                try (value as? String).map(Format.utf8.bytes) ?? Format.json().bytes(value)
            }
            return ProducerRecord(
                topic: topic.name, key: try Format.json().bytes(Account(name: row.0)),
                value: value, timestamp: epoch + time + 10 * Int64(index))
        }
    }

    private static func orderBatch(
        _ rows: [(String, String?)], from time: Int64
    ) throws -> [ProducerRecord] {
        let rows = rows.map { key, customer in
            (key, customer.map { Order(customer: Account(name: $0), item: "\(key)@\(time)") })
        }
        return try batch(orders, rows, from: time)
    }

    private static func wordBatch(_ keys: [String], from time: Int64) -> [ProducerRecord] {
        keys.map {
            ProducerRecord(
                topic: words.name, key: Array($0.utf8), value: [0x76], timestamp: epoch + time)
        }
    }

    /// Writes records to a node.
    static func produce(_ records: [ProducerRecord], to bootstrap: String) async throws {
        let producer = try Producer(bootstrap: bootstrap)
        for record in records { try await producer.enqueue(record) }
        try await producer.close()
    }
}
