import KafkaText
import Testing

private func bytes(_ text: String, utf16 mark: [UInt8], isBigEndian: Bool) -> [UInt8] {
    mark
        + text.utf16.flatMap { unit in
            let pair = [UInt8(unit >> 8), UInt8(unit & 0xFF)]
            return isBigEndian ? pair : pair.reversed()
        }
}

@Suite struct FileTextTests {
    private static let text = "# Größe 😀\r\na=b\r\n"

    @Test(arguments: [
        Array(text.utf8), [0xEF, 0xBB, 0xBF] + Array(text.utf8),
        bytes(text, utf16: [0xFF, 0xFE], isBigEndian: false),
        bytes(text, utf16: [0xFE, 0xFF], isBigEndian: true),
    ])
    func decodesEachFileEncoding(bytes: [UInt8]) {
        #expect(String(fileBytes: bytes) == Self.text)
    }

    @Test func fallsBackToLatin1ForInvalidUTF8() {
        #expect(String(fileBytes: [0x47, 0x72, 0xF6, 0xDF, 0x65]) == "Größe")
        // Valid UTF-8 up to a cut character.
        #expect(String(fileBytes: [0xC3, 0xB6, 0xC3]) == "Ã¶Ã")
        #expect(String(fileBytes: (0...255).map { $0 }).unicodeScalars.count == 256)
    }

    @Test func decodesTruncatedAndEmptyFiles() {
        #expect(String(fileBytes: []) == "")
        #expect(String(fileBytes: [0xEF, 0xBB, 0xBF]) == "")
        #expect(String(fileBytes: [0xFF, 0xFE]) == "")
        #expect(String(fileBytes: [0xFF, 0xFE, 0x61]) == "")
        #expect(String(fileBytes: [0xFF, 0xFE, 0x61, 0, 0x62]) == "a")
        #expect(String(fileBytes: [0xFF]) == "ÿ")
    }
}

@Suite struct TextPartsTests {
    @Test(arguments: [
        ("", ""), (" \t\r\n", ""), ("a b", "a b"), ("\r\n a b\t\u{0}", "a b"),
        // Java's `trim` leaves the white space above U+0020.
        (" \u{A0}a\u{2003} ", "\u{A0}a\u{2003}"),
        // A combining mark follows a space. Trimming works on scalars, not on characters.
        (" \u{301}a\u{301} ", "\u{301}a\u{301}"),
    ])
    func trimsAsJava(text: String, trimmed: String) {
        #expect(Array(text.javaTrimmed.unicodeScalars) == Array(trimmed.unicodeScalars))
    }

    @Test func splitsLinesAtLFAndCRAndCRLF() {
        #expect("a\nb\r\nc\rd".textLines == ["a", "b", "c", "d"])
        #expect("a\n\nb\r\r\n\r\n".textLines == ["a", "", "b", "", ""])
        #expect("".textLines == [])
        #expect("\r\n".textLines == [""])
        #expect("ä,😀\u{2028}\u{0B}\u{85}x\n".textLines == ["ä,😀\u{2028}\u{0B}\u{85}x"])
    }

    /// The expected values are what Java 17's `split` gives.
    @Test(arguments: [
        ("a,b", ["a", "b"]), ("a,b,", ["a", "b"]), ("a,,b,,,", ["a", "", "b"]),
        (",a", ["", "a"]), (",", []), (",,", []), ("", [""]), (" ,", [" "]),
        ("a\u{301},\u{301}b", ["a\u{301}", "\u{301}b"]),
    ])
    func ignoresTrailingSeparators(text: String, parts: [String]) {
        #expect(text.listParts().map(String.init) == parts)
    }

    @Test func splitsAtCustomSeparators() {
        #expect("0:1::".listParts(separator: ":") == ["0", "1"])
    }
}
