import KafkaText
import Testing

struct UTF8KeyTests {
    let composed = "Jos\u{e9}"
    let decomposed = "Jose\u{301}"

    @Test func equivalentStringsAreDistinctKeys() {
        #expect(composed == decomposed)
        #expect(UTF8Key(composed) != UTF8Key(decomposed))
        #expect(UTF8Key(decomposed) < UTF8Key(composed))
        #expect(UTF8Key("K") != UTF8Key("\u{212a}"))
        #expect(!composed.hasSameBytes(as: decomposed))
        #expect(![composed].containsBytes(of: decomposed))
    }

    @Test func prefixesAreComparedByBytes() {
        #expect(decomposed.hasBytePrefix("Jose"))
        #expect(!decomposed.hasBytePrefix(composed))
    }

    @Test func dictionaryKeepsEquivalentKeysApart() {
        var counts: UTF8Dictionary<Int> = [composed: 1]
        counts[decomposed, default: 10] += 1
        #expect(counts.sortedByKey().map(\.value) == [11, 1])
        counts.removeValue(forKey: composed)
        #expect(counts[composed] == nil)
        #expect(counts[decomposed] == 11)
    }

    @Test func setKeepsEquivalentMembersApart() {
        var names: UTF8Set = [composed]
        #expect(!names.contains(decomposed))
        let isNew = names.insert(decomposed).inserted
        #expect(isNew)
        #expect(names.sortedByBytes().map(\.utf8.count) == [6, 5])
        #expect(names.subtracting([composed]).map(\.utf8.count) == [6])
    }
}
