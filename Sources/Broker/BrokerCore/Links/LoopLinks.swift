import ClusterController
import ClusterLinks
import KafkaWire
import NodeStatus
import PartitionCells

/// Runs the `LinkAgent` of each link that belongs to one event loop (ADR 66). A loop creates it
/// with the first link or dry run.
final class LoopLinks {
    let host: LoopLinkHost
    private var agents: [String: (id: KafkaUUID, agent: LinkAgent)] = [:]

    init(_ loop: BrokerLoop) { host = LoopLinkHost(loop) }

    /// Starts, updates and stops the agents according to the loop's view.
    func viewChanged(on loop: BrokerLoop) {
        let links = loop.view.links.links
        let board = loop.view.linkBoard
        for (name, entry) in agents where links[name]?.id != entry.id {
            entry.agent.stop()
            agents[name] = nil
            board?.remove(name, id: entry.id)
        }
        guard loop.view.image.brokers[loop.view.settings.nodeID.rawValue] != nil else { return }
        for (name, link) in links.sorted(by: { $0.key < $1.key })
        where link.id.low % UInt64(max(1, loop.limits.loopCount)) == loop.index {
            if let known = agents[name] {
                known.agent.viewChanged()
            } else {
                let agent = LinkAgent(link, host: host) { board?.publish($0, of: link.id) }
                agents[name] = (link.id, agent)
            }
        }
    }
}

/// The latest status of each link on this broker. Any thread may use it.
final class LinkBoard: @unchecked Sendable {
    // Sendable: `statuses` is accessed only with `lock` held.
    private let lock: any PartitionLock
    private var statuses: [String: (id: KafkaUUID, status: BrokerLinkStatus)] = [:]

    init(lock: any PartitionLock) { self.lock = lock }

    func publish(_ status: BrokerLinkStatus, of id: KafkaUUID) {
        lock.locked { statuses[status.link] = (id, status) }
    }

    /// Drops the status of a deleted link, unless a new one has its name.
    func remove(_ name: String, id: KafkaUUID) {
        lock.locked { if statuses[name]?.id == id { statuses[name] = nil } }
    }

    /// Returns the statuses of the links that exist, in order of name.
    func statuses(in configured: ConfiguredLinks) -> [BrokerLinkStatus] {
        var found = lock.locked { statuses }.filter { configured.links[$0.key]?.id == $0.value.id }
            .map(\.value.status)
        for (name, finding) in configured.unreadable {
            var status = BrokerLinkStatus(link: name)
            status.findings = [finding]
            found.append(status)
        }
        return found.sorted { $0.link < $1.link }
    }
}

extension BrokerView {
    /// Returns this broker's status of all links, or of one link and some of its topics.
    package func linkStatuses(link: String? = nil, topics: [String] = []) -> [BrokerLinkStatus] {
        let names = Set(topics)
        return (linkBoard?.statuses(in: links) ?? []).compactMap { status in
            guard link ?? status.link == status.link else { return nil }
            var status = status
            if !names.isEmpty {
                status.partitions.removeAll { !names.contains($0.partition.topic) }
            }
            return status
        }
    }
}
