import Foundation
import KafkaConfig

/// Gives config providers access to local files.
struct ProvidedFiles: ConfigFiles {
    /// Reads a node's `server.properties` with environment overrides, as the node itself does.
    static func serverProperties(
        _ path: String, _ environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> [String: String] {
        let configs = BrokerConfig.properties(
            file: try TextFile.properties(path), environment: environment)
        return try BrokerConfig.resolve(
            configs, files: ProvidedFiles(), environment: environment)
    }

    func text(of path: String) throws(ConfigError) -> String {
        do throws(Failure) {
            return try TextFile.read(path)
        } catch {
            throw .conflict("config.providers: \(error)")
        }
    }

    func realPath(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    func isFile(_ path: String) -> Bool {
        var isDirectory: ObjCBool = false
        let exists = FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory)
        return exists && !isDirectory.boolValue
    }
}
