import KafkaProtocol
package import KafkaWire

/// The outcome of one request: the response frame or an error.
package struct Completion<Tag> {
    /// The value that the sender attached to the request, to recognize its outcome.
    package var tag: Tag
    /// The node that the request was sent to.
    var node: NodeKey
    var apiKey: APIKey
    /// The API version of the request and the response.
    var version: Int16
    var result: Result<[UInt8], ClientError>

    /// Decodes the response. Its record ranges refer to the frame in `result`.
    func decode<R: KafkaRequest>(_: R.Type) throws(ClientError) -> R.Response {
        let frame = try result.get()
        do throws(WireError) {
            // Safe because `UInt8` has no padding.
            var reader = unsafe WireReader(frame.span.bytes)
            reader.maxArrayElements = WireLimits.responseArrayElements
            _ = try ResponseHeader(
                from: &reader, version: R.apiKey.responseHeaderVersion(for: version))
            return try R.Response(from: &reader, version: version)
        } catch {
            throw .malformedResponse(
                "cannot decode \(R.apiKey.name) v\(version) from \(node): \(error)")
        }
    }
}

/// Identifies a broker by id, or a bootstrap address whose broker id is unknown.
package enum NodeKey: Hashable, Comparable, CustomStringConvertible {
    case bootstrap(Int)
    case broker(BrokerID)
    /// A dedicated connection to a group or transaction coordinator, whose slow responses would
    /// otherwise block other requests.
    case coordinator(BrokerID)

    package static func < (a: NodeKey, b: NodeKey) -> Bool {
        a.rank < b.rank
    }
    private var rank: (Int, Int) {
        switch self {
        case .bootstrap(let index): (0, index)
        case .broker(let id): (1, Int(id.rawValue))
        case .coordinator(let id): (2, Int(id.rawValue))
        }
    }

    /// The broker's id, if known.
    var broker: BrokerID? {
        switch self {
        case .bootstrap: nil
        case .broker(let id), .coordinator(let id): id
        }
    }

    package var description: String {
        switch self {
        case .bootstrap(let index): "bootstrap server \(index + 1)"
        case .broker(let id), .coordinator(let id): "broker \(id)"
        }
    }
}
