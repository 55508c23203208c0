package import KafkaWire

/// The progress of a node's scrubber, stored in its metadata log directory. It is a cache: without
/// it, the logs are only verified again.
package struct ScrubCheckpoint: Equatable, Sendable {
    package static let fileName = "martlet-scrub-checkpoint"
    /// The maximum size of the file, in bytes.
    static let maxBytes = 4096

    /// When the latest pass started, in milliseconds since 1970; 0 for never.
    package var startedMs: Int64 = 0
    /// When the latest complete pass started; 0 for never.
    package var verifiedMs: Int64 = 0
    /// The CRC-32C of the latest `martlet.scrub.request` that needs no new pass; 0 for none.
    package var request: UInt32 = 0
    /// The log at which the pass continues; `nil` if none is in progress.
    package var partition: TopicPartition?
    /// The offset at which it continues.
    package var offset = Offset.zero

    /// Creates the state of a node that has never been scrubbed.
    package init() {}

    /// The contents of the file.
    package var text: String {
        let position = partition.map { " \($0.topic) \($0.partition) \(offset)" } ?? ""
        return CheckpointText.text(["\(startedMs) \(verifiedMs) \(request)" + position])
    }

    /// Parses the file. `path` is used only in error messages.
    package init(parsing bytes: [UInt8], path: String) throws(LogDirectoryError) {
        let form = "started verified request [topic partition offset]"
        self = try CheckpointText.entries(bytes, path: path, form: form, Self.init).first ?? Self()
    }

    private init?(fields: [Substring]) {
        guard fields.count == 3 || fields.count == 6, let started = Int64(fields[0]),
            let verified = Int64(fields[1]), let request = UInt32(fields[2]),
            min(started, verified) >= 0
        else { return nil }
        startedMs = started
        verifiedMs = verified
        self.request = request
        guard fields.count == 6 else { return }
        guard let index = Int32(fields[4]), let next = Int64(fields[5]), index >= 0, next >= 0
        else { return nil }
        partition = TopicPartition(topic: String(fields[3]), partition: index)
        offset = Offset(next)
    }

    /// Reads the file in `directory`, which need not exist.
    package init(in directory: String, _ fileSystem: any FileSystem) throws(LogDirectoryError) {
        let path = SmallFile.path(directory, Self.fileName)
        let bytes: [UInt8]?
        do throws(FileError) {
            bytes = try fileSystem.readFile(path, limit: Self.maxBytes)
        } catch {
            throw .io(error)
        }
        try self.init(parsing: bytes ?? [], path: path)
    }

    /// Replaces the file in `directory` atomically.
    package func write(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        try fileSystem.replaceFile(SmallFile.path(directory, Self.fileName), with: Array(text.utf8))
    }
}
