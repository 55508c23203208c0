import Foundation
import KafkaRecords
import Testing
import ToolSupport
import ToolTestSupport

@testable import MartletCommands

/// Commands of Kafka's documentation and of scripts written for it, against a node.
@Suite struct KafkaCommandTests {
    @Test func printsCountsOfKafkaStreamsTutorial() throws {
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
            #expect(tools.run(arguments + more, console) == code)
            #expect(console.output == "1\n258\n")
            #expect(console.capturedErrors.contains("offset 2 of \(topic)-0"))
        }
    }

    @Test func acceptsLatin1FilesAndTrailingSeparators() throws {
        let node = try RealServerTests.Node()
        defer { do { try node.stop() } catch { Issue.record(error) } }
        let made = try node.run(
            "topics", "--create", "--topic", "n", "--replica-assignment", "1,1,")
        #expect(made == (0, "Created topic n.\n", ""))
        let settings = try node.directory.write(
            "client.properties", FileEncoding.latin1.bytes("# für alle\nclient.id=prüfer\n"))
        let config = try node.directory.write(
            "topic.properties", FileEncoding.latin1.bytes("# Schlüssel\nretention.ms=7000\n"))
        for change in [
            ["--add-config", "max.message.bytes=5000,"], ["--add-config-file", config],
        ] {
            let console = Console(captures: true)
            let code = tools.run(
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
