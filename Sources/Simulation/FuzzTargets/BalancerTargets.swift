import ClusterBalancer
import ClusterController
import KafkaText
import NodeStatus

/// The fuzz target for the balancer's state, steps, load reports and status.
let balancerTargets = [FuzzTarget("balancer-text", fuzzBalancerText)]

/// Checks that each value survives a round trip, unless that could exceed the size limit. Each line
/// is one entry of a report or a status.
private func fuzzBalancerText(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    let lines = text.split(separator: "\n").map(String.init)
    let state = BalancerState(json: text)
    let step = BalancerStep(json: text)
    let load = BrokerLoad(entries: lines)
    let status = BalancerStatus(entries: lines)
    for state in [state, step?.state].compactMap(\.self) { checkMoves(of: state) }
    if let load { checkSizes(of: load) }
    guard text.utf8.count <= JSONFields.maxBytes / 8 else { return }
    if let state {
        let copy = BalancerState(json: state.json.description)
        require(copy == state, "a state changed in a round trip")
    }
    if let step { require(BalancerStep(json: step.json) == step, "a step changed in a round trip") }
    if let load {
        let copy = BrokerLoad(entries: load.entries.map(\.value))
        require(copy == load, "a report changed in a round trip")
    }
    if let status {
        let copy = BalancerStatus(entries: status.entries.map(\.value))
        require(copy == status, "a status changed in a round trip")
    }
}

/// Checks the properties on which the controller relies.
private func checkMoves(of state: BalancerState) {
    require(Set(state.moves.map(\.partition)).count == state.moves.count, "a partition moves twice")
    require(state.revision < .max && state.interventions < .max, "a counter cannot increase")
    for move in state.moves {
        require(!move.to.isEmpty, "a move leaves no replica")
        require(Set(move.to).count == move.from.count, "a move changes the replication factor")
        require(move.bytesPerSecond >= 0, "a move has a negative rate")
    }
}

/// Checks the ranges on which the planner relies.
private func checkSizes(of load: BrokerLoad) {
    for disk in load.directories {
        require(disk.totalBytes > 0, "a disk has no size")
        require(0...disk.totalBytes ~= disk.usableBytes, "a disk's free space is out of range")
    }
    for replica in load.replicas.values {
        require(min(replica.size, replica.bytesIn, replica.bytesOut) >= 0, "a counter is negative")
    }
}
