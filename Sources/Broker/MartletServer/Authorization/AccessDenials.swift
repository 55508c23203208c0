import BrokerCore
import BrokerMetrics
import KafkaProtocol
import KafkaSecurity
import Synchronization

/// Counts and logs the operations that the authorizer denies.
final class AccessDenials: Sendable {
    /// The labels of a counter. Principals and resource names are omitted, because clients can
    /// multiply them without limit.
    private struct Kind: Hashable {
        let listener: String
        let resource: String
        let operation: String
    }

    private let counts = Mutex<[Kind: Int]>([:])
    private let log: EventLog
    /// The maximum number of Unicode scalars logged of a name that a client chose.
    private static let maxNameLength = 300

    init(_ log: EventLog) { self.log = log }

    /// Records an authorization decision if it is a denial. May be called from any thread.
    func note(_ event: AuditEvent) {
        guard !event.isAllowed else { return }
        let kind = Kind(
            listener: event.listener, resource: event.resource.name,
            operation: event.operation.name)
        counts.withLock { $0[kind, default: 0] += 1 }
        let denial = SecurityEvent.Denial(
            principal: Self.printable(event.requester.principal.description),
            address: event.requester.host, listener: event.listener, request: event.api.name,
            operation: kind.operation, resource: "\(kind.resource) \(Self.printable(event.name))")
        log.report(.security(.accessDenied(denial)))
    }

    /// Returns the counters. The total exists from the start, so that an alert on its increase
    /// includes the first denial.
    func metrics() -> [MetricFamily] {
        let rows = counts.withLock { $0 }.sorted {
            ($0.key.listener, $0.key.resource, $0.key.operation)
                < ($1.key.listener, $1.key.resource, $1.key.operation)
        }
        var labels = LabelTable()
        for (kind, _) in rows {
            labels.add([
                ("listener", kind.listener), ("resource_type", kind.resource),
                ("operation", kind.operation),
            ])
        }
        return [
            MetricFamily(
                MetricName("martlet_authorizer_denials_total"), .counter,
                "Operations that the authorizer denied.", rows.reduce(0) { $0 + $1.value }),
            MetricFamily(
                MetricName("martlet_authorizer_operation_denials_total"), .counter,
                "Operations that the authorizer denied, by listener, resource type and operation.",
                labels, rows.map(\.value)),
        ]
    }

    /// Truncates a name and replaces its control characters, so that it cannot forge log lines.
    private static func printable(_ name: String) -> String {
        var text = String.UnicodeScalarView()
        for scalar in name.unicodeScalars.prefix(maxNameLength) {
            text.append(scalar.properties.generalCategory == .control ? "\u{FFFD}" : scalar)
        }
        return String(text)
    }
}
