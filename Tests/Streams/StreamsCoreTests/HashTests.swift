import Testing

@testable import StreamsCore

@Suite struct HashTests {
    /// By the reference implementation, with Kafka Streams' seed.
    @Test(
        arguments: [
            ("", 0x9d27_64a0_18e3_2942, 0x8c3c_f3b0_3593_8518),
            ("a", 0x3361_634e_7e0f_5188, 0xe9c7_dda2_4eae_326b),
            ("hello", 0x30bf_b4f3_9919_e764, 0x566a_ea85_7401_d1c6),
            ("0123456789abcdef", 0x1a6e_941e_c6a7_6967, 0xd7d8_2808_f505_d6b1),
            ("0123456789abcdefXYZ", 0xbb31_fe14_c8ec_1d0e, 0x325a_a157_c895_f535),
        ] as [(String, UInt64, UInt64)])
    func murmur3MatchesKnownValues(text: String, high: UInt64, low: UInt64) {
        #expect(Murmur3(of: Array(text.utf8)) == Murmur3(high: high, low: low))
    }
}
