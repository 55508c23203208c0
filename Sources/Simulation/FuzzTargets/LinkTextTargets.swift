import ClusterController
import KafkaWire
import NodeStatus

/// Fuzz targets for the settings, states, commands, steps and statuses of links.
let linkTextTargets = [FuzzTarget("link-text", fuzzLinkText)]

/// Checks that each value survives a round trip, unless that exceeds the size limit.
private func fuzzLinkText(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    guard text.utf8.count <= JSONFields.maxBytes / 8 else { return }
    if let state = LinkedTopic(json: text) {
        require(LinkedTopic(json: state.json) == state, "a state changed in a round trip")
    }
    if let command = LinkCommand(json: text) {
        require(LinkCommand(json: command.json) == command, "a command changed in a round trip")
    }
    let restrictions = ACLRestrictions(json: text)
    if restrictions.json.utf8.count <= JSONFields.maxBytes {
        let copy = ACLRestrictions(json: restrictions.json)
        require(copy == restrictions, "restrictions changed in a round trip")
    }
    let verdict = LinkVerdict(json: text)
    require(LinkVerdict(json: verdict.json) == verdict, "a verdict changed in a round trip")
    if let step = JSONFields(text).flatMap(LinkStep.init) {
        let copy = JSONFields(step.json(.zero)).flatMap(LinkStep.init)
        require(copy == step, "a step changed in a round trip")
    }
    let lines = text.split(separator: "\n").map(String.init)
    let statuses = BrokerLinkStatus.parse(lines)
    let copies = BrokerLinkStatus.parse(statuses.flatMap(\.entries).map(\.value))
    require(copies == statuses, "a status changed in a round trip")
    let values = Dictionary(zip(lines, lines.dropFirst())) { first, _ in first }
        .filter { $0.key.contains(".") || ["topics", "start"].contains($0.key) }
    guard let settings = try? LinkSettings(name: "fuzz", values: values) else { return }
    require(!settings.bootstrapServers.isEmpty, "a link has no source")
}
