import Foundation

/// The test data in `Golden`, which Apache Kafka's own classes wrote.
enum KafkaVerdicts {
    /// Configs that were validated together.
    struct Case {
        let configs: [String: String]
        /// `+` for accepted, `r` for INVALID_REQUEST and `-` for any other error.
        let verdict: Character

        /// Whether the configs name a Java class that is unsupported, or have the
        /// value NaN, which passes Kafka's range checks.
        var isRejectedOnPurpose: Bool {
            let keys = [
                "security.providers", "group.share.persister.class.name",
                "group.share.dlq.manager.class.name",
            ]
            return configs.values.contains("NaN") || keys.contains { configs[$0]?.isEmpty == false }
        }
    }

    /// Returns the columns, after the first, of the lines for one kind of config.
    static func rows(_ file: String, of kind: String) throws -> [[String]] {
        let url = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appendingPathComponent("Golden/\(file)")
        return try String(contentsOf: url, encoding: .utf8).components(separatedBy: "\n")
            .filter { $0.hasPrefix(kind + "\t") }
            .map { Array($0.components(separatedBy: "\t").dropFirst()) }
    }

    /// Returns all cases of one kind of config: single values, then combinations.
    static func cases(of kind: String) throws -> [Case] {
        let single = try rows("values.tsv", of: kind).flatMap { row in
            row.dropFirst().map {
                Case(configs: [row[0]: String($0.dropFirst())], verdict: $0[$0.startIndex])
            }
        }
        return try single
            + rows("sets.tsv", of: kind).map { row in
                let pairs = row.dropFirst().map { entry in
                    let key = entry.prefix { $0 != "=" }
                    return (String(key), String(entry.dropFirst(key.count + 1)))
                }
                return Case(
                    configs: Dictionary(uniqueKeysWithValues: pairs), verdict: Character(row[0]))
            }
    }
}
