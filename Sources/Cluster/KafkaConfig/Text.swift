import KafkaText

extension String {
    /// Entries of a comma-separated list, trimmed. An empty text has none; an empty entry is kept.
    package var commaSeparated: [String] {
        let trimmed = javaTrimmed
        if trimmed.isEmpty { return [] }
        return trimmed.splitScalars(separator: ",", omittingEmptySubsequences: false)
            .map { $0.javaTrimmed }
    }
}

extension [String] {
    /// The elements without repetition, the first of equals staying.
    var withoutDuplicates: [String] {
        var seen: UTF8Set = []
        return filter { seen.insert($0).inserted }
    }
}
