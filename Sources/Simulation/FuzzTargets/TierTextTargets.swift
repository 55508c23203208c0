import KafkaWire
import NodeStatus
import RemoteLog
import ReplicaComparison

/// Fuzz targets for the status of a tiered partition and for `martlet.remote.source.topic`, and
/// for the messages and the findings of replica comparisons.
let tierTextTargets = [
    FuzzTarget("tier-text", fuzzTierText), FuzzTarget("comparison-text", fuzzComparisonText),
]

/// Checks that each value survives a round trip.
private func fuzzComparisonText(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    // Escapes and omitted members can make the text of a value longer than its input.
    if text.utf8.count < ComparisonRequest.maxBytes / 8 {
        if let request = ComparisonRequest(text) {
            require(ComparisonRequest(request.text) == request, "a request changed in a round trip")
        }
        if let reply = ComparisonReply(text) {
            require(ComparisonReply(reply.text) == reply, "a reply changed in a round trip")
        }
    }
    guard let findings = ComparisonFindings(parsing: input.toArray()) else { return }
    require(
        ComparisonFindings(parsing: findings.bytes) == findings, "findings changed in a round trip")
}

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
