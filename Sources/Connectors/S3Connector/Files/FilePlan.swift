import KafkaText
import MartletConnect

/// The validated settings for file format, layout and rotation.
struct FilePlan {
    let times: RecordTimes
    let rules: Rotation.Rules
    let partitioner: DirectoryPartitioner
    let format: FileFormat

    /// - Throws: `SettingError` for the first key with an invalid value.
    init(_ settings: S3Settings) throws {
        guard let source = RecordTimes.Source(name: settings.timestampExtractor) else {
            throw SettingError(
                "timestamp.extractor", settings.timestampExtractor,
                "expected one of "
                    + "\(RecordTimes.Source.allCases.map(\.rawValue).joined(separator: ", "))"
            )
        }
        times = RecordTimes(source: source, field: settings.timestampField)
        partitioner = try DirectoryPartitioner(settings)
        format = try FileFormat(settings)
        rules = Rotation.Rules(
            flushSize: settings.flushSize,
            interval: settings.rotateInterval > 0 ? settings.rotateInterval : nil,
            schedule: settings.rotateSchedule > 0 ? settings.rotateSchedule : nil,
            isByTime: partitioner.isByTime, usesWallClock: source == .wallclock,
            offsets: partitioner.offsets)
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
        do {
            _ = try FilePlan(settings)
            _ = try S3Address(settings)
            _ = try settings.httpProxy
        } catch let error as SettingError { errors.append(error) } catch {
            return [("format.class", "\(error)")]
        }
        errors += settings.credentialErrors
        return errors.map { ($0.key, $0.description) }
    }
}
