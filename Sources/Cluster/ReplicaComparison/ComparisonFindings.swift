import KafkaText
import KafkaWire
import LogStorage
import NodeStatus

/// The verdicts of a broker's partitions that are not clean, and whether it has comparisons left to
/// do. The file is beside the metadata log. It only informs: no repair rests on a stored verdict.
package struct ComparisonFindings: Equatable, Sendable {
    /// The comparisons that a scrub has started.
    package struct Pass: Equatable, Sendable {
        /// `nil` for all topics.
        package let topic: String?
    }

    package static let fileName = "martlet-scrub-findings"
    /// The maximum size of the file, in bytes.
    package static let maxBytes = 64 << 20

    package internal(set) var verdicts: [ComparedPartition: ComparisonVerdict] = [:]
    /// The pass that has not finished, if any.
    package internal(set) var pass: Pass?

    /// Creates the state of a broker without findings.
    package init() {}

    /// Whether there is nothing to store.
    package var isEmpty: Bool { verdicts.isEmpty && pass == nil }

    /// The verdicts in order of partition.
    package var sorted: [ComparisonVerdict] {
        verdicts.values.sorted { $0.partition < $1.partition }
    }

    /// The contents of the file.
    package var bytes: [UInt8] {
        let unfinished = pass.map { pass -> JSONValue in
            ["topic": pass.topic.map(JSONValue.string) ?? .null]
        }
        let json: JSONValue = [
            "version": .integer(0), "pass": unfinished ?? .null,
            "verdicts": .array(sorted.map(\.json)),
        ]
        return Array("\(json)\n".utf8)
    }

    /// Parses the file. Returns `nil` if it is malformed.
    package init?(parsing bytes: [UInt8]) {
        let json: JSONValue
        do { json = try JSONValue(parsing: bytes) } catch { return nil }
        guard json["version"]?.integer == 0, let values = json["verdicts"]?.array else {
            return nil
        }
        for value in values {
            guard let verdict = ComparisonVerdict(value) else { return nil }
            verdicts[verdict.partition] = verdict
        }
        if json["pass"]?.object != nil { pass = Pass(topic: json["pass"]?["topic"]?.string) }
    }

    /// Reads the file in `directory`, which need not exist. If it is unusable, returns the reason,
    /// and a pass over all topics that finds the differences again.
    package static func load(from directory: String, _ fileSystem: any FileSystem)
        -> (findings: Self, fault: String?)
    {
        let path = "\(directory)/\(fileName)"
        var lost = Self()
        lost.pass = Pass(topic: nil)
        do throws(FileError) {
            guard let bytes = try fileSystem.readFile(path, limit: maxBytes) else {
                return (Self(), nil)
            }
            guard let found = Self(parsing: bytes) else { return (lost, "\(path) is malformed") }
            return (found, nil)
        } catch {
            return (lost, error.description)
        }
    }

    /// Durably replaces the file in `directory`, or removes it if there is nothing to store.
    package func write(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        let path = "\(directory)/\(Self.fileName)"
        guard !isEmpty else { return try fileSystem.removeTree(path) }
        try fileSystem.replaceFile(path, with: bytes, syncingDirectory: directory)
    }
}
