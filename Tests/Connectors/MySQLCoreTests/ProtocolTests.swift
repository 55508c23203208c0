import KafkaText
import Testing

@testable import MySQLCore

/// Returns the bytes of hexadecimal digits, which may be separated by spaces.
func hex(_ digits: String) -> ArraySlice<UInt8> {
    (Hex.decode(digits.utf8.filter { $0 != 32 }) ?? [])[...]
}

@Suite struct PacketTests {
    @Test(arguments: [0, 1, 0xff_fffe, 0xff_ffff, 0x100_0000])
    func payloadsSurviveFramingAndFragmentation(size: Int) throws {
        let payload = [UInt8](repeating: 7, count: size)
        let bytes = ClientPacket.framed(payload)
        var splitter = PacketSplitter()
        #expect(try splitter.take(Array(bytes.dropLast())).isEmpty)
        #expect(try splitter.take(Array(bytes.suffix(1))).map(\.count) == [size])
    }

    @Test func limitsThePayloadSize() throws {
        var splitter = PacketSplitter(limit: 3)
        #expect(try splitter.take(ClientPacket.framed([1, 2, 3])) == [[1, 2, 3]])
        #expect(throws: MySQLError.self) { try splitter.take([4, 0, 0, 0]) }
    }

    @Test func readsRowsWithNullAndEmptyValues() throws {
        var response = QueryResponse()
        let packets = ["02", "00000000 0161", "00000000 0162", "fe00000200", "fb00", "fe00000200"]
        let rows = try packets.compactMap { try response.take(hex($0)) }
        #expect(response.isDone && response.columns == ["a", "b"])
        #expect(rows.map { [$0[0], $0[1]] } == [[nil, ""]])
    }

    @Test func limitsTheColumnsOfAResult() throws {
        var accepted = QueryResponse()
        var rejected = QueryResponse()
        #expect(try accepted.take(hex("fc0040")) == nil)
        #expect(throws: MySQLError.self) { try rejected.take(hex("fc0140")) }
    }
}

@Suite struct HandshakeTests {
    private func greeted(
        _ encryption: MySQLHandshake.Encryption, offersTLS: Bool = false, retrievesKey: Bool = true
    ) throws -> MySQLHandshake {
        var handshake = MySQLHandshake(
            user: "u", password: "pw", encryption: encryption, retrievesPublicKey: retrievesKey)
        var greeting = Array(hex("0a 3800 01000000 0101010101010101 00"))
        greeting += hex(offersTLS ? "ffff" : "fff7") + hex("ff 0200 ffdf 15 00000000000000000000")
        greeting += [UInt8](repeating: 1, count: 12) + [0] + Array("caching_sha2_password\0".utf8)
        _ = try handshake.take(greeting[...])
        return handshake
    }

    @Test func sendsThePasswordOnlyOverTLSOrUnderThePublicKey() throws {
        var encrypted = try greeted(.preferred, offersTLS: true)
        #expect(try encrypted.take([1, 4]) == .send([0x70, 0x77, 0]))
        var plain = try greeted(.preferred)
        #expect(try plain.take([1, 4]) == .send([2]))
        #expect(try plain.take([1, 0x4b]) == .encrypt(secret: [0x71, 0x76, 1], pem: "K"))
        var withoutKey = try greeted(.disabled, retrievesKey: false)
        #expect(throws: MySQLError.self) { try withoutKey.take([1, 4]) }
        var switched = try greeted(.disabled)
        #expect(throws: MySQLError.self) {
            try switched.take([0xfe] + Array("mysql_clear_password\0".utf8)[...])
        }
    }

    @Test func rejectsAServerWithoutTLSIfItIsRequired() {
        #expect(throws: MySQLError.self) { try greeted(.required) }
    }

    @Test func limitsTheNumberOfPackets() throws {
        var handshake = try greeted(.disabled)
        for _ in 1..<MySQLHandshake.maxPackets { #expect(try handshake.take([1, 3]) == .wait) }
        #expect(throws: MySQLError.self) { try handshake.take([1, 3]) }
    }
}

@Suite struct GTIDSetTests {
    private let uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    @Test func mergesIntervalsAndSeparatesTags() throws {
        var set = try #require(GTIDSet("\(uuid.uppercased()):7:1-5:blue:2,\n\(uuid):9-10"))
        set.insert(GTID(source: uuid, number: 6))
        #expect(set.description == "\(uuid):1-7:9-10,\(uuid):blue:2-2")
        var reader = PacketReader(set.encoded[...])
        #expect(try GTIDEvents.set(&reader) == set)
        #expect(GTIDSet("\(uuid):2-7")?.isSubset(of: set) == true)
        #expect(GTIDSet("\(uuid):7-9")?.isSubset(of: set) == false)
    }

    @Test func aMariaDBPositionIncludesEarlierTransactionsOfItsDomain() throws {
        var set = try #require(GTIDSet("0-1-5,1-2-9"))
        set.insert(GTID(source: "0", serverID: 3, number: 6))
        #expect(set.description == "0-3-6,1-2-9")
        #expect(GTIDSet("0-1-5")?.isSubset(of: set) == true)
        #expect(GTIDSet("2-1-1")?.isSubset(of: set) == false)
    }

    @Test func rejectsInvalidSetsAndTooManyIntervals() {
        for text in ["x", "\(uuid):5-1", "\(uuid):1-", "0-1", "0-1-2'", "ab:1"] {
            #expect(GTIDSet(text) == nil, "\(text)")
        }
        let full = uuid + String(repeating: ":1", count: GTIDSet.maxIntervals)
        #expect(GTIDSet(full) != nil && GTIDSet(full + ":1") == nil)
    }
}
