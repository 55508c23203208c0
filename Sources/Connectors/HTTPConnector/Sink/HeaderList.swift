import MartletConnect

/// HTTP headers parsed from the config format `Name: value|Other: value`.
struct HeaderList {
    private(set) var headers: [(String, String)] = []

    /// - Throws: `DataError` if a header has no name or contains a line break.
    init(_ text: String, separator: String) throws(DataError) {
        let parts = separator.isEmpty ? [text[...]] : text.split(separator: separator)
        for part in parts where !part.allSatisfy(\.isWhitespace) {
            guard let colon = part.firstIndex(of: ":"),
                case let name = part[..<colon].filter({ !$0.isWhitespace }), !name.isEmpty,
                !part.contains(where: \.isNewline)
            else { throw DataError("expected headers in the form Name: value") }
            let value = part[part.index(after: colon)...].drop(while: \.isWhitespace)
            headers.append((name, String(value)))
        }
    }

    func contains(_ name: String) -> Bool {
        headers.contains { $0.0.lowercased() == name.lowercased() }
    }
}
