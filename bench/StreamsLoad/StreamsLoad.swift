import Foundation
import StreamsCore

/// Measures task throughput in records per CPU second, without a broker. Input and output are
/// bytes, with a commit every 100,000 records. In the word count, each word counts as one record.
///
///     streams-load [RECORDS] [KEYS] [FOLDER]
///
/// With `FOLDER`, state is stored on disk, with 256 MB of it in memory. `ONLY=join` runs only the
/// benchmarks whose names contain `join`.
///
///     streams-load restore KEYS MEGABYTES FOLDER
///
/// restores a state with `KEYS` keys from its changelog to disk instead, and
///
///     streams-load filter|count|windows|join|calls BOOTSTRAP RECORDS [INPUT OUTPUT DIRECTORY]
///
/// processes `RECORDS` records from a broker's topic `in` into its topic `out`, or between the
/// given topics with state in `DIRECTORY`. The join also reads the topic `table`.
@main struct StreamsLoad {
    private static let input = Topic("in", key: .utf8, value: .utf8)
    private static let other = Topic("other", key: .utf8, value: .utf8)
    private static let texts = Topic("out", key: .utf8, value: .utf8)
    private static let counts = Topic("out", key: .utf8, value: .int64)
    /// Each value contains ten words.
    private static let lines = Topic("lines", key: .utf8, value: .utf8)
    private static let perMinute = Topic(
        "out", key: .windowed(.utf8, size: .seconds(60)), value: .int64)

    private static func jobs() throws -> [(name: String, input: Load.Input, topology: Topology)] {
        [
            ("pass through", .records, try Topology("a") { $0.stream(input).to(texts) }),
            (
                "word count", .words,
                try Topology("w") { flow in
                    flow.stream(lines)
                        .flatMapValues { $0.split(separator: " ").map(String.init) }
                        .rekey("word", as: .utf8) { $0.value }.count("n").to(counts)
                }
            ),
            (
                "count by key", .records,
                try Topology("b") { $0.stream(input).count("n").to(counts) }
            ),
            (
                "count by minute", .records,
                try Topology("c") { flow in
                    flow.stream(input).windows(.tumbling(.seconds(60), grace: .seconds(30)))
                        .count("n").to(perMinute)
                }
            ),
            (
                "join with a table", .lookups,
                try Topology("d") { flow in
                    flow.stream(input).join(flow.table(other, store: "t")) { a, _ in a }.to(texts)
                }
            ),
            (
                "join of streams", .records,
                try Topology("e") { flow in
                    flow.stream(input).join("j", flow.stream(other), .within(.seconds(10))) {
                        a, _ in a
                    }.to(texts)
                }
            ),
        ]
    }

    static func main() async throws {
        let words = Array(CommandLine.arguments.dropFirst())
        if words.count >= 3, let job = EndToEnd.Job(rawValue: words[0]), let count = Int(words[2]) {
            var run = EndToEnd(job: job, bootstrap: words[1], records: count)
            if words.count == 6 {
                run.input = words[3]
                run.output = words[4]
                run.directory = words[5]
            }
            return try await run.run()
        }
        if words.first == "restore" { return try restore() }
        let arguments = words.compactMap { Int($0) }
        let records = arguments.first ?? 2_000_000
        let keys = arguments.dropFirst().first ?? 100_000
        let folder = words.dropFirst(2).first
        let only = ProcessInfo.processInfo.environment["ONLY"] ?? ""
        for (name, input, topology) in try jobs() where only.isEmpty || name.contains(only) {
            let load = try Load(topology, input, keys: keys, folder: folder)
            try load.run(records)
            let rate = Int(Double(records) / load.seconds)
            print(
                "\(name): \(rate) records a second of CPU time, \(load.results) results, "
                    + "digest \(String(load.digest, radix: 16))")
        }
    }
}

extension StreamsLoad {
    private static func restore() throws {
        let arguments = CommandLine.arguments.dropFirst(2)
        guard arguments.count == 3, let keys = Int(arguments[2]), let size = Int(arguments[3]),
            keys > 0, size > 0
        else {
            print("usage: streams-load restore KEYS MEGABYTES FOLDER")
            exit(64)
        }
        try Restore(keys: keys, memory: size << 20, folder: arguments[4]).run()
    }
}
