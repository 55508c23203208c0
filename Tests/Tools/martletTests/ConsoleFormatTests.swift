import Foundation
import KafkaRecords
import Testing

@testable import martlet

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

    @Test func separatorsAtTheEnd() throws {
        #expect(try headers("h1:v1,h2:v2,") == ["h1=v1", "h2=v2"])
        #expect(try headers(",") == [])
        #expect(throws: Failure.self) { try headers("h1:v1,,h2:v2") }
        #expect(throws: Failure.self) { try headers("") }
    }

    /// As in Kafka, only `headers.separator` is a regular expression.
    @Test func theOthersAreText() throws {
        let line = "h1.*v1\\t"
        let parser = try LineParser([
            "parse.headers": "true", "headers.key.separator": ".*", "headers.delimiter": "\\t",
        ])
        let record = try parser.record(Array("\(line)v".utf8), number: 1)
        #expect(record.headers == [RecordHeader(key: "h1", value: Array("v1".utf8))])
        #expect(record.value == Array("v".utf8))
    }

    @Test func bytesBetweenPlainSeparatorsStayAsTheyAre() throws {
        let parser = try LineParser(["parse.headers": "true"])
        let record = try parser.record([0x61, 0x3A, 0xFF, 0x2C, 0x62, 0x3A, 0x09], number: 1)
        #expect(record.headers.map(\.value) == [[0xFF], []])
    }

    @Test func whatIsNoSeparator() {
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
    func valuesAsText(name: String, bytes: [UInt8], expected: String) throws {
        let package = "org.apache.kafka.common.serialization."
        for form in [name, "\(name)Deserializer", "\(package)\(name)Deserializer"] {
            #expect(try text(form, bytes) == expected)
        }
    }

    @Test(arguments: [
        ("Long", 7), ("Integer", 8), ("Short", 0), ("Double", 4), ("Float", 8), ("Boolean", 2),
        ("UUID", 16), ("Void", 0), ("Void", 1),
    ])
    func valuesOfAnotherType(name: String, size: Int) {
        #expect(throws: Failure.self) { try text(name, Array(repeating: 2, count: size)) }
    }

    @Test func classesOfOthers() {
        #expect(Deserializer(className: "com.example.MyStringDeserializer") == .string)
        for name in [
            "com.example.LongDeserializer", "ListDeserializer", "Avro", "", "Deserializer",
        ] {
            #expect(Deserializer(className: name) == nil)
        }
    }
}

@Suite struct DateFormatTests {
    /// 2024-07-03 07:16:40.007 in Newfoundland, in summer.
    private func text(_ pattern: String, hour: Int32 = 7) throws -> String {
        var time = tm()
        (time.tm_year, time.tm_mon, time.tm_mday) = (124, 6, 3)
        (time.tm_hour, time.tm_min, time.tm_sec) = (hour, 16, 40)
        (time.tm_wday, time.tm_yday, time.tm_gmtoff) = (3, 184, -9000)
        return try DateFormat(pattern).text(time, milliseconds: 7)
    }

    /// The expected strings are the output of Java 17.
    @Test(arguments: [
        ("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "2024-07-03T07:16:40.007-02:30"),
        ("EEE, d MMM yyyy h:mm a Z", "Wed, 3 Jul 2024 7:16 AM -0230"),
        (
            "''yy'o''clock' EEEE MMMM D F u k K X XX",
            "'24o'clock Wednesday July 185 1 3 7 7 -02 -0230"
        ),
        ("G y M MM S SS", "AD 2024 7 07 7 07"),
        ("yyyy-MM-dd HH:mm:ss:SSS", "2024-07-03 07:16:40:007"),
        ("", ""), ("HH 'Uhr'", "07 Uhr"),
    ])
    func asJavaWritesIt(pattern: String, expected: String) throws {
        #expect(try text(pattern) == expected)
    }

    @Test func midnightAndNoon() throws {
        #expect(try text("H k K h a", hour: 0) == "0 24 0 12 AM")
        #expect(try text("H k K h a", hour: 12) == "12 12 0 12 PM")
    }

    @Test(arguments: [
        ("q", "'q'"), ("YYYY", "'YYYY'"), ("ww", "'ww'"), ("XXXX", "'XXXX'"), ("'a", "quote"),
    ])
    func whatIsNotSupportedIsNamed(pattern: String, name: String) {
        let failure = #expect(throws: Failure.self) { try DateFormat(pattern) }
        #expect(failure?.message.contains(name) == true)
    }
}

/// Commands of Kafka's documentation and of scripts written for it, against a node.
@Suite struct KafkaCommandTests {
    @Test func countsOfTheStreamsTutorial() throws {
        let node = try RealServerTests.Node()
        defer { do { try node.stop() } catch { Issue.record(error) } }
        let topic = "streams-wordcount-output"
        let package = "org.apache.kafka.common.serialization"
        let counts = Array("all\t".utf8) + [0, 0, 0, 0, 0, 0, 0, 1, 0x0A]
        let input = counts + Array("lead\t".utf8) + [0, 0, 0, 0, 0, 0, 1, 2]
        _ = try node.run(
            "console-producer", "--topic", topic, "--reader-property", "parse.key=true",
            input: input)
        let read = try node.run(
            "console-consumer", "--topic", topic, "--from-beginning", "--formatter-property",
            "print.key=true", "--formatter-property",
            "key.deserializer=\(package).StringDeserializer", "--formatter-property",
            "value.deserializer=\(package).LongDeserializer", "--max-messages", "2")
        #expect(read == (0, "all\t1\nlead\t258\n", "Processed a total of 2 messages\n"))
        // A record that is not a valid Long stops the tool, or is skipped with
        // `--skip-message-on-error`.
        _ = try node.run("console-producer", "--topic", topic, input: Array("text\n".utf8))
        let arguments = [
            "martlet", "console-consumer", "--topic", topic, "--from-beginning",
            "--value-deserializer", "Long", "--max-messages", "3", "--bootstrap-server",
            node.address,
        ]
        for (more, code) in [([], Int32(1)), (["--skip-message-on-error"], 0)] {
            let console = Console(captures: true)
            #expect(Martlet.run(arguments + more, console) == code)
            #expect(console.output == "1\n258\n")
            #expect(console.capturedErrors.contains("offset 2 of \(topic)-0"))
        }
    }

    @Test func filesAndListsAsTheyComeFromElsewhere() throws {
        let node = try RealServerTests.Node()
        defer { do { try node.stop() } catch { Issue.record(error) } }
        let made = try node.run(
            "topics", "--create", "--topic", "n", "--replica-assignment", "1,1,")
        #expect(made == (0, "Created topic n.\n", ""))
        let settings = try node.directory.write(
            "client.properties", SavedForm.latin1.bytes("# für alle\nclient.id=prüfer\n"))
        let config = try node.directory.write(
            "topic.properties", SavedForm.latin1.bytes("# Schlüssel\nretention.ms=7000\n"))
        for change in [
            ["--add-config", "max.message.bytes=5000,"], ["--add-config-file", config],
        ] {
            let console = Console(captures: true)
            let code = Martlet.run(
                [
                    "martlet", "configs", "--bootstrap-server", node.address, "--command-config",
                    settings, "--entity-type", "topics", "--entity-name", "n", "--alter",
                ] + change, console)
            #expect(code == 0 && console.capturedErrors.isEmpty)
        }
        let shown = try node.run("topics", "--describe", "--topic", "n").out
        #expect(shown.contains("PartitionCount: 2"))
        #expect(shown.contains("retention.ms=7000") && shown.contains("max.message.bytes=5000"))
    }
}
