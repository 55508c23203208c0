import KafkaText
import Testing

@Suite struct UTF8ComparisonTests {
    /// Canonically equivalent pairs. The last one has the same length in bytes.
    private static let pairs = [
        ("Jos\u{E9}", "Jose\u{301}"), ("Kafka", "\u{212A}afka"), ("a;b", "a\u{37E}b"),
        ("`", "\u{1FEF}"), ("a long name, Kafka", "a long name, \u{212A}afka"),
        ("q\u{323}\u{307}", "q\u{307}\u{323}"),
    ]

    private struct Named: Hashable {
        @ComparedByBytes var name = ""
        @ComparedByBytes var alias: String?
        @ComparedByBytes var tags: [String] = []
    }

    @Test(arguments: pairs) func equivalentStringsDiffer(_ first: String, _ second: String) {
        #expect(first == second)
        #expect(first.mayHaveEquivalentSpelling && second.mayHaveEquivalentSpelling)
        #expect(!first.hasSameBytes(as: second) && !second.hasSameBytes(as: first))
        #expect(second.hasSameBytes(as: String(decoding: second.utf8, as: UTF8.self)))
        #expect((UTF8Key(first) < UTF8Key(second)) != (UTF8Key(second) < UTF8Key(first)))
        let values = [first, second, first].flatMap {
            [Named(name: $0), Named(alias: $0), Named(tags: [$0])]
        }
        #expect(Set(values).count == 6)
        #expect(UTF8Dictionary(grouping: [first, second, first]) { $0 }[first]?.count == 2)
        #expect(!UTF8Set([first]).union([second]).isSubset(of: [first]))
    }

    @Test func otherASCIIHasOneSpelling() {
        #expect(!"user-1.k_@".mayHaveEquivalentSpelling)
    }

    @Test func splitsAtScalarsInsideCharacters() {
        let parts = "a\u{600},\u{301}b,,c".splitScalars(separator: ",").map(String.init)
        #expect(parts.hasSameBytes(as: ["a\u{600}", "\u{301}b", "c"]))
        #expect("a\u{37E}b".splitScalars(separator: ";").count == 1)
        #expect("n=\u{338}x".droppingBytePrefix("n=") == "\u{338}x")
        #expect("\u{212A}=x".droppingBytePrefix("K=") == nil)
    }
}
