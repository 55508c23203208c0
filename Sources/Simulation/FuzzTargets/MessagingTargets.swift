import MessagingWire

/// Fuzz targets for the connectors' MQTT and STOMP parsers.
let messagingTargets = [FuzzTarget("mqtt", fuzzMQTT), FuzzTarget("stomp", fuzzStomp)]

/// A size limit that the fuzzer's inputs can exceed.
private let limit = 200

/// Checks that parsing is independent of fragmentation, and respects the limit.
private func fuzzMQTT(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    let packets = MQTTParser(limit: limit).parse(bytes)
    require(
        packets == MQTTParser(limit: limit).parse(bytes, pieceSize: 1),
        "the packets depend on how the input was split")
    for case .publish(let message) in packets {
        require(message.payload.count <= limit && message.qos <= 2, "a message is out of range")
    }
}

/// Checks that parsing is independent of fragmentation and respects the limit, and that messages
/// survive a round trip.
private func fuzzStomp(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    let parser = StompParser(bodyLimit: limit)
    let frames = parser.parse(bytes)
    require(
        frames == parser.parse(bytes, pieceSize: 1), "the frames depend on how the input was split")
    for frame in frames {
        require(frame.body.count <= limit, "a body exceeds the limit")
        let sent = StompFrame("SEND", frame.headers, body: frame.body)
        require(parser.parse(sent.encoded) == [sent], "a frame changed in a round trip")
    }
}

/// A parser of an arbitrarily fragmented byte stream.
protocol StreamParser {
    associatedtype Element
    mutating func append(_ more: [UInt8])
    mutating func next() throws -> Element?
}

extension StreamParser {
    /// Returns the elements that a copy of the parser finds before its first error.
    func parse(_ bytes: [UInt8], pieceSize: Int = .max) -> [Element] {
        var parser = self
        var rest = bytes[...]
        var found: [Element] = []
        while !rest.isEmpty {
            parser.append(Array(rest.prefix(pieceSize)))
            rest = rest.dropFirst(pieceSize)
            do { while let element = try parser.next() { found.append(element) } } catch { break }
        }
        return found
    }
}

extension MQTTParser: StreamParser {}
extension StompParser: StreamParser {}
