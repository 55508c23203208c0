import KafkaText
public import KafkaWire

/// `partition.metadata`: the id of the topic that the partition belongs to (KIP-516).
///
/// Two lines, `version: 0` and `topic_id: ` with the id in base64.
public enum PartitionMetadataFile {
    public static let fileName = "partition.metadata"

    /// What Martlet and Apache Kafka write before the ID.
    private static let usualStart = Array("version: 0\ntopic_id: ".utf8)

    static func encode(_ topicID: KafkaUUID) -> [UInt8] { usualStart + topicID.description.utf8 }

    /// Parses the topic ID from the file's bytes. Like Kafka, it accepts versions above 0 to allow
    /// downgrades.
    static func decode(_ bytes: [UInt8], _ path: String) throws(LogError) -> KafkaUUID {
        // Parsing the lines would take a seventh of a start with many partitions.
        if bytes.starts(with: usualStart),
            let id = KafkaUUID(String(decoding: bytes[usualStart.count...], as: UTF8.self)),
            id != .zero
        {
            return id
        }
        var values: [Substring: (text: String, line: Int)] = [:]
        for (index, line) in String(fileBytes: bytes).textLines.enumerated() {
            let text = line.filter { $0 != " " && $0 != "\t" }
            guard !text.isEmpty else { continue }
            guard let colon = text.firstIndex(of: ":") else {
                throw .corrupt("\(path), line \(index + 1): expected 'key: value', got '\(line)'")
            }
            values[text[..<colon]] = (String(text[text.index(after: colon)...]), index + 1)
        }
        func value<Value>(_ key: String, _ parse: (String) -> Value?) throws(LogError) -> Value {
            guard let found = values[key[...]] else {
                throw .corrupt("\(path) has no line '\(key): ...'")
            }
            guard let value = parse(found.text) else {
                throw .corrupt(
                    "\(path), line \(found.line): '\(found.text)' is not a valid \(key)")
            }
            return value
        }
        _ = try value("version") { text in UInt16(text) }
        return try value("topic_id") { text in KafkaUUID(text).flatMap { $0 == .zero ? nil : $0 } }
    }

    /// Returns the topic ID of the partition in `directory`, or `nil` if the file is absent.
    public static func read(
        _ directory: String, _ fileSystem: any FileSystem
    ) throws(LogError) -> KafkaUUID? {
        let path = "\(directory)/\(fileName)"
        let bytes: [UInt8]?
        do throws(FileError) {
            bytes = try fileSystem.readFile(path, limit: 4096)
        } catch {
            throw .io(error)
        }
        // The file is empty if power failed before the first record was flushed.
        guard let bytes, !bytes.isEmpty else { return nil }
        return try decode(bytes, path)
    }

    /// Returns whether the log in `directory` has offsets but no topic ID. A power failure before
    /// its first flush can leave it so, and its topic may since have been deleted and recreated.
    package static func isLost(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(LogError) -> Bool {
        guard try read(directory, fileSystem) == nil else { return false }
        do throws(FileError) {
            for name in try fileSystem.list(directory) {
                if RestartCommit(name) != nil { return true }
                guard let file = SegmentFileName(name), file.kind == .log else { continue }
                let size = try fileSystem.status("\(directory)/\(name)")?.size ?? 0
                if size > 0 || file.baseOffset > .zero { return true }
            }
            return false
        } catch {
            throw .io(error)
        }
    }
}
