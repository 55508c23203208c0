import KafkaSecurity
import Testing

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
