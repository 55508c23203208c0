import KafkaText

/// A URI or relative reference, split for resolution against a base (RFC 3986, section 5).
struct URIReference {
    /// Each part includes its delimiter (`http:`, `//host`, `?query`), and is empty if absent.
    private var scheme: ArraySlice<UInt8> = []
    private var authority: ArraySlice<UInt8> = []
    private var path: ArraySlice<UInt8>
    private var query: ArraySlice<UInt8>
    /// The part after the `#`.
    let fragment: String

    private static let slash = UInt8(ascii: "/")

    init(_ text: String) {
        let bytes = Array(text.utf8)
        var rest = bytes.prefix { $0 != UInt8(ascii: "#") }
        fragment = String(decoding: bytes.dropFirst(rest.count + 1), as: UTF8.self)
        query = rest.drop { $0 != UInt8(ascii: "?") }
        rest = rest.dropLast(query.count)
        if let colon = rest.prefix(while: { $0 != Self.slash }).firstIndex(of: UInt8(ascii: ":")) {
            scheme = rest[...colon]
            rest = rest[(colon + 1)...]
        }
        if rest.starts(with: "//".utf8) {
            let end = rest.dropFirst(2).firstIndex(of: Self.slash) ?? rest.endIndex
            authority = rest[..<end]
            rest = rest[end...]
        }
        path = rest
    }

    /// The reference without its fragment.
    var resource: String {
        String(decoding: [scheme, authority, path, query].joined(), as: UTF8.self)
    }

    /// Returns the target of this reference, without its fragment. The base may itself be relative.
    func resolved(against text: String) -> String {
        guard scheme.isEmpty else { return resource }
        let base = URIReference(text)
        var target = self
        target.scheme = base.scheme
        guard authority.isEmpty else { return target.resource }
        target.authority = base.authority
        if path.isEmpty {
            target.path = base.path
            if query.isEmpty { target.query = base.query }
        } else if path.first != Self.slash {
            let root = base.authority.isEmpty ? [] : [Self.slash]
            let directory = base.path.lastIndex(of: Self.slash).map { Array(base.path[...$0]) }
            target.path = ArraySlice((directory ?? root) + path)
        }
        target.path = Self.removingDotSegments(target.path)
        return target.resource
    }

    private static func removingDotSegments(_ path: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var segments: [ArraySlice<UInt8>] = []
        let minCount = path.first == slash ? 1 : 0
        for segment in path.split(separator: slash, omittingEmptySubsequences: false) {
            if segment.elementsEqual("..".utf8) {
                if segments.count > minCount { segments.removeLast() }
            } else if !segment.elementsEqual(".".utf8) {
                segments.append(segment)
            }
        }
        return ArraySlice(segments.joined(separator: [slash]))
    }
}
