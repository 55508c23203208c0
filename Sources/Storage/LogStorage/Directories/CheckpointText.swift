import KafkaText

/// The file format shared by log directory and partition checkpoints: a line with the version (0),
/// a line with the entry count, and one line of whitespace-separated fields per entry.
///
/// Kafka on Windows ends lines with CR LF. Trailing whitespace and empty lines are ignored.
enum CheckpointText {
    static let version = 0

    /// Returns the entries in file order. An empty file, as left by a power failure, has none.
    ///
    /// `entry` parses the fields of one line, and returns `nil` if they do not match `form`.
    ///
    /// - Throws: `corrupt` with the line that cannot be parsed.
    static func entries<Entry>(
        _ bytes: [UInt8], path: String, form: String, _ entry: ([Substring]) -> Entry?
    ) throws(LogDirectoryError) -> [Entry] {
        var lines = String(fileBytes: bytes).textLines[...]
        while lines.count > 1, lines.last?.utf8.allSatisfy(isBlank) == true { lines.removeLast() }
        func damage(_ index: Int, _ reason: String) -> LogDirectoryError {
            let line = lines[index].prefix(80)
            return .corrupt(path: path, reason: "line \(index + 1) ('\(line)') \(reason)")
        }
        guard !lines.isEmpty else { return [] }
        guard Int(field(lines[0])) == version else {
            throw damage(0, "is not the supported version, \(version)")
        }
        guard lines.count > 1 else { return [] }
        let count = lines.count - 2
        guard Int(field(lines[1])) == count else {
            throw damage(1, "does not match the number of entries, \(count)")
        }
        var entries: [Entry] = []
        entries.reserveCapacity(count)
        for index in 2..<lines.count {
            guard let entry = entry(fields(lines[index])) else {
                throw damage(index, "does not have the format '\(form)'")
            }
            entries.append(entry)
        }
        return entries
    }

    /// Returns the contents of a file with these entries.
    static func text(_ entries: [String]) -> String {
        "\(version)\n\(entries.count)\n" + entries.map { $0 + "\n" }.joined()
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 32 || (9...13).contains(byte) }

    private static func fields(_ line: Substring) -> [Substring] {
        line.utf8.split(whereSeparator: isBlank).map(Substring.init)
    }

    /// Returns the line's only field, or an empty string unless it has exactly one.
    private static func field(_ line: Substring) -> Substring {
        let all = fields(line)
        return all.count == 1 ? all[0] : ""
    }
}
