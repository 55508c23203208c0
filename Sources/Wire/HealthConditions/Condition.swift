/// Something that can be wrong with a cluster, declared once for all surfaces (ADR 78).
///
/// The findings of `martlet doctor`, the console's headline, the alert rules and the manual's
/// tables take their IDs, severities and advice from `Condition.all`.
package struct Condition: Sendable {
    /// How urgently an operator must act.
    package enum Severity: String, Comparable, Sendable {
        /// Redundancy, capacity or freshness is reduced, or will be.
        case warning
        /// Records cannot be written, read or copied, or that is imminent.
        case critical

        package static func < (a: Self, b: Self) -> Bool { a == .warning && b == .critical }
    }

    /// How a condition is detected, which determines its surfaces.
    package enum Kind: Sendable {
        /// A process detects it, logs one of `events`, and exports `metric`. It has every surface.
        case fault(events: [String], metric: String, alerts: [Alert])
        /// A measurement is beyond a limit that only `doctor` and the alerts apply, so no process
        /// logs an event.
        case threshold(metric: String, alerts: [Alert])
        /// A rate over minutes, which only Prometheus can compute. It has no finding. Each
        /// occurrence logs one of `events`, if there are any.
        case trend(events: [String], metric: String, alerts: [Alert])
        /// Only `doctor` and the console can compute it, from the whole cluster or from a client's
        /// position in the network. It has no event, metric or alert.
        case advice
    }

    /// The name of its findings in `doctor`'s output. A released ID never changes.
    package let id: String
    package let severity: Severity
    /// The problem as a noun phrase, with Markdown's backticks around names.
    package let summary: String
    /// The consequence. Like `remedy`, it is a sentence without its capital and its period.
    package let effect: String
    /// The usual fix. A finding may replace it with one for its specific cause.
    package let remedy: String
    /// The section with the procedure, relative to `docs/`.
    package let manual: String
    package let kind: Kind

    /// Declares a condition.
    package init(
        _ id: String, _ severity: Severity, _ summary: String, effect: String, remedy: String,
        manual: String, _ kind: Kind
    ) {
        self.id = id
        self.severity = severity
        self.summary = summary
        self.effect = effect
        self.remedy = remedy
        self.manual = manual
        self.kind = kind
    }

    /// The names of the log events, one for each cause.
    package var events: [String] {
        switch kind {
        case .fault(let events, _, _), .trend(let events, _, _): events
        case .threshold, .advice: []
        }
    }

    /// The metric's name in the default naming scheme; `nil` for advice.
    package var metric: String? {
        switch kind {
        case .fault(_, let metric, _), .threshold(let metric, _), .trend(_, let metric, _): metric
        case .advice: nil
        }
    }

    /// The alert rules; empty for advice.
    package var alerts: [Alert] {
        switch kind {
        case .fault(_, _, let alerts), .threshold(_, let alerts), .trend(_, _, let alerts): alerts
        case .advice: []
        }
    }

    /// Whether `doctor` and the console report it.
    package var hasFindings: Bool { if case .trend = kind { false } else { true } }
}

extension Condition {
    /// All conditions, in the order of `doctor`'s output.
    package static let all = [
        availability, disks, damage, network, tiers, links, tables, connect, machines, security,
        load, balancer, groups,
    ].flatMap(\.self)

    private static let byID = Dictionary(uniqueKeysWithValues: all.map { ($0.id, $0) })

    /// Returns the condition with this ID, which must be in `all`.
    package static func named(_ id: String) -> Condition {
        guard let condition = byID[id] else { preconditionFailure("no condition is named \(id)") }
        return condition
    }
}
