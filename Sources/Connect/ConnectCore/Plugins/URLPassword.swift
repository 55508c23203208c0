/// A password inside a URL or a connection string:
///
///     scheme://user:PASSWORD@host            jdbc:oracle:thin:user/PASSWORD@host
///     scheme://host?a=1&password=PASSWORD    jdbc:sqlserver://host;a=1;password={PASSWORD}
///     jdbc:mysql://(host=h,password=PASSWORD)
///     host=h password=PASSWORD dbname=d      user:PASSWORD@tcp(host)/db
package struct URLPassword {
    /// The user or the parameter, with its delimiter.
    package let label: [UInt8]
    /// The position in the UTF-8 of the value.
    let range: Range<Int>

    /// The endings of the names of secret parameters, in lower case and without punctuation.
    private static let secretNames = [
        "password", "passwd", "pwd", "passphrase", "secret", "token", "apikey", "accesskey",
        "accountkey", "secretkey", "privatekey", "signature",
    ]

    /// What follows the password in a data source name of Go's MySQL driver.
    private static let goProtocol = "@tcp("

    /// Returns the passwords in a config value, in order. A variable is not a password.
    package static func all(in value: String) -> [URLPassword] {
        let text = Array(value.utf8)
        let isLibpq = text[...].isLibpqString
        let isAddress = ["://", "jdbc:", ";", goProtocol].contains { text.contains($0.utf8) }
        guard isAddress || isLibpq else { return [] }
        // A variable contains delimiters. As digits, it can be a host, a port or a user.
        var masked = text
        for range in text.variableRanges {
            masked.replaceSubrange(
                range, with: repeatElement(.init(ascii: "0"), count: range.count))
        }
        let scan = masked[...]
        let found =
            inAuthorities(scan) + inOracleURLs(scan) + inGoAddress(scan)
            + inParameters(scan, isLibpq: isLibpq)
        var all: [URLPassword] = []
        for password in found.sorted(by: { $0.range.lowerBound < $1.range.lowerBound })
        where !Array(text[password.range]).isOnlyVariables {
            if let last = all.last, password.range.lowerBound < last.range.upperBound {
                let end = max(last.range.upperBound, password.range.upperBound)
                all[all.count - 1] = Self(label: last.label, range: last.range.lowerBound..<end)
            } else {
                all.append(password)
            }
        }
        return all
    }

    /// Returns whether a config key's name marks its value as a URL, or as a list of them.
    package static func isURLKey(_ name: String) -> Bool {
        name.hasSuffix("url") || name.hasSuffix("urls")
    }

    /// Returns the passwords in a URL key's addresses that omit their scheme. Only the key's name
    /// distinguishes these from other text, such as a Kerberos principal.
    package static func inBareURLs(_ value: String, of name: String) -> [String] {
        guard isURLKey(name), !value.utf8.contains("jdbc:".utf8) else { return [] }
        func hasScheme(_ text: Substring) -> Bool { text.utf8.contains("://".utf8) }
        let addresses =
            hasScheme(value[...])
            ? value.split(separator: ",").filter { !hasScheme($0) } : [value[...]]
        return addresses.filter { $0.contains("@") && all(in: String($0)).isEmpty }
            .flatMap { address in
                let url = "http://" + address.drop { $0.isWhitespace }
                return all(in: url).map { $0.text(in: url) }
            }
    }

    /// Returns a value with each password replaced.
    package static func replacing(in value: String, with replacement: (URLPassword) -> [UInt8])
        -> String
    {
        var text = Array(value.utf8)
        for (range, new) in all(in: value).map({ ($0.range, replacement($0)) }).reversed() {
            text.replaceSubrange(range, with: new)
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Returns the password, given the value in which it was found.
    package func text(in value: String) -> String {
        String(decoding: Array(value.utf8)[range], as: UTF8.self)
    }

    private static func inAuthorities(_ text: ArraySlice<UInt8>) -> [URLPassword] {
        text.split(separator: "://".utf8, omittingEmptySubsequences: false).dropFirst().compactMap {
            let user = $0.prefix(before: ":/?#;[( ")
            guard $0.dropFirst(user.count).first == UInt8(ascii: ":") else { return nil }
            let rest = $0.dropFirst(user.count + 1)
            let port = rest.prefix(before: "/?#;,\"' ")
            guard port.isEmpty || !port.allSatisfy(\.isDigit) else { return nil }
            return beforeHost(rest, label: user + [UInt8(ascii: ":")])
        }
    }

    private static func inOracleURLs(_ text: ArraySlice<UInt8>) -> [URLPassword] {
        text.split(separator: "jdbc:oracle:".utf8, omittingEmptySubsequences: false).dropFirst()
            .compactMap {
                let user = $0.prefix(before: "/@")
                guard $0.dropFirst(user.count).first == UInt8(ascii: "/") else { return nil }
                let rest = $0.dropFirst(user.count + 1)
                let label = Array(user) + [UInt8(ascii: "/")]
                return rest.quoted.map { URLPassword(label: label, range: $0.indices) }
                    ?? beforeHost(rest, label: label)
            }
    }

    private static func inGoAddress(_ text: ArraySlice<UInt8>) -> [URLPassword] {
        let user = text.prefix(before: ":")
        guard !text.contains("://".utf8),
            let end = text.ranges(of: goProtocol.utf8).last?.lowerBound, user.endIndex < end
        else { return [] }
        return [URLPassword(label: Array(text[...user.endIndex]), range: user.endIndex + 1..<end)]
    }

    /// Returns the start of `text` up to the `@` before a host. Users do not always escape the
    /// characters of a password, so it may contain `@` and `/`.
    private static func beforeHost(_ text: ArraySlice<UInt8>, label: [UInt8]) -> URLPassword? {
        let at = UInt8(ascii: "@")
        guard let first = text.prefix(before: "\n").firstIndex(of: at) else { return nil }
        let end = text[first...].prefix(before: "/?;\" \n").lastIndex(of: at) ?? first
        return URLPassword(label: label, range: text.startIndex..<end)
    }

    private static func inParameters(_ text: ArraySlice<UInt8>, isLibpq: Bool) -> [URLPassword] {
        text.indices.filter { text[$0] == UInt8(ascii: "=") }.compactMap { equals in
            let before = text[..<equals].lastIndex { !$0.isInName }
            let name = text[(before.map { $0 + 1 } ?? text.startIndex)..<equals]
            let letters = String(decoding: name.filter(\.isLetter), as: UTF8.self).lowercased()
            guard
                secretNames.contains(where: letters.hasSuffix) || ["pass", "sig"].contains(letters)
            else { return nil }
            let rest = text[(equals + 1)...]
            let ends =
                switch before.map({ Unicode.Scalar(text[$0]) }) {
                case "?", "&": "&"
                case "(", ",": ")"
                default: ";"
                }
            let value = isLibpq ? rest.libpqValue : rest.quoted ?? rest.prefix(before: ends)
            return URLPassword(label: Array(text[name.startIndex...equals]), range: value.indices)
        }
    }
}

extension [UInt8] {
    /// The positions of the config provider variables, such as `${file:/path:key}`.
    fileprivate var variableRanges: [Range<Int>] {
        var ranges: [Range<Int>] = []
        var rest = self[...]
        while let start = rest.firstRange(of: "${".utf8)?.lowerBound,
            let end = rest[start...].firstIndex(of: UInt8(ascii: "}"))
        {
            if rest[start..<end].contains(UInt8(ascii: ":")) { ranges.append(start..<end + 1) }
            rest = rest[(end + 1)...]
        }
        return ranges
    }

    /// The pieces of the text that are not variables.
    package var literals: [String] {
        let bounds = [0] + variableRanges.flatMap { [$0.lowerBound, $0.upperBound] } + [count]
        return stride(from: 0, to: bounds.count, by: 2).map {
            String(decoding: self[bounds[$0]..<bounds[$0 + 1]], as: UTF8.self)
        }
    }

    /// Whether the text is empty, or has nothing but variables and the delimiters around them.
    package var isOnlyVariables: Bool {
        var rest = self
        for range in variableRanges.reversed() { rest.removeSubrange(range) }
        return isEmpty || rest.count < count && rest.allSatisfy(":{}\"' ".utf8.contains)
    }
}

extension ArraySlice<UInt8> {
    /// Returns the bytes before the first one of `ends`.
    fileprivate func prefix(before ends: String) -> Self { prefix { !ends.utf8.contains($0) } }

    /// Whether the text is PostgreSQL's list of `keyword=value` pairs with spaces between them.
    fileprivate var isLibpqString: Bool {
        let keyword = prefix { $0.isInName }
        return dropFirst(keyword.count).first == UInt8(ascii: "=")
            && !prefix(before: " ").contains(UInt8(ascii: ";"))
            && [" host=", " hostaddr=", " dbname=", " user=", " password="].contains {
                contains($0.utf8)
            }
    }

    /// The value of such a pair that the text starts with. A backslash escapes the next byte.
    fileprivate var libpqValue: Self {
        let isQuoted = first == UInt8(ascii: "'")
        var index = isQuoted ? startIndex + 1 : startIndex
        while index < endIndex, self[index] != (isQuoted ? UInt8(ascii: "'") : UInt8(ascii: " ")) {
            index += self[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return self[..<Swift.min(isQuoted ? index + 1 : index, endIndex)]
    }

    /// The value in quotes or braces that the text starts with, including them. Inside it, the
    /// closing character is doubled.
    fileprivate var quoted: Self? {
        guard let first, "{\"'".utf8.contains(first) else { return nil }
        let close = first == UInt8(ascii: "{") ? UInt8(ascii: "}") : first
        var rest = dropFirst()
        while let end = rest.firstIndex(of: close) {
            rest = rest[(end + 1)...]
            guard rest.first == close else { return self[...end] }
            rest = rest.dropFirst()
        }
        return nil
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
    fileprivate var isLetter: Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self | 0x20) }
    fileprivate var isInName: Bool { isLetter || isDigit || "._-".utf8.contains(self) }
}
