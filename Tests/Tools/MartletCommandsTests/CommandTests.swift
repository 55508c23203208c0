import Testing
import ToolSupport
import ToolTestSupport

@testable import MartletCommands

@Suite struct CommandTests {

    @Test func everyToolPrintsHelpAndVersion() {
        for tool in tools.all {
            let (code, out, errors) = tools.capture(tool.name, "--help")
            #expect(code == 0 && errors.isEmpty)
            #expect(out.contains("Usage: martlet \(tool.name)"))
            #expect(tools.capture(tool.name, "--version").out == Version.text + "\n")
            #expect(tools.capture("help").out.contains("  \(tool.name) "))
        }
    }

    @Test func reportsUnsupportedScripts() {
        let console = Console(captures: true)
        #expect(tools.run(["bin/connect-plugin-path.sh", "list"], console) == 1)
        #expect(console.capturedErrors.contains("/connector-plugins"))
        #expect(
            tools.capture("connect-plugin-path", "list").errors.contains("provide connect-plugin"))
        for name in MissingTools.linkNames { #expect(tools.named(name) == nil, "\(name)") }
    }

    /// The names are those of the scripts in `bin/` of Apache Kafka 4.4.
    @Test func everyScriptOfKafkaRunsOrNamesItsAlternative() {
        let scripts = """
            connect-distributed connect-internal-topics connect-mirror-maker connect-plugin-path
            connect-standalone kafka-acls kafka-broker-api-versions kafka-client-metrics
            kafka-cluster kafka-configs kafka-console-consumer kafka-console-producer
            kafka-console-share-consumer kafka-consumer-groups kafka-consumer-perf-test
            kafka-delegation-tokens kafka-delete-records kafka-dump-log kafka-e2e-latency
            kafka-features kafka-get-offsets kafka-groups kafka-jmx kafka-leader-election
            kafka-log-dirs kafka-metadata-quorum kafka-metadata-shell kafka-producer-perf-test
            kafka-reassign-partitions kafka-replica-verification kafka-run-class kafka-server-start
            kafka-server-stop kafka-share-consumer-perf-test kafka-share-groups kafka-storage
            kafka-streams-application-reset kafka-streams-groups kafka-topics kafka-transactions
            kafka-verifiable-consumer kafka-verifiable-producer kafka-verifiable-share-consumer
            trogdor
            """
        let links = tools.capture("tool-names").out.split(separator: "\n")
        for name in scripts.split(whereSeparator: \.isWhitespace).map({ "\($0).sh" }) {
            #expect(links.contains(Substring(name)), "\(name)")
            #expect(
                tools.named(name) != nil || MissingTools.failure(for: name)?.remedy != nil,
                "\(name)")
        }
    }

    @Test func linkNameSelectsTool() {
        let console = Console(captures: true)
        #expect(tools.run(["/opt/bin/kafka-topics.sh", "--help"], console) == 0)
        #expect(console.output.contains("martlet topics"))
        let names = tools.capture("tool-names").out.split(separator: "\n")
        #expect(names.contains("kafka-topics") && names.contains("kafka-storage.sh"))
        #expect(names.contains("kafka-server-start.sh"))
        #expect(Set(names).count == names.count)
    }

    @Test func usageErrorsExitWithOne() {
        let unknown = tools.capture("topcs")
        #expect(unknown.code == 1 && unknown.out.isEmpty && unknown.errors.contains("topcs"))
        let none = tools.capture("topics", "--list")
        #expect(none.code == 1 && none.errors.contains("--bootstrap-server"))
        let two = tools.capture("topics", "--list", "--describe", "--bootstrap-server", "x:1")
        #expect(two.code == 1 && two.errors.contains("exactly one"))
        let verb = tools.capture("features", "describ")
        #expect(verb.code == 1 && verb.errors.contains("'describ' is not a command of features"))
        let both = tools.capture(
            "topics", "--create", "--topic", "t", "--partitions", "1", "--replica-assignment",
            "1", "--bootstrap-server", "x:1")
        #expect(both.code == 1 && both.errors.contains("can't be used with"))
    }

    @Test func rejectsConflictingGroupOptions() {
        let part = tools.capture(
            "console-consumer", "--topic", "t", "--group", "g", "--bootstrap-server", "x:1",
            "--partition", "0")
        #expect(part.code == 1 && part.errors.contains("cannot be specified together"))
        let two = tools.capture(
            "console-consumer", "--topic", "t", "--group", "g", "--bootstrap-server", "x:1",
            "--command-property", "group.id=h")
        #expect(two.code == 1 && two.errors.contains("'g', 'h'"))
    }

    @Test func printsFeatureMappingAndDependencies() {
        let mapping = tools.capture("features", "version-mapping", "--release-version", "4.0")
        let expected = """
            metadata.version=25 (4.0)
            kraft.version=1
            transaction.version=2
            group.version=1
            eligible.leader.replicas.version=0
            share.version=0
            streams.version=0

            """
        #expect(mapping.out == expected)
        let needs = tools.capture(
            "features", "feature-dependencies", "--feature", "eligible.leader.replicas.version=1")
        #expect(
            needs.out
                == "eligible.leader.replicas.version=1 requires:\n"
                + "    metadata.version=23 (4.0-IV1)\n"
        )
        let none = tools.capture("features", "feature-dependencies", "--feature", "group.version=1")
        #expect(none.out == "group.version=1 has no dependencies.\n")
        #expect(tools.capture("features", "version-mapping", "--release-version", "9.9").code == 1)
    }
}
