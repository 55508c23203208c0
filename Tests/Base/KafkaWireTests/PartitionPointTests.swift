import KafkaWire
import Testing

@Suite struct PartitionPointTests {
    @Test func agreesWithLinearSearchInEverySlice() {
        let numbers = [1, 3, 3, 3, 4, 7]
        for start in 0...numbers.count {
            for end in start...numbers.count {
                let slice = numbers[start..<end]
                for target in 0...8 {
                    let expected = slice.firstIndex { $0 >= target } ?? end
                    #expect(slice.partitionPoint { $0 < target } == expected)
                }
            }
        }
    }
}
