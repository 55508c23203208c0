import MartletStreams

/// A row of the PostgreSQL table `orders`.
struct Order: Codable, Sendable {
    var customer: String
    var cents: Int
}

/// The number and value of one customer's orders.
struct Total: Codable, Sendable {
    var orders = 0
    var cents = 0
}

/// Keeps each customer's total up to date as orders are inserted, updated and deleted.
///
///     order-totals localhost:9092
///
/// Reads the captured rows of `shop.public.orders` and writes `order-totals`.
@main struct OrderTotals {
    static func main() async { await StreamsApplication.main(application) }

    static func application() throws -> StreamsApplication {
        let orders = Topic("shop.public.orders", key: .utf8, value: .json(Order.self))
        let totals = Topic("order-totals", key: .utf8, value: .json(Total.self))
        let topology = try Topology("order-totals") { flow in
            flow.table(orders, store: "orders")
                .regroup("by-customer", as: .utf8) { _, order in order.customer }
                .aggregate("totals", as: .json(Total.self), initial: Total()) { total, order in
                    total.orders += 1
                    total.cents += order.cents
                } subtract: { total, order in
                    total.orders -= 1
                    total.cents -= order.cents
                }
                .to(totals)
        }
        let bootstrap = CommandLine.arguments.dropFirst().first ?? "localhost:9092"
        return try StreamsApplication(topology, bootstrap: bootstrap) {
            $0.guarantee = .exactlyOnce
        }
    }
}
