import Foundation
import KafkaText
import MartletStreams
import MartletTesting
import TestSupport
import Testing

/// Protobuf and JSON Schema formats, compared with the bytes of Confluent's serializers.
@Suite(.martlet) struct RegisteredLanguageTests {
    private struct Order: Codable, Equatable {
        struct Line: Codable, Equatable { var count: Int }
        enum State: String, Codable {
            case open = "OPEN"
            case paid = "PAID"
        }

        var cents: Int64 = 0
        var customerName = ""
        var lines: [Line] = []
        var placed: Date?
        var signature = Data()
        var state = State.open
        var weights: [Double] = []
    }

    private struct Payment: Codable, Equatable {
        var cents: Int64
        var placed: Date
    }

    private let placed = Date(timeIntervalSince1970: 1_700_000_000.123)
    private let shop = """
        syntax = "proto3";
        package shop;
        import "google/protobuf/timestamp.proto";
        message Refund { int64 cents = 1; }
        message Order {
          message Line { sint32 count = 1; }
          enum State { OPEN = 0; PAID = 1; }
          int64 cents = 1;
          string customer_name = 2;
          repeated Line lines = 3;
          google.protobuf.Timestamp placed = 4;
          bytes signature = 5;
          State state = 6;
          repeated double weights = 7;
        }
        """

    /// Returns what Confluent's serializer wrote. Its Protobuf schema has the ID 1.
    private func confluent(_ name: String) throws -> [UInt8] {
        let text = try Repository.text(
            "Tests/Streams/MartletStreamsTests/Golden/registry-formats.txt")
        let line = try #require(text.split(separator: "\n").first { $0.hasPrefix("\(name) ") })
        return try #require(Hex.decode(line.dropFirst(name.count + 1).utf8))
    }

    @Test func framesSerializedMessages() async throws {
        try await withRegistry { registry, _ in
            for (name, message) in [("refund", nil), ("line", "shop.Order.Line")] {
                let format = try await Format<[UInt8]>.registeredProtobuf(
                    subject: "orders-value", schema: shop, message: message, in: registry,
                    write: { $0 }, read: { $0 })
                #expect(try format.bytes([8, 5]) == confluent(name))
                #expect(try format.value(confluent(name)) == [8, 5])
                let error = #expect(throws: FormatError.self) {
                    try format.value(confluent("order"))
                }
                #expect(error?.description.contains("got shop.Order of schema 1") == true)
                #expect(throws: FormatError.self) { try format.value([8, 5]) }
            }
            await #expect(throws: FormatError.self) {
                try await Format<Order>.registeredProtobuf(
                    subject: "orders-value", message: "Order", in: registry)
            }
        }
    }

    @Test func convertsCodableTypesToProtobuf() async throws {
        try await withRegistry { registry, _ in
            let format = try await Format<Order>.registeredProtobuf(
                subject: "orders-value", schema: shop, message: "shop.Order", in: registry)
            var order = Order(
                cents: 1 << 60 + 1, customerName: "Zoë",
                lines: [.init(count: 2), .init(count: -1)],
                placed: placed, signature: Data([0, 255]), state: .paid, weights: [0.5, .infinity])
            #expect(try format.bytes(order) == confluent("order"))
            let read = try format.value(confluent("order"))
            #expect(abs(try #require(read.placed).timeIntervalSince(placed)) < 1e-6)
            order.placed = read.placed
            #expect(read == order)
            #expect(try format.value(confluent("empty-order")) == Order())
        }
    }

    @Test func readsMessagesOfALaterSchemaAfterItsLookup() async throws {
        try await withRegistry { registry, _ in
            func format(_ schema: String) async throws -> Format<Order> {
                try await .registeredProtobuf(
                    subject: "orders-value", schema: schema, message: "shop.Order", in: registry)
            }
            let old = try await format(shop)
            let new = try await format(shop.replacing("= 7;", with: "= 7; string note = 8;"))
            let bytes = try new.bytes(Order(cents: 7))
            #expect(throws: FormatPending.self) { try old.value(bytes) }
            try await eventually { (try? old.value(bytes)) == Order(cents: 7) }
        }
    }

    @Test func validatesAndFramesJSON() async throws {
        let schema = """
            {"type": "object", "properties":
                {"cents": {"type": "integer", "minimum": 0}, "placed": {"type": "string"}}}
            """
        try await withRegistry { registry, _ in
            let format = try await Format<Payment>.registeredJSON(
                subject: "payments-value", schema: schema, in: registry)
            let bytes = try format.bytes(Payment(cents: 1 << 60 + 1, placed: placed))
            #expect(try bytes == [0, 0, 0, 0, 1] + confluent("json")[5...])
            let read = try format.value(confluent("json"))
            #expect(read.cents == 1 << 60 + 1 && abs(read.placed.timeIntervalSince(placed)) < 1e-6)
            let error = #expect(throws: FormatError.self) {
                try format.bytes(Payment(cents: -1, placed: placed))
            }
            #expect(error?.description.contains("#/cents") == true)
        }
    }
}
