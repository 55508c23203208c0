import BrokerCore
import Foundation
import Testing

@testable import MartletServer

/// Compares the mapping rules with the results of `SslPrincipalMapper` and `KerberosShortNamer`
/// from kafka-clients 4.3.0 on Java 17, for chosen and for seeded random rules.
@Suite struct PrincipalRulesReferenceTests {
    private struct Row: Decodable {
        let kind: String
        let rules: String
        /// Pairs of a name and its user, `nil` if rejected. Absent if the rules are invalid.
        let users: [[String?]]?
    }

    private func mapper(_ row: Row) throws(NodeError) -> (String) -> String? {
        if row.kind == "ssl" { return try PrincipalRules(row.rules, key: "key").name }
        let rules = row.rules.split(separator: ",").map(String.init)
        return try KerberosNames(rules, realm: "BIRDS").user
    }

    @Test func mapsNamesAsKafkaDoes() throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appendingPathComponent("Golden/principal-rules.jsonl")
        let lines = try Data(contentsOf: file).split(separator: UInt8(ascii: "\n"))
        #expect(lines.count > 500)
        for line in lines {
            let row = try JSONDecoder().decode(Row.self, from: line)
            guard let users = row.users else {
                #expect(throws: NodeError.self, "\(row.rules)") { _ = try mapper(row) }
                continue
            }
            do throws(NodeError) {
                let user = try mapper(row)
                for pair in users {
                    let found = pair[0].flatMap(user)
                    let isSame = found.map { Array($0.utf8) } == pair[1].map { Array($0.utf8) }
                    #expect(isSame, "\(row.rules): \(pair), but got \(found ?? "no user")")
                }
            } catch { Issue.record("\(row.rules): \(error)") }
        }
    }
}
