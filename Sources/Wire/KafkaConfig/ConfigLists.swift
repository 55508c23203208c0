import KafkaText

extension String {
    /// The trimmed entries of a comma-separated list. An empty string has none, but empty entries
    /// are kept.
    package var commaSeparated: [String] {
        let trimmed = javaTrimmed
        if trimmed.isEmpty { return [] }
        return trimmed.splitScalars(separator: ",", omittingEmptySubsequences: false)
            .map { $0.javaTrimmed }
    }
}

extension [String] {
    /// The elements without duplicates, keeping each first occurrence.
    var withoutDuplicates: [String] {
        var seen: UTF8Set = []
        return filter { seen.insert($0).inserted }
    }
}
