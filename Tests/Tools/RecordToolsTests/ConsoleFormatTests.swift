import Foundation
import KafkaRecords
import Testing
import ToolSupport

@testable import RecordTools

@Suite struct HeaderSeparatorTests {
    /// `key=value` of each header in the line `headers`.
    private func headers(_ headers: String, _ properties: [String: String] = [:]) throws -> [String]
    {
        let parser = try LineParser(properties.merging(["parse.headers": "true"]) { $1 })
        return try parser.record(Array("\(headers)\tv".utf8), number: 1).headers.map {
            "\($0.key)=\($0.value.map { String(decoding: $0, as: UTF8.self) } ?? "null")"
        }
    }

    @Test(arguments: [
        ("h1:v1|h2:v2", "\\|"), ("h1:v1|h2:v2", "|"), ("h1:v1; h2:v2", ";\\s*"),
        ("h1:v1, h2:v2,,", ",\\s?"), ("h1:v1h2:v2", "(?=h2)"), ("h1:v1||h2:v2", "||"),
    ])
    func theSeparatorIsARegularExpression(line: String, separator: String) throws {
        #expect(try headers(line, ["headers.separator": separator]) == ["h1=v1", "h2=v2"])
    }

    @Test func handlesTrailingSeparators() throws {
        #expect(try headers("h1:v1,h2:v2,") == ["h1=v1", "h2=v2"])
        #expect(try headers(",") == [])
        #expect(throws: Failure.self) { try headers("h1:v1,,h2:v2") }
        #expect(throws: Failure.self) { try headers("") }
    }

    /// As in Kafka, only `headers.separator` is a regular expression.
    @Test func otherSeparatorsAreLiteral() throws {
        let line = "h1.*v1\\t"
        let parser = try LineParser([
            "parse.headers": "true", "headers.key.separator": ".*", "headers.delimiter": "\\t",
        ])
        let record = try parser.record(Array("\(line)v".utf8), number: 1)
        #expect(record.headers == [RecordHeader(key: "h1", value: Array("v1".utf8))])
        #expect(record.value == Array("v".utf8))
    }

    @Test func preservesBytesBetweenLiteralSeparators() throws {
        let parser = try LineParser(["parse.headers": "true"])
        let record = try parser.record([0x61, 0x3A, 0xFF, 0x2C, 0x62, 0x3A, 0x09], number: 1)
        #expect(record.headers.map(\.value) == [[0xFF], []])
    }

    @Test func rejectsInvalidSeparators() {
        for wrong in ["", "(", "[a"] {
            #expect(throws: Failure.self) { try LineParser(["headers.separator": wrong]) }
        }
    }
}

@Suite struct DeserializerTests {
    private func text(_ name: String, _ bytes: [UInt8]) throws -> String {
        let deserializer = try #require(Deserializer(className: name))
        return String(decoding: try deserializer.text(bytes), as: UTF8.self)
    }

    /// The numbers as Java prints them.
    @Test(arguments: [
        ("Long", [0, 0, 0, 0, 0, 0, 1, 2], "258"), ("Long", Array(repeating: 0xFF, count: 8), "-1"),
        ("Integer", [0x80, 0, 0, 0], "-2147483648"), ("Short", [0xFF, 0xFE], "-2"),
        ("Double", [0x3F, 0xF0, 0, 0, 0, 0, 0, 0], "1.0"),
        ("Double", [0x42, 0x02, 0xA0, 0x5F, 0x20, 0, 0, 0], "1.0E10"),
        ("Double", [0x7F, 0xF8, 0, 0, 0, 0, 0, 0], "NaN"),
        ("Float", [0x3D, 0xCC, 0xCC, 0xCD], "0.1"),
        ("Float", [0x4B, 0x80, 0, 0], "1.6777216E7"), ("Float", [0xFF, 0x80, 0, 0], "-Infinity"),
        ("Boolean", [1], "true"), ("Boolean", [0], "false"), ("String", Array("é".utf8), "é"),
        ("ByteArray", [0x61, 0x62], "ab"), ("ByteBuffer", [0x61], "a"),
        ("Bytes", [0x61, 0x5C, 0x0A, 0xFF], "a\\x5C\\x0A\\xFF"),
        (
            "UUID", Array("0F0E0D0C-0b0a-4908-8706-050403020100".utf8),
            "0f0e0d0c-0b0a-4908-8706-050403020100"
        ),
    ])
    func formatsValues(name: String, bytes: [UInt8], expected: String) throws {
        let package = "org.apache.kafka.common.serialization."
        for form in [name, "\(name)Deserializer", "\(package)\(name)Deserializer"] {
            #expect(try text(form, bytes) == expected)
        }
    }

    @Test(arguments: [
        ("Long", 7), ("Integer", 8), ("Short", 0), ("Double", 4), ("Float", 8), ("Boolean", 2),
        ("UUID", 16), ("Void", 0), ("Void", 1),
    ])
    func rejectsValuesOfWrongType(name: String, size: Int) {
        #expect(throws: Failure.self) { try text(name, Array(repeating: 2, count: size)) }
    }

    @Test func rejectsCustomClasses() {
        #expect(Deserializer(className: "com.example.MyStringDeserializer") == .string)
        for name in [
            "com.example.LongDeserializer", "ListDeserializer", "Avro", "", "Deserializer",
        ] {
            #expect(Deserializer(className: name) == nil)
        }
    }
}
