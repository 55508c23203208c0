import KafkaText
import ToolSupport

/// Reads `--add-config`, `--add-config-file` and `--delete-config`.
enum ConfigChanges {
    /// Returns the changes requested with `--alter`, deletions first, in the order that Kafka sends
    /// them.
    static func parse(_ options: ParsedOptions) throws -> [(name: String, value: String?)] {
        var added: [(name: String, value: String?)] = []
        if let file = options.value("--add-config-file") {
            for (name, value) in try ClientOptions.properties(file).sorted(by: { $0.key < $1.key })
            {
                added.append((name, value))
            }
        }
        if let text = options.value("--add-config") { added += try additions(text) }
        for change in added { try check(change.name) }
        let removed = options.values("--delete-config").flatMap { list in
            list.split(separator: ",").map { (name: String($0).trimmed, value: String?.none) }
        }
        return removed + added
    }

    /// Parses `k1=v1,k2=[v1,v2]`. Commas and equals signs within brackets are not separators.
    static func additions(_ text: String) throws(Failure) -> [(name: String, value: String?)] {
        var pairs: [(name: String, value: String?)] = []
        for part in text.listParts(where: ungrouped(",")) {
            let halves = part.unicodeScalars.split(
                omittingEmptySubsequences: false, whereSeparator: ungrouped("=")
            ).map(String.init)
            guard halves.count == 2 else {
                throw Failure(
                    "Invalid entity config '\(part)'.",
                    remedy: "All configs to be added must be in the format \"key=val\" or "
                        + "\"key=[val1,val2]\" to group values which contain commas.")
            }
            let value = String(halves[1].unicodeScalars.filter { $0 != "[" && $0 != "]" })
            pairs.removeAll { $0.name == halves[0].trimmed }
            pairs.append((halves[0].trimmed, value.trimmed))
        }
        return pairs
    }

    /// Returns a stateful predicate that matches `separator` outside brackets. Call it on each
    /// scalar in order.
    private static func ungrouped(
        _ separator: Unicode.Scalar
    ) -> (Unicode.Scalar) -> Bool {
        var isGrouped = false
        return { scalar in
            if scalar == "[" { isGrouped = true }
            if scalar == "]" { isGrouped = false }
            return scalar == separator && !isGrouped
        }
    }

    private static func check(_ name: String) throws(Failure) {
        let isPlain = name.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber) || "$._-".contains($0)
        }
        guard isPlain else { throw Failure("Invalid character found for config key: \(name)") }
    }
}
