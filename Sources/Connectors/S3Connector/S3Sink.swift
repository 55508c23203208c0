import KafkaText
import Foundation
public import MartletConnect

/// Writes records to files in a bucket. Uses the class name and configuration keys of Confluent's
/// connector.
///
/// Offsets are committed only for finished files. After a crash, the records of unfinished files
/// are redelivered and written under the same file names.
public actor S3Sink: SinkConnector {
    public static let className = "io.confluent.connect.s3.S3SinkConnector"

    /// The open files of a partition.
    private final class OpenFiles {
        var rotation: Rotation
        /// The open objects, by directory.
        var objects = UTF8Dictionary<PendingObject>()
        /// Whether finishing the files has started but not yet succeeded.
        var isEnding = false

        init(_ rules: Rotation.Rules) { rotation = Rotation(rules) }
    }

    private let settings: S3Settings
    private let task: TaskContext
    private let client: S3Client
    private let times: RecordTimes
    private let rules: Rotation.Rules
    private var partitioner: DirectoryPartitioner
    private var format: FileFormat
    private var files: [TopicPartition: OpenFiles] = [:]
    /// The offset at which a retry of the current write resumes in each partition.
    private var accepted: [TopicPartition: Int64] = [:]
    /// The reasons for the records rejected in the current write, by partition and offset.
    private var refused: [TopicPartition: [Int64: String]] = [:]

    /// The maximum bytes that all open files keep in memory; the rest spills to `overflow`.
    private let memoryLimit: Int
    private var bytesInMemory = 0
    private var overflow: OverflowFile?

    public init(_ settings: S3Settings, _ task: TaskContext) async throws {
        self.settings = settings
        self.task = task
        let plan = try FilePlan(settings)
        (times, rules, partitioner, format) = (
            plan.times, plan.rules, plan.partitioner, plan.format
        )
        memoryLimit = 4 * settings.partSize
        client = try S3Client(settings)
        do { try await client.check() } catch {
            await client.close()
            throw error
        }
    }

    public func stop() async {
        await close(Array(files.keys))
        await client.close()
    }

    public func close(_ partitions: [TopicPartition]) async {
        for partition in partitions {
            // Discard the partition's retry state and open files: its next owner, even if it is
            // this task, starts at the last committed offset.
            accepted[partition] = nil
            refused[partition] = nil
            guard let open = files.removeValue(forKey: partition) else { continue }
            for object in open.objects.values {
                bytesInMemory -= object.bytesInMemory
                object.drop(overflow)
                guard let upload = object.upload else { continue }
                do { try await client.abort(object.key, upload) } catch {
                    task.log.warning(
                        """
                        task \(task.id) cannot abort the multipart upload of \(object.key), so its \
                        parts remain in the bucket: \(error)
                        """
                    )
                }
            }
        }
    }

    // MARK: Records

    public func write(_ records: [SinkRecord]) async throws {
        for open in files.values where open.isEnding { try await end(open) }
        for record in records {
            let partition = record.place
            if let next = accepted[partition], record.offset < next { continue }
            try await write(record, partition)
        }
        var reasons: [Int: String] = [:]
        for (index, record) in records.enumerated() {
            if let reason = refused[record.place]?[record.offset] { reasons[index] = reason }
        }
        (accepted, refused) = ([:], [:])
        if !reasons.isEmpty { throw RejectedRecords(reasons) }
    }

    private func write(_ record: SinkRecord, _ partition: TopicPartition) async throws {
        let now = Self.now
        var line: (entry: Rotation.Entry, content: RecordContent)?
        do throws(DataError) { line = try self.line(record, now) } catch {
            refused[partition, default: [:]][record.offset] = error.description
        }
        guard let line else {
            accepted[partition] = record.offset + 1
            return
        }
        var entry = line.entry
        let open = files[partition] ?? OpenFiles(rules)
        files[partition] = open
        if settings.appendsLateData, let present = open.rotation.current(for: entry) {
            entry.directory = present
        }
        if open.rotation.ends(before: entry, now: now) { try await end(open) }
        let object = try object(for: record, entry, in: open)
        try change(object) { try object.append(line.content) }
        open.rotation.add(entry, now: now)
        accepted[partition] = record.offset + 1
        if open.rotation.isFull {
            try await end(open)
        } else if object.size >= settings.partSize {
            try await sendPart(object)
        } else if bytesInMemory > memoryLimit {
            try releaseMemory()
        }
    }

    /// Returns the record's rotation entry and serialized content, or nil if the record is skipped.
    private func line(
        _ record: SinkRecord, _ now: Int64
    ) throws(DataError) -> (entry: Rotation.Entry, content: RecordContent)? {
        if record.value.value.isNull {
            if settings.onNull.lowercased() == "ignore" { return nil }
            throw DataError(
                "the record has a null value; set behavior.on.null.values=ignore to skip such "
                    + "records"
            )
        }
        let time = try times.time(record.record, now: now)
        let entry = Rotation.Entry(
            offset: record.offset, directory: try partitioner.directory(record, time: time),
            time: time,
            schema: record.value.schema)
        return (entry, try format.content(record.record))
    }

    private func object(
        for record: SinkRecord, _ entry: Rotation.Entry, in open: OpenFiles
    ) throws -> PendingObject {
        // Keep one file per topic and directory, because transforms may route the records of one
        // partition to different topics.
        let place = "\(record.topic)\(settings.directoryDelimiter)\(entry.directory)"
        if let object = open.objects[place] { return object }
        let key = settings.objectKey(record, directory: place, fileExtension: format.fileExtension)
        let (body, header) = try format.start(record.record, key: key)
        let object = PendingObject(key: key, body, header: header)
        bytesInMemory += object.bytesInMemory
        open.objects[place] = object
        return object
    }

    // MARK: Objects

    /// Finishes all files of a partition.
    private func end(_ open: OpenFiles) async throws {
        open.isEnding = true
        for (place, object) in open.objects.sortedByKey() {
            try change(object) { try object.finish() }
            if let upload = object.upload {
                if object.size > 0 { try await sendPart(object) }
                try await client.complete(object.key, upload, parts: object.parts)
            } else {
                try await client.put(object.key, try object.ready(overflow))
                change(object) { object.drop(overflow) }
            }
            open.objects[place] = nil
        }
        open.rotation.reset()
        open.isEnding = false
    }

    private func sendPart(_ object: PendingObject) async throws {
        let upload: String
        if let begun = object.upload {
            upload = begun
        } else {
            upload = try await client.begin(object.key)
            object.upload = upload
        }
        let content = try object.ready(overflow)
        object.parts.append(
            try await client.put(object.key, part: object.parts.count + 1, of: upload, content))
        change(object) { object.drop(overflow) }
    }

    /// Mutates an object and updates the memory accounting.
    private func change(_ object: PendingObject, _ body: () throws -> Void) rethrows {
        let before = object.bytesInMemory
        defer { bytesInMemory += object.bytesInMemory - before }
        try body()
    }

    /// Spills the largest files to disk until memory use is at most half the limit.
    private func releaseMemory() throws {
        let file = try overflow ?? OverflowFile()
        overflow = file
        let objects = files.values.flatMap(\.objects.values)
        for object in objects.sorted(by: { $0.bytesInMemory > $1.bytesInMemory }) {
            if bytesInMemory <= memoryLimit / 2 { return }
            try change(object) { try object.move(to: file) }
        }
    }

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1000) }

    // MARK: Commits

    /// Uploads the files whose wall-clock rotation is due. A failure is logged and retried at the
    /// next write or commit, because throwing would make the worker redeliver all uncommitted
    /// records.
    public func flush() async {
        let now = Self.now
        for (partition, open) in files where open.isEnding || open.rotation.isDue(now) {
            do { try await end(open) } catch {
                task.log.warning(
                    """
                    task \(task.id) cannot commit the open files of partition \(partition): \
                    \(error)
                    """
                )
            }
        }
    }

    public func committable(
        _ delivered: [TopicPartition: Int64]
    ) -> [TopicPartition: Int64] {
        var offsets = delivered
        for (partition, next) in delivered {
            if let first = files[partition]?.rotation.first {
                offsets[partition] = min(first, next)
            }
        }
        return offsets
    }
}

extension SinkRecord {
    /// The partition from which the record was consumed.
    fileprivate var place: TopicPartition {
        TopicPartition(topic: originalTopic, partition: originalPartition)
    }
}
