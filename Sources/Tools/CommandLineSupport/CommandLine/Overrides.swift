import KafkaText

extension ParsedOptions {
    /// Returns the arguments of a node's `--override`, in order. Throws for one without a key.
    package func overrides() throws(Failure) -> [(key: String, value: String)] {
        var overrides: [(key: String, value: String)] = []
        for text in values("--override") {
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw Failure.usage("--override expects key=value, not '\(text)'.")
            }
            overrides.append((String(parts[0]).trimmed, String(parts[1]).trimmed))
        }
        return overrides
    }
}
