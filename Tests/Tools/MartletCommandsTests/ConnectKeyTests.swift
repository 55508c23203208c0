import ConnectCore
import ConnectWorkerCore
import MartletConnect
import TestSupport
import Testing

@testable import MartletCommands

/// Tests that every key of the original worker and plugins has a class.
///
/// Each line of connect-keys.txt has a class name and its keys. They come from the `ConfigDef` of
/// Connect 4.3 and Debezium 3.6, from the source of Kafka 4.4, Confluent's converters and the
/// webhook connector, and from published key lists of Confluent's HTTP, JMS and MQTT connectors.
@Suite struct ConnectKeyTests {
    @Test func everyKeyOfAnOriginalHasAClass() throws {
        let lines = try Repository.text("Tests/Tools/MartletCommandsTests/Golden/connect-keys.txt")
            .split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
        #expect(lines.count > 50)
        for line in lines {
            let declared = try #require(keys(of: line[0]), "\(line[0])")
            #expect(line.dropFirst().filter { declared.key(for: $0) == nil } == [], "\(line[0])")
        }
    }

    private func keys(of name: String) -> [PluginKey]? {
        let connectors = StandaloneWorker.connectors + BuiltInConnectors.all
        switch name {
        case "standalone": return WorkerSettings.Mode.standalone.keys
        case "distributed": return WorkerSettings.Mode.distributed.keys
        case "source": return ConfigCheck.declaredKeys(.source)
        case "sink": return ConfigCheck.declaredKeys(.sink)
        case "mirror-maker":
            return keys(of: "org.apache.kafka.connect.mirror.MirrorSourceConnector")
                .map { $0 + MirrorFlows.keys }
        default: break
        }
        if let connector = connectors.first(where: { $0.className == name }) {
            return connector.keys + ConfigCheck.declaredKeys(connector.kind)
        }
        let catalog = RecordPlugins.builtIn
        if let keys = catalog.converters[name]?.keys ?? catalog.headerConverters[name]?.keys {
            return keys
        }
        return catalog.transformations[name]?.keys ?? catalog.predicates[name]?.keys
    }
}
