import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// Tests that responses are the same whether their bytes are copied or received in place.
@Suite struct PeerResponseReaderTests {
    @Test(arguments: [1, 2, 5, 13, 100]) func bodiesMayBeReceivedInPlace(step: Int) throws {
        let body = (1...60).map { UInt8($0) }
        // The correlation id is the header's version. The last header has a tagged field.
        let headers: [[UInt8]] = [[0, 0, 0, 0], [0, 0, 0, 1, 0], [0, 0, 0, 1, 1, 9, 1, 7]]
        var rest: ArraySlice<UInt8> = []
        for header in headers {
            rest += [0, 0, 0, UInt8(header.count + body.count)]
            rest += header + body
        }
        var reader = PeerResponseReader(limit: 100)
        var bodies = [[UInt8]]()
        var inPlace = 0
        func add(_ bytes: [UInt8]) throws {
            try reader.add(
                bytes.span.bytes, header: { Int16($0) },
                response: {
                    bodies.append($0)
                    return true
                })
        }
        while !rest.isEmpty {
            try add(Array(rest.prefix(step)))
            rest = rest.dropFirst(step)
            guard reader.missingBodyBytes > 0 else { continue }
            reader.fill { space in
                let part = rest.prefix(min(step, space.count))
                space.copyBytes(from: part)
                rest = rest.dropFirst(part.count)
                inPlace += part.count
                return part.count
            }
            try add([])
        }
        #expect(bodies == [body, body, body] && inPlace > 0)
    }
}
