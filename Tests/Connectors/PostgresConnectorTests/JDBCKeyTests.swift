import ConnectCore
import Foundation
import MartletConnect
import Testing

@testable import PostgresConnector

/// Checks that every key of the original JDBC connectors and of the driver has a class.
@Suite struct JDBCKeyTests {
    private func unclassified(_ plugin: String, _ keys: [PluginKey]) throws -> [String] {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/\(plugin)-keys.txt")
        let names = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        #expect(names.count > 15)
        return names.map(String.init).filter { keys.key(for: $0) == nil }
    }

    @Test(arguments: ["confluent", "aiven"])
    func classifiesKeysOfSinkAndSource(vendor: String) throws {
        #expect(try unclassified("\(vendor)-jdbc-sink", JDBCSinkSettings.keys) == [])
        #expect(try unclassified("\(vendor)-jdbc-source", PollingSettings.keys) == [])
    }

    @Test func classifiesKeysOfDebeziumSink() throws {
        #expect(try unclassified("debezium-jdbc-sink", DebeziumSinkSettings.keys) == [])
    }

    @Test func classifiesDriverOptions() throws {
        #expect(try unclassified("pgjdbc", DriverOptions.keys(prefix: "")) == [])
    }

    @Test func declaresEachKeyOnce() {
        for keys in [JDBCSinkSettings.keys, PollingSettings.keys, DebeziumSinkSettings.keys] {
            #expect(Set(keys.map(\.definition.name)).count == keys.count)
        }
    }

    @Test(arguments: [
        ("hibernate.default_schema", true), ("hibernate.agroal.initialSQL", true),
        ("column.naming.strategy", true), ("hibernate.c3p0.timeout", false),
        ("connection.pool.max_size", false),
    ])
    func rejectsOnlyDebeziumKeysThatChangeResults(key: String, isRejected: Bool) {
        #expect(DebeziumSinkSettings.keys.rejections(in: [key: "x"]).isEmpty != isRejected)
    }
}
