import MartletConnect

/// A file to read, and where its records go.
struct SourceFile {
    let object: StoredObject
    let topic: String
    /// Nil lets the producer choose.
    let partition: Int32?
    /// What offsets are stored of: files that are read one after the other, in the order of their
    /// names.
    let sourcePartition: ConnectMap
    /// The same as a text.
    let lane: String
}

/// Finds the files among the objects of a bucket.
struct SourceFiles {
    /// What the names of all files begin with.
    let prefix: String
    private let settings: S3SourceSettings
    private let fileExtension: String

    /// - Throws: `SettingError` for a pattern that is none, or is missing.
    init(_ settings: S3SourceSettings, fileExtension: String) throws(SettingError) {
        self.settings = settings
        self.fileExtension = fileExtension
        let folder = settings.topicsFolder
        prefix = folder.isEmpty ? "" : folder + settings.folderDelimiter
        _ = try Self.pattern(settings.filePattern, of: "filename.regex")
        if isGeneric, try topicPatterns().isEmpty {
            throw SettingError(
                "topic.regex.list", "", "mode=GENERIC needs topics with patterns: orders:.*")
        }
    }

    private var isGeneric: Bool { settings.mode.uppercased() == "GENERIC" }

    private static func pattern(
        _ text: String, of key: String
    ) throws(SettingError) -> JavaPattern {
        do throws(DataError) { return try JavaPattern(text) } catch {
            throw SettingError(key, text, "it is no regular expression: \(error)")
        }
    }

    private func topicPatterns() throws(SettingError) -> [(topic: String, JavaPattern)] {
        var found: [(topic: String, JavaPattern)] = []
        for entry in settings.topicPatterns ?? [] where !entry.isEmpty {
            guard let colon = entry.firstIndex(of: ":"), colon > entry.startIndex else {
                throw SettingError("topic.regex.list", entry, "write TOPIC:PATTERN")
            }
            let text = String(entry[entry.index(after: colon)...])
            found.append((String(entry[..<colon]), try Self.pattern(text, of: "topic.regex.list")))
        }
        return found
    }

    /// The files of this task, in the order of the objects.
    func files(_ objects: [StoredObject]) throws(SettingError) -> [SourceFile] {
        let name = try Self.pattern(settings.filePattern, of: "filename.regex")
        let topics = isGeneric ? try topicPatterns() : []
        let (task, count) = settings.share
        return objects.compactMap { object in
            let file = isGeneric ? Self.file(object, topics) : restored(object, name)
            guard let file, file.lane.stableHash % UInt64(count) == UInt64(task) else { return nil }
            return file
        }
    }

    /// Files of any names may come in any order: offsets are stored of each.
    private static func file(
        _ object: StoredObject, _ topics: [(topic: String, JavaPattern)]
    ) -> SourceFile? {
        guard let topic = topics.first(where: { $0.1.matches(object.key) })?.topic
        else { return nil }
        return SourceFile(
            object: object, topic: topic, partition: nil,
            sourcePartition: ["file": .string(object.key)], lane: object.key)
    }

    /// A file that the sink wrote: the first folder is the topic, the name has the partition.
    private func restored(
        _ object: StoredObject, _ pattern: JavaPattern
    ) -> SourceFile? {
        let path = object.key.dropFirst(prefix.count)
        let isOfFormat = [fileExtension, fileExtension + ".gz"].contains { path.hasSuffix($0) }
        guard isOfFormat, let topicEnd = path.firstRange(of: settings.folderDelimiter),
            let nameStart = path.ranges(of: settings.folderDelimiter).last?.upperBound,
            let parts = pattern.groups(in: String(path[nameStart...])),
            parts.count > 2, let partition = parts[2].flatMap({ Int32($0) })
        else { return nil }
        let folder = String(object.key[..<nameStart])
        var place: ConnectMap = ["folder": .string(folder)]
        // Folders of times and fields have files of several partitions, each of which goes on.
        if !folder.contains("partition=\(partition)\(settings.folderDelimiter)") {
            place["partition"] = .int64(Int64(partition))
        }
        return SourceFile(
            object: object, topic: String(path[..<topicEnd.lowerBound]), partition: partition,
            sourcePartition: place, lane: "\(folder)#\(partition)")
    }
}

extension String {
    /// The same in all processes (FNV-1a).
    fileprivate var stableHash: UInt64 {
        utf8.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }
}
