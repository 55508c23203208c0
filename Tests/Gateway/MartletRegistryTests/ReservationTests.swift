import MartletRegistry
import NodeStatus
import Testing

@Suite struct ReservationTests {
    private func reserve(_ registry: inout TestRegistry, _ takeover: TopicTakeover) throws {
        for record in registry.state.reservations(after: takeover) {
            try registry.append(
                String(decoding: record.key, as: UTF8.self),
                record.value.map { String(decoding: $0, as: UTF8.self) })
        }
    }

    private func expectID(_ id: Int, _ subject: String, in registry: inout TestRegistry) throws {
        let schema = #"{"type":"fixed","name":"F","size":\#(id)}"#
        try registry.expect(
            "POST /subjects/\(subject)/versions", schemaBody(schema), "…\"id\":\(id)")
    }

    @Test func eachTakeoverSkipsIDsOnceInEveryContext() throws {
        var registry = TestRegistry()
        try expectID(1, ":.old:a", in: &registry)
        let first = TopicTakeover(name: "first", generation: 1)
        try reserve(&registry, first)
        registry = try registry.reread(isCompacted: true)
        #expect(registry.state.reservations(after: first).isEmpty)
        try expectID(10_001, "b", in: &registry)
        try expectID(10_002, ":.old:b", in: &registry)
        try expectID(10_001, ":.new:b", in: &registry)
        try reserve(&registry, TopicTakeover(name: "second", generation: 2))
        registry = try registry.reread(isCompacted: true)
        try expectID(30_002, "c", in: &registry)
        try expectID(30_003, ":.old:c", in: &registry)
    }

    @Test func onlyAFirstPromotionNeedsNoGap() {
        var state = LinkedTopic(
            link: "a", linkID: .zero, phase: .promoted, sourceClusterID: "c", sourceTopicID: .zero)
        #expect(TopicTakeover(state) == nil)
        state.isForced = true
        #expect(TopicTakeover(state) != nil)
        state.isForced = false
        state.generation = 2
        #expect(TopicTakeover(state) != nil)
    }
}
