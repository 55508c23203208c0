import KafkaWire
import NodeStatus

/// The fuzz target for the reports of table writers.
let tableStatusTargets = [FuzzTarget("table-status", fuzzTableStatus)]

/// Checks that a report survives a round trip, unless that could exceed the size limit.
private func fuzzTableStatus(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    guard let status = TableStatus(json: text), text.utf8.count <= TableStatus.maxBytes / 8 else {
        return
    }
    require(TableStatus(json: status.json) == status, "a status changed in a round trip")
}
