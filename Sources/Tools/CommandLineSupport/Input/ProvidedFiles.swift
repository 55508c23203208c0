import Foundation
import KafkaConfig

/// Gives config providers access to local files.
package struct ProvidedFiles: ConfigFiles {
    package init() {}

    /// Reads a node's `server.properties` with environment overrides, as the node itself does.
    package static func serverProperties(
        _ path: String, _ environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> [String: String] {
        let configs = BrokerConfig.properties(
            file: try TextFile.properties(path), environment: environment)
        return try BrokerConfig.resolve(
            configs, files: ProvidedFiles(), environment: environment)
    }

    package func text(of path: String) throws(ConfigError) -> String {
        do throws(Failure) {
            return try TextFile.read(path)
        } catch {
            throw .conflict("config.providers: \(error)")
        }
    }

    package func realPath(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    package func isFile(_ path: String) -> Bool {
        var isDirectory: ObjCBool = false
        let exists = FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory)
        return exists && !isDirectory.boolValue
    }
}
