import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig

/// Tails a file and produces each line as a record. Uses the class name and config keys of Kafka's
/// `FileStreamSource`.
struct FileSource: SourceConnector {
    static let className = "org.apache.kafka.connect.file.FileStreamSourceConnector"
    static let filename = "filename"
    static let position = "position"

    struct Settings: ConnectorSettings {
        var file: String?
        var topic: String
        var batchSize: Int32

        enum CodingKeys: String, CodingKey {
            case file, topic
            case batchSize = "batch.size"
        }
        static let documentation: [SettingText] = [
            .init(
                "file", importance: .high,
                "The file to read lines from. Defaults to standard input."),
            .init(
                "topic", allowed: .nonEmptyString, importance: .high, "The Kafka topic to write to."
            ),
            .init(
                "batch.size", default: "2000", allowed: .atLeast(1), importance: .low,
                "The maximum number of lines in one batch of records."),
        ]
    }

    private let settings: Settings
    private let task: TaskContext

    init(_ settings: Settings, _ task: TaskContext) {
        self.settings = settings
        self.task = task
    }

    func batches(after offsets: SourceOffsets) -> FileLines {
        let path = settings.file.flatMap { $0.isEmpty ? nil : $0 }
        let stored = path.flatMap { offsets[[Self.filename: .string($0)]]?[Self.position]?.integer }
        return FileLines(
            path: path, position: stored ?? 0, topic: settings.topic,
            batchSize: Int(settings.batchSize), task: task)
    }

    /// Supports exactly-once delivery for a file, but not for standard input, which cannot be read
    /// again from an offset.
    static func deliversExactlyOnce(_ settings: Settings) -> Bool? {
        settings.file?.isEmpty == false
    }

    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? {
        guard let offset else { return nil }
        guard let bytes = offset[position]?.integer, bytes >= 0 else {
            return
                "The offset must be null or {\"position\": N}, where N is the number of bytes to "
                + "skip"
        }
        guard partition[filename]?.string != nil else {
            return "The partition must be {\"filename\": \"…\"}"
        }
        return nil
    }
}

/// The lines of a file, as records.
struct FileLines: AsyncSequence {
    let path: String?
    let position: Int64
    let topic: String
    let batchSize: Int
    let task: TaskContext

    func makeAsyncIterator() -> Iterator {
        let tail = FileTail(path: path, position: position, log: task.log) { [task] error in
            task.report(error, of: "its file")
        }
        return Iterator(tail: tail, lines: self)
    }

    struct Iterator: AsyncIteratorProtocol {
        var tail: FileTail
        let lines: FileLines

        mutating func next() async throws -> [SourceRecord]? {
            let found: [(text: String, next: Int64)]?
            do { found = try await tail.lines(atMost: lines.batchSize) } catch {
                throw lines.task.access.resolve(error)
            }
            guard let found else { return nil }
            lines.task.access.confirm()
            let now = Int64(Date().timeIntervalSince1970 * 1000)
            let file: ConnectMap = lines.path.map { [FileSource.filename: .string($0)] } ?? [:]
            return found.map { line in
                SourceRecord(
                    ConnectRecord(
                        topic: lines.topic, value: .init(.string, .string(line.text)),
                        timestamp: now),
                    sourcePartition: file,
                    // Standard input is not seekable, so it has no offset.
                    sourceOffset: file.isEmpty ? [:] : [FileSource.position: .int64(line.next)])
            }
        }
    }
}
