import KafkaWire

/// A seeded random stream for one part of a world, so that its draws do not affect other parts.
final class Draws {
    private var random: SplitMix64

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    func next() -> UInt64 { random.next() }
    func draw(_ range: ClosedRange<Int64>) -> Int64 { Int64.random(in: range, using: &random) }
    func chance(_ percent: Int64) -> Bool { percent > 0 && draw(1...100) <= percent }
    func pick<Element>(_ all: [Element]) -> Element? {
        all.isEmpty ? nil : all[Int(draw(0...Int64(all.count - 1)))]
    }
    /// Returns `count` of the elements, in random order.
    func pick<Element>(_ count: Int, of all: [Element]) -> [Element] {
        Array(all.shuffled(using: &random).prefix(count))
    }
}
