import KafkaText
import MartletConnect

/// The read position within a sequence of files. The offset's field names match Confluent's
/// connector, so that its offsets can be resumed.
struct FilePosition: Equatable {
    /// The last file that was read.
    let file: String
    /// The number of records read from that file.
    let count: Int
    /// Whether the file has been read completely.
    let isComplete: Bool

    init(file: String, count: Int, isComplete: Bool) {
        self.file = file
        self.count = count
        self.isComplete = isComplete
    }

    /// Parses a stored source offset. Returns nil if it is malformed.
    init?(_ offset: ConnectMap) {
        guard let file = offset["lastFileRead"]?.string, let number = offset["fileOffset"],
            let count = number.integer ?? number.string.flatMap({ Int64($0) }), count >= 0,
            let end = offset["eof"],
            let isComplete = end.boolean ?? end.string.flatMap({ Bool($0) })
        else { return nil }
        self.init(file: file, count: Int(count), isComplete: isComplete)
    }

    var offset: ConnectMap {
        [
            "lastFileRead": .string(file), "fileOffset": .string(String(count)),
            "eof": .string(String(isComplete)),
        ]
    }

    /// Returns the number of records already read from a file, or nil if it has been read
    /// completely.
    func done(of key: String) -> Int? {
        if key.hasSameBytes(as: file) { return isComplete ? nil : count }
        // Files are read in the byte order of their keys, so those before the last file are
        // complete.
        return file.utf8.lexicographicallyPrecedes(key.utf8) ? 0 : nil
    }
}
