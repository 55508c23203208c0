import MartletStreams

struct Payment: Codable, Sendable {
    var card: String
    var amount: Double
}

/// Reports payments that exceed their card's limit at the time of the payment.
///
///     fraud-alerts localhost:9092
///
/// Reads `payments` (JSON) and the table `limits` (card → amount), and writes `alerts`.
@main struct FraudAlerts {
    static func main() async { await StreamsApplication.main(application) }

    static func application() throws -> StreamsApplication {
        let payments = Topic("payments", key: .utf8, value: .json(Payment.self))
        let limits = Topic("limits", key: .utf8, value: .double)
        let alerts = Topic("alerts", key: .utf8, value: .utf8)
        let topology = try Topology("fraud-alerts") { flow in
            flow.stream(payments)
                .rekey("by-card", as: .utf8) { $0.value.card }
                .join(flow.table(limits, store: "limits"), as: .utf8) { payment, limit in
                    payment.amount > limit ? "\(payment.amount) is above \(limit)" : ""
                }
                .filter { !$0.value.isEmpty }
                .to(alerts)
        }
        let bootstrap = CommandLine.arguments.dropFirst().first ?? "localhost:9092"
        return try StreamsApplication(topology, bootstrap: bootstrap) {
            $0.guarantee = .exactlyOnce
            // A payment that is not valid JSON does not stop processing.
            $0.faults = FaultDecision.send(to: "payments-unreadable")
        }
    }
}
