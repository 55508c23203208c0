import KafkaProtocol
import KafkaWire

/// The doubts about the logs of a restarted broker (ADR 57).
///
/// The controller stores them in the broker's registration, so they survive failovers and
/// snapshots. It removes them once no election relies on the broker's earlier incarnations.
package struct RestartFlags: OptionSet, Sendable {
    package let rawValue: Int16
    package init(rawValue: Int16) { self.rawValue = rawValue }

    /// The broker did not stop cleanly, so only a comparison of logs elects it.
    package static let crashed = RestartFlags(rawValue: 1)
    /// This incarnation has not confirmed that it found its logs intact.
    package static let unchecked = RestartFlags(rawValue: 2)
    /// An incarnation that crashed may have acknowledged records that it had not synced.
    package static let unsynced = RestartFlags(rawValue: 4)
    /// The logs may have lost records without a trace that this incarnation could find.
    package static let doubtful = RestartFlags(rawValue: 8)

    /// The supported feature whose maximum level holds the flags. Never finalized.
    static let featureName = "martlet.restart"

    /// Whether a log in which the broker finds no loss has every record that it acknowledged.
    var isTrusted: Bool { isDisjoint(with: [.unsynced, .doubtful]) }
}

extension SupportedFeatures {
    /// Registered by the Martlet nodes that send and compare log reports. Never finalized.
    package static let logReports = "martlet.log.reports"
    /// Registered by the Martlet nodes with `martlet.durability=flushed`. Never finalized.
    package static let flushed = "martlet.flushed"
}

extension BrokerRegistration {
    /// The doubts about the broker's logs; empty if there are none.
    package var restart: RestartFlags {
        RestartFlags(rawValue: features[RestartFlags.featureName]?.max ?? 0)
    }
}

extension RegisterBrokerRecord {
    /// Replaces the flags in this registration.
    mutating func setRestart(_ flags: RestartFlags) {
        let name = RestartFlags.featureName
        features.removeAll { $0.name == name }
        guard !flags.isEmpty else { return }
        features.append(
            .init(name: name, minSupportedVersion: 0, maxSupportedVersion: flags.rawValue))
    }
}

extension PartitionImage {
    /// Returns whether an election may prefer `broker` to other replicas because it once had all
    /// committed records.
    package func reliesOnPast(of broker: Int32) -> Bool {
        guard isReplicated else { return false }
        return lists.eligible.contains(broker) || lists.lastKnown.contains(broker)
            || (leader == Self.noLeader && lists.isr.contains(broker))
    }
}

extension Controller {
    /// Returns the flags for a new incarnation of a broker.
    func restartFlags(for request: BrokerRegistrationRequest, isClean: Bool) -> RestartFlags {
        let id = request.brokerID
        guard image.metadataVersion.supportsControllerRegistration,
            request.features.contains(where: { $0.name == SupportedFeatures.logReports })
        else { return [] }
        let held = image.topics.partitions(on: [id]) {
            // The replicas of a restored cluster have no directory yet, and no past to compare.
            guard $0.directory(of: id) != DirectoryID.migrating else { return false }
            return $0.reliesOnPast(of: id) || ($0.isReplicated && $0.lists.isr.contains(id))
        }.flatMap(\.partitions)
        guard !held.isEmpty else { return [] }
        guard let previous = image.brokers[id] else { return [.crashed, .unchecked, .doubtful] }
        let lacksDirectory = held.contains {
            guard let directory = $0.directory(of: id) else { return false }
            return directory != DirectoryID.unassigned && !request.logDirs.contains(directory)
        }
        var flags = previous.restart.union(.unchecked)
        if !isClean || lacksDirectory { flags.insert(.crashed) }
        if !isClean, previous.features[SupportedFeatures.flushed] == nil { flags.insert(.unsynced) }
        // Recovery erases the evidence of a loss, and an outdated clean shutdown is a rollback.
        let isRolledBack = !isClean && request.previousBrokerEpoch >= 0
        if isRolledBack || (flags.contains(.crashed) && previous.restart.contains(.unchecked)) {
            flags.insert(.doubtful)
        }
        return flags
    }

    /// Returns whether a broker that registers with `flags` stays in the ELR. A controller that
    /// does not compare logs would elect it unchecked.
    func staysEligible(_ broker: Int32, _ flags: RestartFlags, isClean: Bool) -> Bool {
        guard flags.contains(.crashed) else {
            return isClean && image.brokers[broker]?.restart.contains(.crashed) != true
        }
        return flags.isTrusted
            && image.controllers.values.allSatisfy {
                $0.features[SupportedFeatures.logReports] != nil
            }
    }

    /// Whether any broker has restart flags.
    package var hasRestartFlags: Bool {
        image.brokers.maxVersion(of: RestartFlags.featureName) != nil
    }

    /// Returns the records that remove the flags which are no longer needed. After a clean
    /// shutdown, a broker requests unfencing only if it has found its logs intact.
    package func expiredRestartFlags() -> [MetadataRecord] {
        guard hasRestartFlags else { return [] }
        return image.brokers.values.filter { broker in
            guard !broker.restart.isEmpty else { return false }
            if !broker.restart.contains(.crashed) { return !broker.isFenced }
            return image.topics.partitions(on: [broker.id]) { $0.reliesOnPast(of: broker.id) }
                .isEmpty
        }.map { amendment(of: $0, to: []) }
    }

    /// Returns the record that changes only the flags of a registration.
    func amendment(of broker: BrokerRegistration, to flags: RestartFlags) -> MetadataRecord {
        var record = broker.record(at: image.metadataVersion)
        record.setRestart(flags)
        return .registerBrokerRecord(record)
    }
}
