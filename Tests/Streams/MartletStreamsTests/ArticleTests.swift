import MartletStreams
import Testing

/// The program of the reference's first article.
@Suite struct ArticleTests {
    private struct Order: Codable {
        var customer: String
        var count: Int
    }

    @Test func firstApplicationRuns() throws {
        let orders = Topic("orders", key: .utf8, value: .json(Order.self))
        let prices = Topic("prices", key: .utf8, value: .int64)
        let turnovers = Topic("turnovers", key: .utf8, value: .int64)
        let topology = try Topology("turnover") { flow in
            let prices = flow.table(prices, store: "prices", history: .seconds(86_400))
            flow.stream(orders)
                .join(prices) { order, price in (order.customer, Int64(order.count) * price) }
                .flatMap("by-customer", key: .utf8, value: .int64) { [$0.value] }
                .reduce("turnover") { $0 + $1 }
                .to(turnovers)
        }
        let test = TopologyTest(topology)
        try test.send(5, key: "egg", at: 1000, to: prices)
        try test.send(6, key: "egg", at: 2000, to: prices)
        try test.send(Order(customer: "Ann", count: 10), key: "egg", at: 1500, to: orders)
        let sums = try test.read(turnovers).map(\.value)
        #expect(sums == [50])
    }
}
