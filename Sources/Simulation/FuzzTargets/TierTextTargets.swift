import KafkaWire
import RemoteLog
import TierStatus

/// Fuzz targets for the status of a tiered partition and for `martlet.remote.source.topic`.
let tierTextTargets = [FuzzTarget("tier-text", fuzzTierText)]

/// Checks that both values survive a round trip.
private func fuzzTierText(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    let source = SourceTopic(text)
    require(SourceTopic(source.description) == source, "a source topic changed in a round trip")
    require(source.id != nil || source.name == text, "a name without an ID was shortened")
    guard let status = PartitionTierStatus(json: text) else { return }
    require(PartitionTierStatus(json: status.json) == status, "a status changed in a round trip")
    let numbers = [status.remoteBytes ?? 0, status.copyBytes, status.lagBytes, status.lagMs]
    require(numbers.allSatisfy { $0 >= 0 }, "a status has a negative number")
}
