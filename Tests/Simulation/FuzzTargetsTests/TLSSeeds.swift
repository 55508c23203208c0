extension Seeds {
    /// Streams of TLS 1.3 records with every kind of content, for a server and for a client.
    static let tlsRecords: [[UInt8]] = {
        func record(_ plaintext: [UInt8]) -> [UInt8] {
            let header: [UInt8] = [23, 3, 3, 0, UInt8(plaintext.count + 16)]
            return header + plaintext + [UInt8](repeating: 0xEE, count: 16)
        }
        let ticket: [UInt8] = [4, 0, 0, 14] + [UInt8](repeating: 1, count: 14)
        let server: [[UInt8]] = [
            [1, 2, 23], [3, 23, 0, 0], [23], [24, 0, 0, 1, 1, 22], [1, 0, 21],
        ]
        let client: [[UInt8]] = [ticket + [24, 0, 22], [0, 1, 0, 22], [1, 90, 21], [2, 48, 21]]
        return [[0, 6] + server.flatMap(record), [1, 0] + client.flatMap(record)]
    }()
}
