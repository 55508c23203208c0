import Foundation
import Logging
import MartletClient
import MartletHTTPServer
import MartletStreams
import MartletTesting
import RegistryService
import Testing

/// Formats whose schemas are in a registry, here Martlet's own.
@Suite struct RegisteredFormatTests {
    private struct Order: Codable, Equatable {
        struct Line: Codable, Equatable {
            var product: String
            var count: Int
        }
        enum State: String, Codable { case open, paid }

        var id: Int64
        var customer: String?
        var total: Decimal
        var placed: Date
        var day: Date
        var state: State
        var lines: [Line]
        var labels: [String: Bool]
        var weight: Double?
        var signature: [UInt8]
    }

    private static let schema = """
        {"type": "record", "name": "Order", "namespace": "shop", "fields": [
            {"name": "id", "type": "long"},
            {"name": "customer", "type": ["string", "null"], "default": "somebody"},
            {"name": "total", "type":
                {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
            {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}},
            {"name": "day", "type": {"type": "int", "logicalType": "date"}},
            {"name": "state", "type":
                {"type": "enum", "name": "State", "symbols": ["open", "paid"]}},
            {"name": "lines", "type": {"type": "array", "items":
                {"type": "record", "name": "Line", "fields": [
                    {"name": "product", "type": "string"}, {"name": "count", "type": "int"}]}}},
            {"name": "labels", "type": {"type": "map", "values": "boolean"}},
            {"name": "weight", "type": ["null", "float", "double"]},
            {"name": "signature", "type": {"type": "fixed", "name": "Signature", "size": 2}}]}
        """

    @Test(.martlet) func sortsMapsAndSets() async throws {
        struct Labels: Codable {
            var map: [String: Int]
            var set: Set<Int>
        }
        let schema = """
            {"type": "record", "name": "Labels", "fields": [
                {"name": "map", "type": {"type": "map", "values": "int"}},
                {"name": "set", "type": ["null", {"type": "array", "items": "int"}]}]}
            """
        try await withRegistry { registry, _ in
            let format = try await Format<Labels>.registered(
                subject: "labels", schema: schema, in: registry)
            let labels = Labels(map: ["d": 4, "c": 3, "b": 2, "a": 1], set: [5, 4, 3, 2, 1])
            let map: [UInt8] = [8, 2, 97, 2, 2, 98, 4, 2, 99, 6, 2, 100, 8, 0]
            #expect(try Array(format.bytes(labels)[5...]) == map + [2, 10, 2, 4, 6, 8, 10, 0])
        }
    }

    @Test(.martlet) func allValueTypesRoundTrip() async throws {
        try await withRegistry { registry, _ in
            let format = try await Format<Order>.registered(
                subject: "orders-value", schema: Self.schema, in: registry)
            var order = Order(
                id: 1 << 40, customer: "Ann", total: Decimal(string: "-1234.50") ?? 0,
                placed: Date(timeIntervalSince1970: 1_700_000_000.123),
                day: Date(timeIntervalSince1970: 86_400 * 19_000), state: .paid,
                lines: [.init(product: "egg", count: 6), .init(product: "", count: -1)],
                labels: ["new": true], weight: 0.1, signature: [0, 255])
            #expect(try format.value(format.bytes(order)) == order)
            // The value is as fastavro writes it.
            let digits = try format.bytes(order).map { byte in
                (byte < 16 ? "0" : "") + String(byte, radix: 16)
            }
            let expected: String =
                "0000000001"
                + "8080808080400006416e6e06fe1dc6f6a1abfef962f0a8020204066567670c000100"
                + "02066e65770100049a9999999999b93f00ff"
            #expect(digits.joined() == expected)
            order.customer = nil
            order.weight = nil
            order.lines = []
            order.labels = [:]
            #expect(try format.value(format.bytes(order)) == order, "nil is no default value")
            order.signature = [1]
            #expect(throws: FormatError.self) { try format.bytes(order) }
            order.signature = [1, 2]
            order.total = Decimal(string: "0.001") ?? 0
            let error = #expect(throws: FormatError.self) { try format.bytes(order) }
            #expect(error?.description.hasPrefix("total: 0.001") == true, "\(error as Any)")
        }
    }

    private struct Old: Codable, Equatable {
        var name: String
        var age: Int
    }
    private struct New: Codable, Equatable {
        var fullName: String
        var age: Double
        var city: String
        var email: String?
    }
    private static let old = """
        {"type": "record", "name": "Person", "fields": [
            {"name": "name", "type": "string"}, {"name": "age", "type": "int"}]}
        """
    private static let new = """
        {"type": "record", "name": "Person", "fields": [
            {"name": "fullName", "type": "string", "aliases": ["name"]},
            {"name": "age", "type": "double"},
            {"name": "city", "type": "string", "default": "Bern"},
            {"name": "email", "type": ["null", "string"], "default": null}]}
        """

    /// The bytes are those of Confluent's serializers; values of an older schema are read by the
    /// names, aliases and defaults of the newer one.
    @Test(.martlet) func supportsSchemaEvolution() async throws {
        try await withRegistry { registry, _ in
            let error = await #expect(throws: SchemaRegistryError.self) {
                _ = try await Format<Old>.registered(subject: "people-value", in: registry)
            }
            #expect(error?.isRetriable == false)
            let old = try await Format<Old>.registered(
                subject: "people-value", schema: Self.old, in: registry)
            let bytes = try old.bytes(Old(name: "Ann", age: 41))
            #expect(bytes == [0, 0, 0, 0, 1, 6] + Array("Ann".utf8) + [82])
            let new = try await Format<New>.registered(
                subject: "people-value", schema: Self.new, in: registry)
            #expect(
                try new.value(bytes) == New(fullName: "Ann", age: 41, city: "Bern", email: nil))
            let latest = try await Format<New>.registered(subject: "people-value", in: registry)
            #expect(try latest.bytes(new.value(bytes))[4] == 2)
            // The format has not seen this schema, so it queries the registry while the record
            // waits.
            struct Age: Codable { var age: Double }
            let ages = try await Format<Age>.registered(
                subject: "ages-value",
                schema: #"{"type":"record","name":"A","fields":[{"name":"age","type":"double"}]}"#,
                in: registry)
            #expect(throws: FormatPending.self) { try ages.value(bytes) }
            #expect(try await ages.decode(bytes).age == 41)
            await #expect(throws: FormatError.self) { try await ages.decode([0, 0, 0, 9, 9, 0]) }
        }
    }

    /// A record with an unknown schema waits until the running application has fetched that schema.
    @Test(.martlet) func applicationFetchesUnknownSchemas() async throws {
        try await withRegistry { registry, martlet in
            let admin = try Admin(bootstrap: martlet.bootstrap)
            for topic in ["people", "names"] { try await admin.createTopic(topic, partitions: 1) }
            await admin.close()
            let format = try await Format<Old>.registered(
                subject: "people-value", schema: Self.old, in: registry)
            let people = Topic("people", key: .utf8, value: format)
            let application = try StreamsApplication(
                try Topology("names") { flow in
                    flow.stream(people).mapValues(as: .utf8) { $0.name }
                        .to(Topic("names", key: .utf8, value: .utf8))
                }, bootstrap: martlet.bootstrap)
            let work = Task { try await application.run() }
            let wider = #"{"name": "city", "type": "string"}, {"name": "name","#
            let schema = Self.old.replacingOccurrences(of: #"{"name": "name","#, with: wider)
            struct Wide: Codable {
                var city: String
                var name: String
                var age: Int
            }
            let wide = try await Format<Wide>.registered(
                subject: "other-value", schema: schema, in: registry)
            let producer = try Producer(bootstrap: martlet.bootstrap)
            let bob = try wide.bytes(Wide(city: "Bern", name: "Bob", age: 5))
            for value in [try format.bytes(Old(name: "Ann", age: 1)), bob] {
                try await producer.enqueue(ProducerRecord(topic: "people", value: value))
            }
            try await producer.close()
            let consumer = try Consumer(bootstrap: martlet.bootstrap) {
                $0.offsetReset = .earliest
            }
            try await consumer.assign(topic: "names")
            var names: [String] = []
            let end = ContinuousClock.now + .seconds(30)
            while names.count < 2, ContinuousClock.now < end {
                guard let batch = try await consumer.poll(timeout: .seconds(1)) else { continue }
                for record in batch.records {
                    names.append(String(decoding: record.value ?? [], as: UTF8.self))
                }
            }
            #expect(names == ["Ann", "Bob"])
            await consumer.close()
            application.stop()
            try await work.value
        }
    }
}

/// Runs `body` with a registry of its own.
func withRegistry(_ body: (SchemaRegistry, Martlet) async throws -> Void) async throws {
    let martlet = try #require(Martlet.current)
    let log = Logger(label: "registry") { _ in SwiftLogNoOpLogHandler() }
    let network = NetworkSettings(bootstrap: try BrokerAddress.list(martlet.bootstrap))
    let responder = RegistryResponder(RegistrySettings(network: network), logger: log)
    let listener = try HTTPListener(host: "127.0.0.1", port: 0, responder, logger: log) {
        _, _ in
    }
    try await body(SchemaRegistry("http://127.0.0.1:\(listener.port)"), martlet)
    try listener.close()
    await responder.close()
}
