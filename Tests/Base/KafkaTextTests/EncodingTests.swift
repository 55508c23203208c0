import KafkaText
import Testing

@Suite struct EncodingTests {
    @Test func hexRoundTripsEveryByte() {
        let bytes = Array(UInt8.min...UInt8.max)
        #expect(Hex.decode(Hex.encode(bytes).utf8) == bytes)
        #expect(Hex.decode(Hex.encode(bytes, uppercase: true).utf8) == bytes)
        #expect(Hex.encode([0x0a, 0xf1]) == "0af1")
        #expect(Hex.encode(number: UInt16(0xab), uppercase: true) == "00AB")
        #expect(Hex.uuid(UInt8(0)..<16) == "00010203-0405-0607-0809-0a0b0c0d0e0f")
    }

    @Test(arguments: ["a", "abc", "+1", "0g", "\u{ff11}1"])
    func rejectsInvalidHex(text: String) { #expect(Hex.decode(text.utf8) == nil) }

    @Test(arguments: [
        (Base64.Variant.standard, "+/8="), (.urlSafe, "-_8="), (.urlSafeUnpadded, "-_8"),
    ])
    func base64VariantsRoundTrip(variant: Base64.Variant, text: String) {
        #expect(Base64.encode([0xfb, 0xff], as: variant) == text)
        #expect(Base64.decodeAnyVariant(text) == [0xfb, 0xff])
        for other in [Base64.Variant.standard, .urlSafe, .urlSafeUnpadded] where other != variant {
            #expect(Base64.decode(text, as: other) == nil)
        }
        for count in 0..<8 {
            let bytes = [UInt8](repeating: 0xfb, count: count)
            #expect(Base64.decode(Base64.encode(bytes, as: variant), as: variant) == bytes)
        }
    }

    @Test(arguments: ["A", "A===", "AA=A", "AB==", "AAAA==", "====", "AA A"])
    func rejectsInvalidBase64(text: String) {
        #expect(Base64.decode(text) == nil)
        #expect(Base64.decodeAnyVariant(text) == nil)
    }

    @Test func percentEncodingKeepsOnlyUnreservedCharacters() {
        #expect(PercentEncoding.encode("aZ9-._~ /:\u{e9}") == "aZ9-._~%20%2F%3A%C3%A9")
        #expect(PercentEncoding.encode("a/b:c", keeping: "/") == "a/b%3Ac")
    }

    @Test func lenientPercentDecodingKeepsMalformedEscapes() {
        #expect(PercentEncoding.decodeLeniently("%41+%zz%4") == "A+%zz%4")
        #expect(PercentEncoding.decodeLeniently("a+%2B%ff", plusIsSpace: true) == "a +\u{fffd}")
    }

    @Test func jsonLiteralsKeepTheirOrder() {
        let value: JSONValue = [
            "z": "\(1)\n", "a": [true, .stringOrNull(nil), .double(1e7), .double(.nan)],
        ]
        #expect(value.description == #"{"z":"1\n","a":[true,null,1.0E7,"NaN"]}"#)
    }

    @Test func jsonDocumentErrorsNameTheLine() {
        let error = #expect(throws: DataError.self) {
            try JSONValue(parsingDocument: "{\n\"a\": 1\n\"b\": 2\n}")
        }
        #expect(error?.description.hasSuffix(#"in line 3, near '"b": 2'"#) == true)
    }
}
