import Foundation
import KafkaText
public import MartletConnect
import MartletObjectStore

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
        /// The open objects, by directory and part of the record.
        var objects = UTF8Dictionary<PendingObject>()
        /// Whether finishing the files has started but not yet succeeded.
        var isEnding = false
        /// The offset of the last record that was added to a file.
        var lastOffset: Int64?
        /// Whether the partition's offsets have started again, so that a new file may have the name
        /// of one with other records.
        var reusesOffsets = false

        init(_ rules: Rotation.Rules) { rotation = Rotation(rules) }
    }

    private let settings: S3Settings
    private let task: TaskContext
    private let bucket: Bucket
    private let times: RecordTimes
    private let rules: Rotation.Rules
    private var partitioner: DirectoryPartitioner
    private let tags: [(key: String, value: String)]
    private var formats: RecordFiles
    private var projection: SchemaProjection
    private var files: [TopicPartition: OpenFiles] = [:]
    /// The offset at which a retry of the current write resumes in each partition.
    private var accepted: [TopicPartition: Int64] = [:]
    /// The reasons for the records rejected in the current write, by partition and offset.
    private var refused: [TopicPartition: [Int64: String]] = [:]

    /// The name of the work of `flush` in the task's status, and whether it has an error there.
    private static let uploads = "the upload of rotated files"
    private var hasUploadError = false

    /// The maximum bytes that all open files keep in memory; the rest spills to `overflow`.
    private let memoryLimit: Int
    private var bytesInMemory = 0
    private var overflow: OverflowFile?

    public init(_ settings: S3Settings, _ task: TaskContext) async throws {
        self.settings = settings
        self.task = task
        let plan = try FilePlan(settings)
        times = plan.times
        rules = plan.rules
        partitioner = plan.partitioner
        formats = plan.files
        tags = plan.tags
        projection = SchemaProjection(compatibility: settings.schemaCompatibility)
        memoryLimit = 4 * settings.partSize
        bucket = try await Bucket(settings, task)
    }

    private var client: S3Client { bucket.client }

    public func stop() async {
        await close(Array(files.keys))
        await bucket.close()
    }

    public func close(_ partitions: [TopicPartition]) async {
        defer { clearUploadError() }
        for partition in partitions {
            // Discard the partition's retry state and open files: its next owner, even if it is
            // this task, starts at the last committed offset.
            accepted[partition] = nil
            refused[partition] = nil
            guard let open = files.removeValue(forKey: partition) else { continue }
            for object in open.objects.values {
                bytesInMemory -= object.bytesInMemory
                object.drop(overflow)
                guard let upload = object.upload, !object.isStored else { continue }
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
        do {
            for open in files.values where open.isEnding { try await end(open) }
            for record in records {
                let partition = record.place
                if let next = accepted[partition], record.offset < next { continue }
                try await write(record, partition)
            }
        } catch let error as ObjectStoreError { throw task.access.resolve(error.taskError) }
        var reasons: [Int: String] = [:]
        for (index, record) in records.enumerated() {
            if let reason = refused[record.place]?[record.offset] { reasons[index] = reason }
        }
        accepted = [:]
        refused = [:]
        if !reasons.isEmpty { throw RejectedRecords(reasons) }
    }

    private func write(_ record: SinkRecord, _ partition: TopicPartition) async throws {
        let now = Self.now
        let open = files[partition] ?? OpenFiles(rules)
        files[partition] = open
        if let last = open.lastOffset, record.offset <= last {
            // The topic was recreated or truncated. A file must not mix both logs, because its
            // first offset limits the commit.
            try await end(open)
            open.lastOffset = nil
            open.reusesOffsets = true
        }
        var line: (entry: Rotation.Entry, pieces: [RecordFiles.Piece])?
        do throws(DataError) { line = try self.line(record, open, now) } catch {
            refused[partition, default: [:]][record.offset] = error.description
        }
        guard let (entry, pieces) = line else {
            accepted[partition] = record.offset + 1
            return
        }
        if open.rotation.ends(before: entry, now: now) { try await end(open) }
        var full: [PendingObject] = []
        for piece in pieces {
            let object = try object(for: piece, of: record, entry, in: open)
            try change(object) { try object.append(piece.content) }
            if piece.part == .value, settings.tagsObjects {
                let (first, _, count) = object.records ?? (record.offset, 0, 0)
                object.records = (first, record.offset, count + 1)
            }
            if object.size >= settings.partSize { full.append(object) }
        }
        open.rotation.add(entry, now: now)
        open.lastOffset = record.offset
        accepted[partition] = record.offset + 1
        if open.rotation.isFull { return try await end(open) }
        for object in full { try await sendPart(object) }
        if bytesInMemory > memoryLimit { try releaseMemory() }
    }

    /// Returns the record's rotation entry and serialized parts, or nil if the record is skipped.
    private func line(
        _ record: SinkRecord, _ open: OpenFiles, _ now: Int64
    ) throws(DataError) -> (entry: Rotation.Entry, pieces: [RecordFiles.Piece])? {
        guard var entry = try entry(record, now) else { return nil }
        entry.keySchema = formats.keySchema(of: record.record)
        if settings.appendsLateData, let present = open.rotation.current(for: entry) {
            entry.directory = present
        }
        var stored = record.record
        if let value = projection.project(
            record.value, to: open.rotation.schema(in: entry.directory))
        {
            var projected = entry
            projected.schema = value.schema
            // The first record of a new file keeps its own schema.
            if !open.rotation.ends(before: projected, now: now) {
                entry = projected
                stored.value = value
            }
        }
        return (entry, try formats.pieces(of: stored))
    }

    private func entry(_ record: SinkRecord, _ now: Int64) throws(DataError) -> Rotation.Entry? {
        guard record.value.value.isNull else {
            let time = try times.time(record.record, now: now)
            return Rotation.Entry(
                offset: record.offset, directory: try partitioner.directory(record, time: time),
                time: time, schema: record.value.schema)
        }
        switch settings.onNull.lowercased() {
        case "write":
            return Rotation.Entry(
                offset: record.offset, directory: settings.tombstoneDirectory,
                time: times.source == .wallclock ? now : record.timestamp ?? now, isTombstone: true)
        case "ignore":
            guard settings.reportsNulls, settings.hasDeadLetters else { return nil }
            throw DataError(
                "the record has a null value and was skipped; set report.null.values.to.dlq=false "
                    + "to keep such records out of the dead letter queue")
        default:
            throw DataError(
                "the record has a null value; set behavior.on.null.values=ignore to skip such "
                    + "records"
            )
        }
    }

    private func object(
        for piece: RecordFiles.Piece, of record: SinkRecord, _ entry: Rotation.Entry,
        in open: OpenFiles
    ) throws -> PendingObject {
        // Keep one file per topic and directory, because transforms may route the records of one
        // partition to different topics.
        let directory = "\(record.topic)\(settings.directoryDelimiter)\(entry.directory)"
        let place = "\(piece.part.rawValue)/\(directory)"
        if let object = open.objects[place] { return object }
        let object = try formats.start(piece) { [settings] in
            settings.objectKey(record, directory: directory, fileExtension: $0)
        }
        bytesInMemory += object.bytesInMemory
        open.objects[place] = object
        return object
    }

    // MARK: Objects

    /// Finishes all files of a partition.
    private func end(_ open: OpenFiles) async throws {
        open.isEnding = true
        for (place, object) in open.objects.sortedByKey() {
            if open.reusesOffsets { try await requireUnusedKey(of: object) }
            if !object.isStored { try await store(object) }
            try await tag(object)
            open.objects[place] = nil
        }
        open.rotation.reset()
        open.isEnding = false
        clearUploadError()
    }

    /// Removes the error of `flush` from the status once no files wait for a retry.
    private func clearUploadError() {
        guard hasUploadError, !files.values.contains(where: \.isEnding) else { return }
        hasUploadError = false
        task.reportRecovery(of: Self.uploads)
    }

    /// Fails the task instead of replacing the records of a deleted topic with those of its
    /// successor.
    private func requireUnusedKey(of object: PendingObject) async throws {
        guard !object.hasUnusedKey else { return }
        let found = try await client.list(object.key, after: nil)
        guard !found.objects.contains(where: { $0.key == object.key }) else {
            throw RunFailure(
                "the topic was recreated or truncated, and its new records would overwrite "
                    + "\(object.key). Move the topic's objects or change topics.dir, and then "
                    + "restart the task")
        }
        object.hasUnusedKey = true
    }

    private func store(_ object: PendingObject) async throws {
        try change(object) { try object.finish() }
        if let upload = object.upload {
            if object.size > 0 { try await sendPart(object) }
            try await client.complete(object.key, upload, parts: object.parts)
        } else {
            try await client.put(object.key, try object.ready(overflow))
            change(object) { object.drop(overflow) }
        }
        object.isStored = true
        task.access.confirm()
    }

    private func tag(_ object: PendingObject) async throws(ObjectStoreError) {
        guard let (first, last, count) = object.records else { return }
        var all = ["startOffset": "\(first)", "endOffset": "\(last)", "recordCount": "\(count)"]
        for tag in tags { all[tag.key] = tag.value }
        do throws(ObjectStoreError) {
            try await client.tag(object.key, with: all.sorted { $0.key < $1.key })
        } catch {
            guard !error.isRetriable, settings.onTaggingError.lowercased() == "ignore" else {
                throw error
            }
            task.log.warning("task \(task.id) left an object without tags: \(error)")
        }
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

    /// Uploads the files whose wall-clock rotation is due. A failure is reported and retried at the
    /// next write or commit, because throwing would make the worker redeliver all uncommitted
    /// records.
    public func flush() async {
        let now = Self.now
        for (partition, open) in files where open.isEnding || open.rotation.isDue(now) {
            do { try await end(open) } catch {
                hasUploadError = true
                task.reportError("partition \(partition): \(error)", of: Self.uploads)
                // Each further partition would wait for its own timeout.
                if (error as? ObjectStoreError)?.isRetriable == true { return }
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
