import KafkaText

/// The key of a compiled regular expression in the cache of a `SchemaBudget`.
struct SchemaPatternKey: Hashable {
    let pattern: UTF8Key
    let maxInputLength: Int
}

extension SchemaBudget {
    /// The number of regex instructions that count as one step toward an operation's step limit.
    private static let instructionsPerStep = 8

    /// Returns whether `pattern` matches somewhere in `text`, or the reason why it is invalid.
    ///
    /// - Throws: `DataError` if compiling or matching exceeds a limit.
    func search(
        _ text: String, for pattern: String
    ) throws(DataError) -> Result<Bool, PatternSyntaxError> {
        let compiled: SearchPattern
        switch try compile(pattern, forLength: text.utf8.count) {
        case .success(let result): compiled = result
        case .failure(.tooLarge):
            throw exceeded(
                "pattern size limit of \(SearchPattern.maxSize) in \(pattern.abbreviated)")
        case .failure(let error): return .failure(error)
        }
        let allowed = steps * Self.instructionsPerStep
        var work = allowed
        let isFound = compiled.isFound(in: text, work: &work)
        // Charge the steps used. This throws if the search stopped at its instruction limit.
        try spend(1 + (allowed - work) / Self.instructionsPerStep)
        return .success(isFound == true)
    }

    private func compile(
        _ pattern: String, forLength length: Int
    ) throws(DataError) -> Result<SearchPattern, PatternSyntaxError> {
        try spend(on: pattern)
        var bound = 256
        while bound < length { bound *= 4 }
        let key = SchemaPatternKey(pattern: UTF8Key(pattern), maxInputLength: bound)
        if let known = patterns[key] { return known }
        let result = Result { () throws(PatternSyntaxError) in
            try SearchPattern(pattern, maxInputLength: bound)
        }
        let cost =
            switch result {
            case .success(let compiled): compiled.cost
            case .failure: SearchPattern.maxSize
            }
        try spend(cost / Self.instructionsPerStep)
        try allocate(cost * 16)
        patterns[key] = result
        return result
    }
}
