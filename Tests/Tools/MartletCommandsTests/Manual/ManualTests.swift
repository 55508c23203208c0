import Foundation
import KafkaConfig
import NodeStatus
import TestSupport
import Testing

/// Tests that the manual's tables match the code. `REWRITE=1 swift test --filter ManualTests`
/// regenerates them, as does `make generate`.
///
/// A table is delimited by `<!-- table NAME -->` and `<!-- end -->`; the text around it is written
/// by hand.
@Suite struct ManualTests {
    @Test func documentsEveryConfigKey() throws {
        let tables = ConfigurationTables.all
        try check("reference/configuration.md", tables)
        let rows = tables.values.flatMap { $0.split(separator: "\n") }
        let listed = Set(rows.map { String($0.dropFirst(3).prefix { $0 != "`" }) })
        #expect(BrokerConfigs.all.map(\.name).filter { !listed.contains($0) } == [])
    }

    @Test func documentsEveryConnectKey() throws {
        try check("reference/connect-configuration.md", ConnectTables.all)
    }

    @Test func documentsEveryAPI() throws { try check("reference/api-support.md", APITables.all) }

    @Test func documentsEveryProtocolExtension() throws {
        let page = "reference/protocol-extensions.md"
        try check(page, ["status-keys": StatusKeyTable.text])
        let text = try String(contentsOf: Repository.file("docs/\(page)"), encoding: .utf8)
        let names = [
            "martlet.link.NAME.\(LinkCommand.key)", ConfigKey.martletScrubRequest.name,
            ConfigKey.martletRepairAcceptedLoss.name, RecordCommand.memberID, TableStatus.group,
        ]
        for name in names { #expect(text.contains("`\(name)`"), "\(name)") }
    }

    @Test func documentsEveryDoctorCheck() throws {
        try check("reference/cli.md", ["checks": CheckTable.text])
    }

    @Test func documentsEveryCondition() throws {
        try check("operations/conditions.md", ConditionTables.all)
    }

    private func check(_ page: String, _ tables: [String: String]) throws {
        let file = Repository.file("docs/\(page)")
        let text = try String(contentsOf: file, encoding: .utf8)
        let (made, names) = Self.fill(text, tables)
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            try made.write(to: file, atomically: true, encoding: .utf8)
        } else {
            let differs = zip(made.split(separator: "\n"), text.split(separator: "\n"))
                .first { $0 != $1 }
            // Compared separately, so that a failure does not print both pages.
            let isCurrent = made == text
            #expect(
                isCurrent,
                "docs/\(page) is out of date; run `make generate`: \(differs?.0 ?? "")")
        }
        #expect(
            names.sorted() == tables.keys.sorted(), "each table must appear exactly once in \(page)"
        )
    }

    /// Returns the page with its tables replaced, and the names of those tables.
    private static func fill(_ text: String, _ tables: [String: String]) -> (String, [String]) {
        var names: [String] = []
        let made = text.replacing(/<!-- table ([a-z-]+) -->\n[\s\S]*?<!-- end -->/) { match in
            let name = String(match.output.1)
            names.append(name)
            return "<!-- table \(name) -->\n\n\(tables[name] ?? "")\n<!-- end -->"
        }
        return (made, names)
    }
}
