/// Formats counts, lists, sizes and durations for the messages of tools.
package enum Formatting {
    /// Formats a count with its noun in the singular or plural: `1 replica`, `3 replicas`.
    package static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }

    /// Formats a list as `1, 2 and 3`. More than eight items are shortened to seven and a count of
    /// the rest.
    package static func list(_ items: [some CustomStringConvertible]) -> String {
        let texts = items.map(\.description)
        guard texts.count > 1, let last = texts.last else { return texts.first ?? "" }
        guard texts.count <= 8 else {
            return texts.prefix(7).joined(separator: ", ") + " and \(texts.count - 7) more"
        }
        return texts.dropLast().joined(separator: ", ") + " and \(last)"
    }

    /// Formats broker IDs as `broker 1` or `brokers 1 and 2`.
    package static func brokers(_ ids: [Int32]) -> String {
        "broker\(ids.count == 1 ? "" : "s") \(list(ids))"
    }

    /// Formats a byte count in decimal units, such as `12.5 GB`.
    package static func bytes(_ count: Int64) -> String {
        var number = Double(count)
        var unit = 0
        let units = ["bytes", "kB", "MB", "GB", "TB", "PB"]
        while number >= 1000, unit < units.count - 1 {
            number /= 1000
            unit += 1
        }
        return unit == 0 ? "\(count) bytes" : "\((number * 10).rounded() / 10) \(units[unit])"
    }

    /// Formats a duration in whole units, rounded down: `90 s`, `12 min`, `3 h`, `20 days`.
    package static func duration(_ milliseconds: Int64) -> String {
        let seconds = milliseconds / 1000
        switch seconds {
        case ..<120: return "\(seconds) s"
        case ..<7200: return "\(seconds / 60) min"
        case ..<172_800: return "\(seconds / 3600) h"
        default: return "\(seconds / 86_400) days"
        }
    }

    /// Formats a ratio as a rounded percentage.
    package static func percent(_ part: some BinaryInteger, of whole: some BinaryInteger) -> String
    {
        "\(Int((100 * Double(part) / Double(max(1, whole))).rounded())) %"
    }

    /// Quotes an argument for the shell, if necessary.
    package static func quoted(_ argument: String) -> String {
        let isPlain = argument.utf8.allSatisfy {
            UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0
                || UInt8(ascii: "A")...UInt8(ascii: "Z") ~= $0
                || UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 || "._-:/,=@".utf8.contains($0)
        }
        if isPlain, !argument.isEmpty { return argument }
        return "'"
            + argument.split(separator: "'", omittingEmptySubsequences: false)
            .joined(separator: "'\\''") + "'"
    }
}
