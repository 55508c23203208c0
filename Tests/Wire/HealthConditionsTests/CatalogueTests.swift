import Foundation
import HealthConditions
import TestSupport
import Testing

/// Tests that each condition has the surfaces of its kind, and that they exist.
/// `DoctorChecksTests` does the same for findings, and `ManualTests` for the manual's tables.
@Suite struct CatalogueTests {
    /// The code that can export a metric or log an event, by file.
    private static let sources: [String] = {
        let directories = ["Broker", "Cluster", "Connect", "Tables", "Tools/NodeCommands"]
        return directories.flatMap { name -> [String] in
            let directory = Repository.file("Sources/\(name)").path
            let paths = FileManager.default.subpaths(atPath: directory) ?? []
            return paths.filter { $0.hasSuffix(".swift") }.compactMap {
                try? String(contentsOfFile: "\(directory)/\($0)", encoding: .utf8)
            }
        }
    }()

    /// Returns the strings without spaces between two quotes.
    private static func literals(in source: String) -> Set<String> {
        Set(
            source.utf8.split(separator: UInt8(ascii: "\"")).filter { !$0.contains(32) }.compactMap(
                String.init))
    }

    private static func literals(inFilesWith markers: [String]) -> [Set<String>] {
        sources.filter { source in markers.contains { (source as NSString).contains($0) } }
            .map(literals(in:))
    }

    private static let eventFiles = literals(inFilesWith: ["EventMessage", #""event":"#])
    private static let metricFiles = literals(inFilesWith: [
        "MetricFamily", "MetricName", "[Sample]", "PerSec",
    ])

    /// Returns whether one file has the metric's name: whole, as a prefix and a rest, in a
    /// template, or as the name of an MBean.
    private static func isExported(_ metric: String) -> Bool {
        // Prometheus itself records `up`.
        metric == "up"
            || metricFiles.contains { literals in
                literals.contains { literal in
                    guard literal.utf8.contains(UInt8(ascii: "_")),
                        literal.utf8.first == metric.utf8.first
                    else { return false }
                    let parts = literal.split(
                        separator: /\\\(\w+\)/, omittingEmptySubsequences: false)
                    guard metric.hasPrefix(parts[0]),
                        parts.count == 1 || metric.hasSuffix(parts[1])
                    else { return false }
                    let rest = metric.dropFirst(parts[0].count)
                        .dropLast(parts.count == 1 ? 0 : parts[1].count)
                    return rest.isEmpty || literals.contains(String(rest))
                }
            } || mBeanNames.contains { metric.hasPrefix("kafka_") && metric.hasSuffix($0) }
    }

    /// The ends of the metrics' names that derive from Kafka's names.
    private static let mBeanNames = Set(
        metricFiles.flatMap(\.self).filter { $0.count > 12 && !$0.contains("\\") }.map {
            "_"
                + $0.replacing("PerSec", with: "_total").replacing("Percent", with: "_percent")
                .replacing("-", with: "_").lowercased()
        })

    @Test func namesAreUnique() {
        let ids = Condition.all.map(\.id)
        #expect(Set(ids).count == ids.count)
        let byName = Dictionary(grouping: Condition.all.flatMap(\.alerts), by: \.name)
        #expect(byName.filter { _, same in same.contains { $0 != same[0] } }.keys.sorted() == [])
    }

    @Test func everyConditionButAdviceHasAnAlert() {
        let lacking = Condition.all.filter { $0.metric != nil && $0.alerts.isEmpty }
        #expect(lacking.map(\.id) == [])
    }

    @Test func everyEventIsLogged() {
        for condition in Condition.all {
            if case .fault(let events, _, _) = condition.kind {
                #expect(events != [], "\(condition.id)")
            }
        }
        let events = Condition.all.flatMap(\.events) + ["no-such-event"]
        let missing = events.filter { event in !Self.eventFiles.contains { $0.contains(event) } }
        #expect(missing == ["no-such-event"])
    }

    @Test func everyMetricIsExported() {
        let inRules = AlertRules.all.flatMap { rule in
            rule.alert.expression.matches(of: /\b(?:kafka|martlet|process)_\w+/).map { "\($0.0)" }
        }
        let wrong = ["kafka_server_replicamanager_lostpartitions", "martlet_link_stopped"]
        let metrics = Set(Condition.all.compactMap(\.metric) + inRules + wrong)
        #expect(metrics.filter { !Self.isExported($0) }.sorted() == wrong)
    }

    @Test(arguments: Condition.all.map(\.id)) func theManualHasTheSection(id: String) throws {
        let parts = Condition.named(id).manual.split(separator: "#")
        let page = try String(contentsOf: Repository.file("docs/\(parts[0])"), encoding: .utf8)
        let anchors = page.split(separator: "\n").filter { $0.hasPrefix("#") }.map { heading in
            heading.drop { $0 == "#" || $0 == " " }.lowercased().replacing(" ", with: "-")
                .filter { $0.isLetter || $0.isNumber || $0 == "-" }
        }
        #expect(parts.count == 1 || anchors.contains(String(parts[1])))
    }

    /// `REWRITE=1` writes the file.
    @Test func theAlertRulesAreCurrent() throws {
        let file = Repository.file("docs/monitoring/alerts.yml")
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            try AlertRules.text.write(to: file, atomically: true, encoding: .utf8)
        }
        let chart = Repository.file("packaging/helm/martlet/files/alerts.yml")
        for copy in [file, chart] {
            let isCurrent = try String(contentsOf: copy, encoding: .utf8) == AlertRules.text
            #expect(isCurrent, "\(copy.path) is out of date; run `make generate`")
        }
    }
}
