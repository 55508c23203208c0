import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

/// Tests samples of the configs that hold grace periods, which must stay readable.
@Suite struct GracePeriodConfigTests {
    @Test func readsTheSamples() throws {
        var image = MetadataImage.empty
        let periods = "AAAAAAAAAAEAAAAAAAAAAg:60000"
        try image.replay([
            .configRecord(ConfigRecord(.topic("t"), "martlet.remote.deleting", "5000")),
            .configRecord(ConfigRecord(.allBrokers, "martlet.remote.grace.periods", periods)),
        ])
        #expect(image.markedGraceMs(of: "t") == 5000)
        #expect(image.unsavedGraceMs == [KafkaUUID(high: 1, low: 2): 60_000])
    }
}
