import KafkaText

/// The secrets that a JVM has seen, which are hidden in its log. A line may concern any connector,
/// and a plugin may still log an old secret after it has been replaced.
package struct LogSecrets: Sendable {
    private struct Entry: Equatable {
        let secret: [UInt8]
        let shown: [UInt8]
    }

    /// How many earlier secrets of an owner are kept besides those of its latest config.
    package static let maxEarlier = 256

    /// The secrets of each owner, newest first.
    private var owners = UTF8Dictionary<[Entry]>()
    /// All secrets by their first byte, longest first.
    private var index = [[Entry]](repeating: [], count: 256)

    /// Creates an empty set.
    package init() {}

    /// Adds the secrets of a config. The lines of a secret such as a PEM key count separately.
    ///
    /// - Parameter owner: a connector's name, or another string for other configs.
    package mutating func add(_ secrets: Secrets, of owner: String) {
        let new = secrets.values.flatMap { secret, shown in
            secret.utf8.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
                .filter { $0.count > 2 }.map { Entry(secret: Array($0), shown: Array(shown.utf8)) }
        }
        let old = owners[owner] ?? []
        let all = new + old.filter { !new.contains($0) }.prefix(Self.maxEarlier)
        guard all != old else { return }
        owners[owner] = all
        guard !new.allSatisfy(old.contains) else { return }
        index = index.map { _ in [] }
        let entries = owners.keys.sortedByBytes().flatMap { owners[$0] ?? [] }
        for entry in entries.sorted(by: { $0.secret.count > $1.secret.count }) {
            index[Int(entry.secret[0])].append(entry)
        }
    }

    /// Returns a line with its secrets redacted.
    package func hide(_ line: ArraySlice<UInt8>) -> String {
        var rest = line
        var shown = [UInt8]()
        while let byte = rest.first {
            if let entry = index[Int(byte)].first(where: { rest.starts(with: $0.secret) }) {
                shown += entry.shown
                rest = rest.dropFirst(entry.secret.count)
            } else {
                shown.append(rest.removeFirst())
            }
        }
        return String(decoding: shown, as: UTF8.self)
    }
}
