/// A Prometheus alert rule of a condition, from which it takes its description.
package struct Alert: Equatable, Sendable {
    /// The rule groups, in the order of `alerts.yml`.
    package enum Group: String, CaseIterable, Sendable {
        case general = "martlet"
        case links = "martlet-links"
        case tables = "martlet-tables"
        case connect = "martlet-connect"
        /// Faults that a node works around by itself. Each has a metric that is 0 while healthy.
        case selfHealing = "martlet-self-healing"
    }

    /// The alert's name. A released name and its expression never change.
    package let name: String
    package let group: Group
    /// The PromQL expression.
    package let expression: String
    /// How long the expression must hold, in Prometheus's syntax; `nil` fires at once.
    package let duration: String?
    /// The severity, if it differs from that of the condition.
    package let severity: Condition.Severity?
    /// The template of the annotation `summary`.
    package let summary: String

    /// Declares a rule.
    init(
        _ name: String, in group: Group = .general, _ expression: String,
        for duration: String? = nil, severity: Condition.Severity? = nil, summary: String
    ) {
        self.name = name
        self.group = group
        self.expression = expression
        self.duration = duration
        self.severity = severity
        self.summary = summary
    }
}
