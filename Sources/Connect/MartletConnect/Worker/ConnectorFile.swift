import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaText

/// Reads worker and connector config files.
enum ConnectorFile {
    /// Reads a properties file.
    ///
    /// - Throws: `RunFailure` with the file name and, if known, the offending line.
    static func properties(_ path: String) throws(RunFailure) -> [String: String] {
        let text = try text(path)
        do throws(PropertiesError) { return try PropertiesFile.parse(text).valuesByKey } catch {
            throw RunFailure("\(path): \(error)")
        }
    }

    /// Reads a connector file: a JSON object `{"name": …, "config": {…}}`, a JSON object with only
    /// the config, or properties. JSON may have comment lines and a Markdown fence.
    static func connector(_ path: String) throws(RunFailure) -> ConnectAPI.Request {
        let text = try withoutComments(try text(path), path)
        guard text.drop(while: \.isWhitespace).first == "{" else {
            return try named(path, ["config": .null], properties(path).mapValues { $0 })
        }
        do {
            let body = try PlainJSON.parse(Array(text.utf8))
            guard let map = body.map else { throw RunFailure("\(path) must contain a JSON object") }
            let config = map["config"]?.map == nil ? body : map["config"]
            return try named(path, map, try ConnectAPI.properties(config, "config"))
        } catch let error as APIError {
            throw RunFailure("\(path): \(error.message)")
        } catch let error as RunFailure {
            throw error
        } catch { throw RunFailure("\(path): \(error)") }
    }

    /// Replaces comment lines and Markdown fences with spaces, so that the positions in syntax
    /// errors stay valid. No line of JSON starts like one, since strings cannot span lines.
    ///
    /// - Throws: `RunFailure` for a block comment.
    private static func withoutComments(
        _ text: String, _ path: String
    ) throws(RunFailure) -> String {
        var lines: [String] = []
        var isProperties: Bool?
        for bytes in text.utf8.split(
            separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        {
            let line = String(decoding: bytes, as: UTF8.self)
            let content = line.drop(while: \.isWhitespace)
            if isProperties != true, content.hasPrefix("/*") {
                throw RunFailure(
                    "\(path), line \(lines.count + 1): /* comments are not supported; start each "
                        + "comment line with //")
            }
            let isBlank = content.isEmpty || ["//", "#", "```"].contains(where: content.hasPrefix)
            if !isBlank, isProperties == nil { isProperties = content.first != "{" }
            lines.append(isBlank ? String(repeating: " ", count: bytes.count) : line)
        }
        return lines.joined(separator: "\n")
    }

    private static func named(
        _ path: String, _ map: ConnectMap, _ config: [String: String?]
    ) throws(RunFailure) -> ConnectAPI.Request {
        guard let name = map["name"]?.string ?? config["name"] ?? nil, !name.isEmpty else {
            throw RunFailure("\(path) does not specify the connector's name; set `name`")
        }
        return ConnectAPI.Request(name: name, config: config)
    }

    private static func text(_ path: String) throws(RunFailure) -> String {
        do {
            return String(fileBytes: [UInt8](try Data(contentsOf: URL(fileURLWithPath: path))))
        } catch { throw RunFailure("cannot read \(path): \(error.localizedDescription)") }
    }
}

/// Gives config providers access to the local file system.
struct LocalConfigFiles: ConfigFiles {
    func text(of path: String) throws(ConfigError) -> String {
        do {
            return String(fileBytes: [UInt8](try Data(contentsOf: URL(fileURLWithPath: path))))
        } catch { throw .conflict("cannot read \(path): \(error.localizedDescription)") }
    }

    func realPath(_ path: String) -> String? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        return URL(fileURLWithPath: path).resolvingSymlinksInPath().path
    }

    func isFile(_ path: String) -> Bool {
        var isDirectory: ObjCBool = false
        let exists = FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory)
        return exists && !isDirectory.boolValue
    }
}
