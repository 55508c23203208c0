import KafkaText
import MartletConnect

/// The validated settings for file format, layout and rotation.
struct FilePlan {
    let times: RecordTimes
    let rules: Rotation.Rules
    let partitioner: DirectoryPartitioner
    let files: RecordFiles
    /// The tags of `s3.object.tagging.key.value.pairs`.
    let tags: [(key: String, value: String)]

    /// - Throws: `SettingError` for the first key with an invalid value.
    init(_ settings: S3Settings) throws {
        guard let source = RecordTimes.Source(name: settings.timestampExtractor) else {
            throw SettingError(
                "timestamp.extractor", settings.timestampExtractor,
                "expected one of "
                    + "\(RecordTimes.Source.allCases.map(\.rawValue).joined(separator: ", "))"
            )
        }
        partitioner = try DirectoryPartitioner(settings)
        let needsTimes = partitioner.isByTime || settings.rotateInterval > 0
        times = RecordTimes(
            source: needsTimes ? source : .wallclock, field: settings.timestampField)
        files = try RecordFiles(settings)
        tags = try Self.tags(settings.tagPairs ?? [])
        rules = Rotation.Rules(
            flushSize: settings.flushSize,
            interval: settings.rotateInterval > 0 ? settings.rotateInterval : nil,
            schedule: settings.rotateSchedule > 0 ? settings.rotateSchedule : nil,
            isByTime: partitioner.isByTime && settings.rotatesOnDirectoryChange,
            maxDirectories: settings.maxOpenFiles > 0 ? settings.maxOpenFiles : nil,
            usesWallClock: source == .wallclock, offsets: partitioner.offsets)
        if settings.onNull.lowercased() == "write", !settings.storesKeys {
            throw SettingError(
                "behavior.on.null.values", settings.onNull,
                "only the key of a tombstone is written; set store.kafka.keys=true")
        }
        if settings.compression.lowercased() == "gzip", files.kinds.contains(where: \.hasSchema) {
            throw SettingError(
                "s3.compression.type", settings.compression,
                "it applies only to JsonFormat and ByteArrayFormat; use avro.codec or parquet.codec"
            )
        }
    }

    private static func tags(
        _ pairs: [String]
    ) throws(SettingError) -> [(key: String, value: String)] {
        var tags: [(key: String, value: String)] = []
        for pair in pairs where !pair.isEmpty {
            let parts = pair.splitScalars(separator: ":", maxSplits: 1)
            guard parts.count == 2 else {
                throw SettingError("s3.object.tagging.key.value.pairs", pair, "expected key:value")
            }
            tags.append((String(parts[0]), String(parts[1])))
        }
        return tags
    }
}

extension S3Settings {
    /// Returns a file's object key, derived from its first record.
    ///
    /// - Parameter directory: the topic's directory and the subdirectory within it.
    func objectKey(_ record: SinkRecord, directory: String, fileExtension: String) -> String {
        let offset = String(record.offset).zeroPadded(to: offsetWidth)
        // Use the original topic, because transforms may route several topics to one directory.
        let name = [record.originalTopic, String(record.originalPartition), offset]
            .joined(separator: fileDelimiter)
        let parts =
            (topicsDirectory.isEmpty ? [] : [topicsDirectory]) + [directory, name + fileExtension]
        return parts.joined(separator: directoryDelimiter)
    }
}

extension S3Sink {
    public static func check(_ settings: S3Settings) -> [(key: String, error: String)] {
        var errors: [SettingError] = []
        do { _ = try FilePlan(settings) } catch let error as SettingError {
            errors.append(error)
        } catch {
            return [("format.class", "\(error)")]
        }
        errors += settings.bucketErrors
        return errors.map { ($0.key, $0.description) }
    }
}
