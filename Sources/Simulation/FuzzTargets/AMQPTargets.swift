import AMQPWire

/// Fuzz targets for the connectors' AMQP 1.0 parsers.
let amqpTargets = [
    FuzzTarget("amqp-frames", fuzzFrames), FuzzTarget("amqp-message", fuzzMessage),
]

/// Checks that parsing is independent of fragmentation, and that frames survive a round trip.
private func fuzzFrames(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    func pieces(_ size: Int, _ bytes: [UInt8]) -> [AMQPParser.Piece] {
        var parser = AMQPParser()
        var found: [AMQPParser.Piece] = []
        for start in stride(from: 0, to: bytes.count, by: size) {
            parser.append(Array(bytes[start..<min(bytes.count, start + size)]))
            do { while let piece = try parser.next() { found.append(piece) } } catch {
                return found
            }
        }
        return found
    }
    let whole = encoded(pieces(max(1, bytes.count), bytes))
    require(
        whole == encoded(pieces(3, bytes)), "the decoded frames depend on how the input was split")
    for frame in whole where frame.count <= AMQPParser.frameLimit {
        require(encoded(pieces(frame.count, frame)) == [frame], "a frame changed in a round trip")
    }
}

/// Encodes frames for comparison as bytes, because NaN does not equal itself.
private func encoded(_ pieces: [AMQPParser.Piece]) -> [[UInt8]] {
    pieces.compactMap { piece in
        if case .frame(let frame) = piece { frame.encoded } else { nil }
    }
}

/// Checks that a message survives a round trip.
private func fuzzMessage(_ bytes: RawSpan) {
    guard let written = try? AMQPMessage(bytes.toArray()).encoded else { return }
    require((try? AMQPMessage(written))?.encoded == written, "a message changed in a round trip")
}
