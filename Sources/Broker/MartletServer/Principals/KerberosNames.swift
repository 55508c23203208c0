import BrokerCore
import KafkaText

/// Maps a Kerberos principal to a user name (`sasl.kerberos.principal.to.local.rules`). The first
/// matching rule applies.
///
/// `DEFAULT` takes the first component of a principal in the service's own realm.
/// `RULE:[N:FORMAT](PATTERN) s/FROM/TO/g/L` applies to principals with N components. In the format,
/// `$0` is the realm and `$1` onwards are the components. The result must match the pattern, and
/// the substitution is then applied. `L` or `U` converts to lowercase or uppercase.
struct KerberosNames: Sendable {
    private struct Rule: Sendable {
        let parts: Int
        let format: String
        var pattern: JavaBacktrackingPattern?
        var substitution: (from: JavaBacktrackingPattern, to: String, isGlobal: Bool)?
        let conversion: CaseConversion
    }

    private let realm: String
    /// The Kerberos principal mapping rules in order, with `nil` for `DEFAULT`.
    private var rules: [Rule?] = []

    /// - Parameter realm: the service's own realm.
    /// - Throws: `NodeError` naming the rule that cannot be parsed.
    init(_ texts: [String], realm: String) throws(NodeError) {
        self.realm = realm
        for text in texts {
            if text == "DEFAULT" {
                rules.append(nil)
                continue
            }
            do throws(DataError) { rules.append(try Self.rule(text)) } catch {
                throw NodeError(
                    "sasl.kerberos.principal.to.local.rules contains the invalid rule '\(text)': "
                        + "\(error)")
            }
        }
    }

    private static func rule(_ text: String) throws(DataError) -> Rule {
        let grammar =
            #/
            RULE:\[([0-9]+):([^\]]*)\]
            (?:\(([^)]*)\))?
            (?:s\/([^\/]*)\/([^\/]*)\/(g?))?
            \/?([LU]?)
            /#
        guard let match = text.wholeMatch(of: grammar.matchingSemantics(.unicodeScalar)),
            let parts = Int(match.1), let conversion = CaseConversion(rawValue: String(match.7))
        else {
            throw DataError("expected DEFAULT or a rule such as RULE:[2:$1](kafka)s/kafka/broker/")
        }
        var rule = Rule(parts: parts, format: String(match.2), conversion: conversion)
        if let source = match.3 { rule.pattern = try JavaBacktrackingPattern(String(source)) }
        if let source = match.4, let replacement = match.5 {
            let pattern = try JavaBacktrackingPattern(String(source))
            rule.substitution = (pattern, String(replacement), match.6 == "g")
        }
        return rule
    }

    /// Returns the user name for `alice@REALM` or `kafka/host@REALM`, or `nil` if the client must
    /// be rejected: no rule matches, or the first applicable rule fails.
    func user(of name: String) -> String? {
        let halves = Self.split(name, at: "@")
        guard halves.count == 2 else { return halves.count == 1 ? name : nil }
        let values = [halves[1]] + Self.split(halves[0], at: "/")
        guard values.count <= 3, !halves[1].unicodeScalars.contains("/") else { return nil }
        for rule in rules {
            guard let rule else {
                if values[0].hasSameBytes(as: realm) { return values[1] }
                continue
            }
            guard rule.parts == values.count - 1 else { continue }
            guard let base = Self.fill(rule.format, with: values) else { return nil }
            if let pattern = rule.pattern {
                guard let isMatch = pattern.matches(base) else { return nil }
                guard isMatch else { continue }
            }
            var user: String? = base
            if let (from, to, isGlobal) = rule.substitution {
                user = from.replacing(in: base, with: to, all: isGlobal)
            }
            guard let user, !user.unicodeScalars.contains(where: { $0 == "/" || $0 == "@" }) else {
                return nil
            }
            return rule.conversion.apply(to: user)
        }
        return nil
    }

    private static func split(_ text: String, at separator: Unicode.Scalar) -> [String] {
        text.unicodeScalars.split(separator: separator, omittingEmptySubsequences: false)
            .map { String($0) }
    }

    /// Replaces each `$N` of `format` in a single pass; `nil` if `values` has no such index.
    private static func fill(_ format: String, with values: [String]) -> String? {
        let pieces = split(format, at: "$")
        var result = pieces[0]
        for piece in pieces.dropFirst().map(\.unicodeScalars) {
            let digits = piece.prefix { $0.decimalDigit != nil }
            guard let index = Int(String(digits)), index < values.count else { return nil }
            result += values[index]
            result.unicodeScalars.append(contentsOf: piece[digits.endIndex...])
        }
        return result
    }
}
