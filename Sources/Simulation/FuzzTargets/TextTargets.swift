import ClientCore
import KafkaConfig
import KafkaText

/// Fuzz targets for configuration files, their values, and other text that users write.
let textTargets =
    [
        FuzzTarget("properties", fuzzProperties), FuzzTarget("node-config", fuzzNodeConfig),
        FuzzTarget("topic-config", fuzzTopicConfig), FuzzTarget("client-config", fuzzClientConfig),
    ] + consoleTargets

private func text(_ bytes: RawSpan) -> String { String(fileBytes: bytes.toArray()) }

private func fuzzProperties(_ bytes: RawSpan) {
    guard let entries = try? PropertiesFile.parse(text(bytes)) else { return }
    let again = try? PropertiesFile.parse(PropertiesFile.write(entries))
    require(again == entries, "a properties file changed in a round trip: \(entries)")
}

/// Checks that a node's config file is either accepted or rejected with the key and the reason.
private func fuzzNodeConfig(_ bytes: RawSpan) {
    guard let entries = try? PropertiesFile.parse(text(bytes)) else { return }
    do throws(ConfigError) {
        let config = try BrokerConfig(file: entries)
        _ = (config.topicDefaults, config.metadataLogDir, config.memoryMax, config.networkThreads)
        require(!config.logDirs.isEmpty, "a node config was accepted without a log directory")
        require(
            config.isBroker || config.isController,
            "a node config was accepted without a process role")
    } catch {
        require(!error.description.isEmpty, "a config was rejected without a reason")
    }
}

private func fuzzTopicConfig(_ bytes: RawSpan) {
    guard let entries = try? PropertiesFile.parse(text(bytes)) else { return }
    var overrides: [String: String] = [:]
    for entry in entries { overrides[entry.key] = entry.value }
    do throws(ConfigError) {
        try TopicConfigs.validate(overrides)
    } catch {
        require(!error.description.isEmpty, "a config was rejected without a reason")
    }
}

private func fuzzClientConfig(_ bytes: RawSpan) {
    guard let entries = try? PropertiesFile.parse(text(bytes)) else { return }
    var properties: [String: String] = [:]
    for entry in entries { properties[entry.key] = entry.value }
    var consumer = ConsumerSettings(network: NetworkSettings(bootstrap: []))
    _ = try? consumer.apply(properties)
    var producer = ProducerSettings(network: NetworkSettings(bootstrap: []))
    if (try? producer.apply(properties)) != nil { _ = try? ProducerCore(producer, seed: 1) }
}
