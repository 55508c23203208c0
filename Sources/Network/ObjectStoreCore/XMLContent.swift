/// The content of an XML document or element, as S3 and STS return them.
///
/// Elements are found by name at any depth. Those that are read have no attributes, and do not
/// contain elements of the same name. Each search takes linear time and does not recurse.
package struct XMLContent: Sendable {
    private let bytes: ArraySlice<UInt8>

    package init(_ body: [UInt8]) { bytes = body[...] }

    private init(slice: ArraySlice<UInt8>) { bytes = slice }

    /// Returns the content of the elements with the given name, in document order.
    package func elements(_ name: String, atMost limit: Int = .max) -> [XMLContent] {
        let open = Array("<\(name)>".utf8)
        let close = Array("</\(name)>".utf8)
        var found: [XMLContent] = []
        var position = bytes.startIndex
        while found.count < limit, let start = index(of: open, from: position),
            let end = index(of: close, from: start + open.count)
        {
            found.append(XMLContent(slice: bytes[start + open.count..<end]))
            position = end + close.count
        }
        return found
    }

    /// Returns the text of the first element with the given name.
    package func element(_ name: String) -> String? { elements(name, atMost: 1).first?.text }

    /// The code of an error response, which S3 may send even with status 200.
    package var errorCode: String? { elements("Error", atMost: 1).first?.element("Code") }

    /// Returns whether the content has the start of an element, which may have attributes.
    package func opens(_ name: String) -> Bool {
        index(of: Array("<\(name)".utf8), from: bytes.startIndex) != nil
    }

    /// Returns whether the content has the end tag of an element, which may have attributes.
    package func closes(_ name: String) -> Bool {
        index(of: Array("</\(name)>".utf8), from: bytes.startIndex) != nil
    }

    private func index(of tag: [UInt8], from start: Int) -> Int? {
        var position = start
        while let found = bytes[position...].firstIndex(of: UInt8(ascii: "<")) {
            if bytes[found...].starts(with: tag) { return found }
            position = found + 1
        }
        return nil
    }

    // MARK: Escapes

    private static let entities: [(name: String, scalar: Unicode.Scalar)] = [
        ("amp", "&"), ("quot", "\""), ("apos", "'"), ("lt", "<"), ("gt", ">"),
    ]
    /// The length in bytes of the longest reference, `&#x10FFFF;`.
    private static let maxReferenceBytes = 10

    /// The content with its references decoded. Amazon writes named entities; stores written in Go,
    /// such as MinIO and SeaweedFS, write numeric references such as `&#34;`.
    var text: String {
        var decoded: [UInt8] = []
        var rest = bytes
        while let start = rest.firstIndex(of: UInt8(ascii: "&")) {
            decoded += rest[..<start]
            let end = rest[start...].prefix(Self.maxReferenceBytes)
                .firstIndex(of: UInt8(ascii: ";"))
            if let end, let scalar = Self.scalar(rest[start + 1..<end]) {
                decoded += String(scalar).utf8
                rest = rest[(end + 1)...]
            } else {
                decoded.append(rest[start])
                rest = rest[(start + 1)...]
            }
        }
        return String(decoding: decoded + rest, as: UTF8.self)
    }

    private static func scalar(_ reference: ArraySlice<UInt8>) -> Unicode.Scalar? {
        guard reference.first == UInt8(ascii: "#") else {
            return entities.first { $0.name.utf8.elementsEqual(reference) }?.scalar
        }
        let isHex = reference.dropFirst().first == UInt8(ascii: "x")
        let digits = String(decoding: reference.dropFirst(isHex ? 2 : 1), as: UTF8.self)
        return UInt32(digits, radix: isHex ? 16 : 10).flatMap { Unicode.Scalar($0) }
    }

    /// Returns text escaped for use as the content of an element.
    package static func escaped(_ text: String) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            if let entity = entities.first(where: { $0.scalar == scalar }) {
                escaped += "&\(entity.name);"
            } else {
                escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
