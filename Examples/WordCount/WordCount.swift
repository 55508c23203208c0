import MartletStreams

/// Counts the words of `lines` into `counts`:
///
///     word-count localhost:9092 [exactly-once]
@main struct WordCount {
    static func main() async { await StreamsApplication.main(application) }

    static func application() throws -> StreamsApplication {
        let topology = try Topology("word-count") { flow in
            flow.stream(Topic("lines", key: .utf8, value: .utf8))
                .flatMapValues { $0.lowercased().split(separator: " ").map(String.init) }
                .rekey("by-word", as: .utf8) { $0.value }
                .count("words")
                .to(Topic("counts", key: .utf8, value: .int64))
        }
        let arguments = CommandLine.arguments.dropFirst()
        return try StreamsApplication(
            topology, bootstrap: arguments.first ?? "localhost:9092"
        ) {
            if arguments.contains("exactly-once") { $0.guarantee = .exactlyOnce }
        }
    }
}
