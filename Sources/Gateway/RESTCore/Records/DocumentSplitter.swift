/// Splits a stream of concatenated JSON documents that arrives in pieces of any size. It tracks
/// only brackets and quotes; the document's parser validates the rest.
public struct DocumentSplitter: Sendable {
    /// The maximum size of a document in bytes.
    public let limit: Int
    /// The incomplete document.
    private var document: [UInt8] = []
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    public init(limit: Int) { self.limit = limit }

    /// The size in bytes of the incomplete document that is buffered.
    package var bufferedBytes: Int { document.count }

    /// Consumes the next piece and returns the documents that it completes.
    ///
    /// - Throws: 413 for a document over the limit; 400 for one that is not an object.
    public mutating func take(_ chunk: some Sequence<UInt8>) throws(RESTError) -> [[UInt8]] {
        var documents: [[UInt8]] = []
        for byte in chunk {
            if depth == 0 {
                if byte <= 0x20 || byte == UInt8(ascii: ",") { continue }
                guard byte == UInt8(ascii: "{") else { throw notAnObject(byte) }
            }
            document.append(byte)
            guard document.count <= limit else {
                throw RESTError(
                    413, "A record exceeds the gateway's limit of \(limit) bytes")
            }
            step(byte)
            guard depth == 0 else { continue }
            documents.append(document)
            document = []
        }
        return documents
    }

    private mutating func step(_ byte: UInt8) {
        if isInString {
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\\") {
                isEscaped = true
            } else if byte == UInt8(ascii: "\"") {
                isInString = false
            }
            return
        }
        switch byte {
        case UInt8(ascii: "\""): isInString = true
        case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
        case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
        default: break
        }
    }

    private func notAnObject(_ byte: UInt8) -> RESTError {
        let found = Unicode.Scalar(byte).escaped(asASCII: true)
        return RESTError(
            400,
            "Expected a record in the request body, found '\(found)'. Send a sequence of "
                + "{\"value\":{…}} objects")
    }

    /// Checks that the last document is complete.
    ///
    /// - Throws: 400.
    public func end() throws(RESTError) {
        guard depth == 0 else {
            throw RESTError(
                400,
                "The request body ends in the middle of a record. Check for a missing closing "
                    + "bracket")
        }
    }
}
