import KafkaText
import MartletConnect
import MartletObjectStore

/// A file to read, and the destination of its records.
struct SourceFile {
    let object: StoredObject
    let topic: String
    /// The Kafka partition to write to; nil lets the producer choose.
    let partition: Int32?
    /// The key under which offsets are stored. Files that share it are read sequentially, in name
    /// order.
    let sourcePartition: ConnectMap
    /// The source partition as a string, whose hash assigns the file to a task.
    let lane: String
}

/// Finds the files among the objects of a bucket.
struct SourceFiles {
    /// The key prefix of all files.
    let prefix: String
    private let settings: S3SourceSettings
    private let fileExtension: String

    /// - Throws: `SettingError` if a pattern is invalid or missing.
    init(_ settings: S3SourceSettings, fileExtension: String) throws(SettingError) {
        self.settings = settings
        self.fileExtension = fileExtension
        let folder = settings.topicsDirectory
        prefix = folder.isEmpty ? "" : folder + settings.directoryDelimiter
        _ = try Self.pattern(settings.filePattern, of: "filename.regex")
        if isGeneric, try topicPatterns().isEmpty {
            throw SettingError(
                "topic.regex.list", "", "mode=GENERIC requires topic:regex pairs, such as orders:.*"
            )
        }
    }

    private var isGeneric: Bool { settings.mode.uppercased() == "GENERIC" }

    private static func pattern(
        _ text: String, of key: String
    ) throws(SettingError) -> JavaPattern {
        do throws(DataError) { return try JavaPattern(text) } catch {
            throw SettingError(key, text, "invalid regular expression: \(error)")
        }
    }

    private func topicPatterns() throws(SettingError) -> [(topic: String, JavaPattern)] {
        var found: [(topic: String, JavaPattern)] = []
        for entry in settings.topicPatterns ?? [] where !entry.isEmpty {
            guard let colon = entry.firstIndex(of: ":"), colon > entry.startIndex else {
                throw SettingError("topic.regex.list", entry, "expected TOPIC:REGEX")
            }
            let text = String(entry[entry.index(after: colon)...])
            found.append((String(entry[..<colon]), try Self.pattern(text, of: "topic.regex.list")))
        }
        return found
    }

    /// Returns the files that belong to this task, in listing order.
    func files(_ objects: [StoredObject]) throws(SettingError) -> [SourceFile] {
        let name = try Self.pattern(settings.filePattern, of: "filename.regex")
        let topics = isGeneric ? try topicPatterns() : []
        let (task, count) = settings.share
        return objects.compactMap { object in
            guard object.modified ?? .max >= settings.earliestModification else { return nil }
            let file = isGeneric ? Self.file(object, topics) : restored(object, name)
            guard let file, file.lane.stableHash % UInt64(count) == UInt64(task) else { return nil }
            return file
        }
    }

    /// Matches a file in `GENERIC` mode. Such files may appear in any order, so each has its own
    /// offset.
    private static func file(
        _ object: StoredObject, _ topics: [(topic: String, JavaPattern)]
    ) -> SourceFile? {
        guard let topic = topics.first(where: { $0.1.matches(object.key) })?.topic
        else { return nil }
        return SourceFile(
            object: object, topic: topic, partition: nil,
            sourcePartition: ["file": .string(object.key)], lane: object.key)
    }

    /// Matches a file written by the sink: the first directory is the topic, and the file name
    /// contains the partition.
    private func restored(
        _ object: StoredObject, _ pattern: JavaPattern
    ) -> SourceFile? {
        let path = object.key.dropFirst(prefix.count)
        let isOfFormat = [fileExtension, fileExtension + ".gz"].contains { path.hasSuffix($0) }
        // The sink's files of keys and headers do not hold values.
        let extensions = path.reversed().prefix { !$0.isNumber }.reversed()
        let isOfValues = ![".keys.", ".headers."].contains { String(extensions).hasPrefix($0) }
        guard isOfFormat, isOfValues,
            let topicEnd = path.firstRange(of: settings.directoryDelimiter),
            let nameStart = path.ranges(of: settings.directoryDelimiter).last?.upperBound,
            let parts = pattern.groups(in: String(path[nameStart...])),
            parts.count > 2, let partition = parts[2].flatMap({ Int32($0) })
        else { return nil }
        let folder = String(object.key[..<nameStart])
        var place: ConnectMap = ["folder": .string(folder)]
        // Time- and field-based directories hold files of several partitions, each of which needs
        // its own offset.
        if !folder.contains("partition=\(partition)\(settings.directoryDelimiter)") {
            place["partition"] = .int64(Int64(partition))
        }
        return SourceFile(
            object: object, topic: String(path[..<topicEnd.lowerBound]), partition: partition,
            sourcePartition: place, lane: "\(folder)#\(partition)")
    }
}
