import BrokerCore
import Foundation
import KafkaConfig
import KafkaText
import RemoteLog
import StorageCommand
import StoreBackends
import TieredStorage
import ToolSupport

/// A node's configuration, read as `martlet server` reads it, and the store that it names.
struct NodeStore: SynchronousStore {
    let config: BrokerConfig
    let node: NodeProperties
    let location: String
    private let blocking: BlockingStore

    /// Reads `--config` and `--override`, and opens the store without sending a request.
    init(_ options: ParsedOptions, isReadOnly: Bool, _ console: Console) throws {
        let file = options.value("--config")
        config = try BrokerConfig(
            file: try file.map { try TextFile.properties($0) },
            environment: ProcessInfo.processInfo.environment,
            overrides: try options.overrides().map { .init(key: $0.key, value: $0.value) },
            files: ProvidedFiles())
        node = try NodeProperties(config.staticConfigs.texts, file ?? "The configuration")
        let settings = try StoreSettings(
            config, workingDirectory: FileManager.default.currentDirectoryPath)
        for warning in settings.warnings { console.error("Warning: \(warning).") }
        guard var own = settings.own else {
            throw Failure(
                "The configuration names no remote store.",
                remedy: "Pass the node's file with --config, or pass --override "
                    + "martlet.remote.storage=LOCATION.")
        }
        own.isReadOnly = isReadOnly
        location = own.location
        let store = try own.open { FileHandle.standardError.write(Data("Warning: \($0)\n".utf8)) }
        blocking = BlockingStore(RetryingStore(store))
    }

    /// Runs requests to the store, and returns their result.
    func run<Value>(
        _ start: (StoreClient, @escaping StoreClient.Then<Value>) -> Void
    ) throws(Failure) -> Value {
        do throws(StoreError) {
            return try blocking.run(start)
        } catch {
            throw Failure("Remote store \(location): \(error).")
        }
    }
}
