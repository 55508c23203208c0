import MessagingWire

/// Fuzz targets for the connectors' AMQP 1.0 parsers.
let amqpTargets = [
    FuzzTarget("amqp-frames", fuzzFrames), FuzzTarget("amqp-message", fuzzMessage),
]

/// Checks that parsing is independent of fragmentation, and that frames survive a round trip.
private func fuzzFrames(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    let parser = AMQPParser()
    let whole = encoded(parser.parse(bytes))
    require(
        whole == encoded(parser.parse(bytes, pieceSize: 3)),
        "the decoded frames depend on how the input was split")
    for frame in whole where frame.count <= AMQPParser.frameLimit {
        require(encoded(parser.parse(frame)) == [frame], "a frame changed in a round trip")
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

extension AMQPParser: StreamParser {}
