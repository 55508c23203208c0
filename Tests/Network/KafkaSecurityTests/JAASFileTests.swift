import Foundation
import KafkaText
import Testing

@testable import KafkaSASL

/// The expected results are those of the JDK's own parser.
@Suite struct JAASFileTests {
    private func modules(_ text: String) throws -> [String] {
        let properties = JavaSystemProperties(environment: ["KAFKA_OPTS": "-Ddir=/etc"])
        return try JAASFile(text, properties: properties).modules(for: "A").map { module in
            let options = module.options.sortedByKey().map { " \($0.key)=\($0.value)" }
            return "\(module.className) \(module.flag)" + options.joined()
        }
    }

    @Test(arguments: [
        (#"A { m required a="1" a="2" /* b="3" */; }; // x"#, ["m required a=2"]),
        (
            #"A { m OPTIONAL a=b.c-1 "k k"="\t\101\q\\"; n sufficient; };"#,
            ["m optional a=b.c-1 k k=\tAq\\", "n sufficient"]
        ),
        (#"A { m required a="${dir}${/}x${{y}}"; };"#, ["m required a=/etc/x${{y}}"]),
        ("A { m required a=b / c\n; };", ["m required a=b"]),
        (#""A" { "m" required; };"#, ["m required"]),
        ("B { m required; };", []),
    ])
    func parsesValidFiles(text: String, expected: [String]) throws {
        #expect(try modules(text) == expected)
    }

    @Test(arguments: [
        "A { m required a=1; };", "A { m required a='b'; };", "A { m required a=/x; };",
        #"A { m required a="${no}"; };"#, "A { m required; }", "A { m required };",
        "A { m needed; };", "A { m required; }; A { m required; };", "A { m required a; };",
        "# c\nA { m required; };", "A { /*",
    ])
    func rejectsMalformedFile(text: String) {
        #expect(throws: (any Error).self) { try modules(text) }
    }

    /// The cases and results of `Golden/JaasGolden.java`, from Java 17 and Kafka 4.4.
    @Test func agreesWithJavaAndKafka() throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appendingPathComponent("Golden/jaas.jsonl")
        let lines = Array(try Data(contentsOf: file)).split(separator: UInt8(ascii: "\n"))
        let properties = JavaSystemProperties(environment: ["KAFKA_OPTS": "-Ddir=/etc -Dempty="])
        #expect(lines.count == 2000)
        for line in lines {
            let row = try #require(try JSONValue(parsing: Array(line)).array)
            let text = try #require(row[1].string)
            let modules: [JAASFile.Module]? =
                row[0] == "file"
                ? try? JAASFile(text, properties: properties).modules(ofFirst: ["A"])
                : try? [JAASFile.Module(text, .property)]
            let described = modules?.map { module -> JSONValue in
                let options = JSONObject(module.options.map { ($0.key, .string($0.value)) })
                return [.string(module.className), .string("\(module.flag)"), .object(options)]
            }
            #expect(described == row[2].array, "\(text.debugDescription)")
        }
    }

    @Test(arguments: [
        (#"m required a="1" /* b="2" */;"#, "a=1"), ("m required a=\"1\" // b=2\n;", "a=1"),
        (#"m required a="1" a="2";"#, "a=2"), (#"m required a="\t\101";"#, "a=\tA"),
        // Kafka rejects the following, but Martlet 0.1.0 accepted them.
        ("m required a=123 b=p@ss! c=/etc/k;", "a=123 b=p@ss! c=/etc/k"),
        ("m required a=1 /*x=y b=2*/;", "a=1"), ("m required a=\"x\ny\";", "a=x\ny"),
    ])
    func parsesProperty(text: String, expected: String) throws {
        let options = try JAASFile.Module(property: text).options.sortedByKey()
        #expect(options.map { "\($0.key)=\($0.value)" }.joined(separator: " ") == expected)
    }

    @Test func fallsBackToTheEntryNamedOther() throws {
        #expect(try modules("other { m requisite; };") == ["m requisite"])
    }

    @Test(arguments: ["/a=b", "=/a=b", "file:/a=b", "file:///a=b"])
    func findsTheFileInKafkaOpts(value: String) {
        let key = "-Djava.security.auth.login.config"
        let options = "-Xmx1g \(key)=/earlier\n \(key)=\(value) -Dflag"
        #expect(JavaSystemProperties(environment: ["KAFKA_OPTS": options]).jaasFilePath == "/a=b")
        #expect(JavaSystemProperties(environment: [:]).jaasFilePath == nil)
    }
}
