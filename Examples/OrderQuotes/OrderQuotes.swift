import MartletStreams

/// Stands in for a remote service that responds after 10 ms.
func quote(for order: String) async throws -> String {
    try await Task.sleep(for: .milliseconds(10))
    return "\(order) \(order.utf8.count * 100)"
}

/// Requests a quote for each record of `orders`, up to 1,000 at a time, and writes the quotes to
/// `quotes` and their number for each customer to `quote-counts`.
///
///     order-quotes localhost:9092
@main struct OrderQuotes {
    static func main() async {
        await StreamsApplication.main {
            let topology = try Topology("order-quotes") { flow in
                let quotes = flow.stream(Topic("orders", key: .utf8, value: .utf8))
                    .mapValues(concurrency: 1000) { try await quote(for: $0) }
                quotes.to(Topic("quotes", key: .utf8, value: .utf8))
                quotes.count("counts").to(Topic("quote-counts", key: .utf8, value: .int64))
            }
            let bootstrap = CommandLine.arguments.dropFirst().first ?? "localhost:9092"
            return try StreamsApplication(topology, bootstrap: bootstrap) {
                $0.guarantee = .exactlyOnce
            }
        }
    }
}
