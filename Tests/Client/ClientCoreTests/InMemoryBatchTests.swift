import ClientCore
import KafkaRecords
import KafkaWire
import Testing

@Suite struct InMemoryBatchTests {
    @Test func keepsHeaders() {
        let headers = [
            RecordHeader(key: "trace", value: [1, 2]), RecordHeader(key: "é", value: nil),
        ]
        let records = [headers, [], headers].map {
            ProducerRecord(topic: "t", key: [7], value: [8, 9], headers: $0)
        }
        let partition = TopicPartition(topic: "t", partition: 0)
        let batch = ConsumerBatch(records, of: partition, from: Offset(0))
        #expect(batch.records.map(\.headers) == [headers, [], headers])
        #expect(batch.records.allSatisfy { $0.key == [7] && $0.value == [8, 9] })
    }
}
