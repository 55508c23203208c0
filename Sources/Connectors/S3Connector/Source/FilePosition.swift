import KafkaText
import MartletConnect

/// How far files that follow each other were read. The names are those of the original, whose
/// offsets can be continued.
struct FilePosition: Equatable {
    /// The last file that was read.
    let file: String
    /// Records of it that were read.
    let count: Int
    /// There are no more in it.
    let isComplete: Bool

    init(file: String, count: Int, isComplete: Bool) {
        (self.file, self.count, self.isComplete) = (file, count, isComplete)
    }

    /// Nil for an offset that is none.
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

    /// Records of a file that were read; nil when there is nothing more to read in it.
    func done(of key: String) -> Int? {
        if key.hasSameBytes(as: file) { return isComplete ? nil : count }
        // The list of a bucket is in the order of the names' bytes.
        return file.utf8.lexicographicallyPrecedes(key.utf8) ? 0 : nil
    }
}
