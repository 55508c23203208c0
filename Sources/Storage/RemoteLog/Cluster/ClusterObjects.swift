import KafkaText
import KafkaWire

/// The objects below `martlet/cluster/`, as far as their keys describe them. Unknown keys are
/// ignored.
package struct ClusterObjects: Sendable {
    /// A copy of the cluster's metadata (`ClusterBackup`).
    package struct Backup: Equatable, Sendable {
        package let owner: OwnerToken
        /// The last metadata offset that it includes; 0 for the plan of a restore.
        package let offset: Int64
        /// When it was written, in ms since 1970.
        package let writtenMs: Int64

        package init(owner: OwnerToken, offset: Int64, writtenMs: Int64) {
            self.owner = owner
            self.offset = offset
            self.writtenMs = writtenMs
        }

        /// Whether it is the metadata with which a restored cluster starts.
        package var isPlan: Bool { offset == 0 }
        package var key: String {
            backupPrefix + "\(owner)/" + "\(offset)".zeroPadded(to: 20) + ".\(writtenMs)"
        }
    }

    /// The record that a topic was deleted. It outlives the topic's objects, so that late writes
    /// are removed too.
    package struct Deletion: Equatable, Sendable {
        package let topicID: KafkaUUID
        /// The generation of the cluster that deleted the topic.
        package let generation: Int32
        /// When it was written, in ms since 1970.
        package let writtenMs: Int64

        package init(topicID: KafkaUUID, generation: Int32, writtenMs: Int64) {
            self.topicID = topicID
            self.generation = generation
            self.writtenMs = writtenMs
        }

        package var key: String { prefix + "deleted/\(topicID).\(generation).\(writtenMs)" }
    }

    package static let prefix = BucketLayout.clusterPrefix
    /// The prefix of the owner objects alone.
    package static let ownerPrefix = prefix + "owners/"
    /// The prefix of the marks and probes (ADR 52).
    package static let historyPrefix = prefix + "history/"
    /// The prefix of the metadata backups.
    static let backupPrefix = prefix + "metadata/"
    /// The content of an object whose key is all that matters.
    package static let marker = StoredJSON.encode([])

    /// The tokens of the owner objects, ascending.
    package private(set) var owners: [OwnerToken] = []
    /// The backups, oldest first.
    package private(set) var backups: [Backup] = []
    package private(set) var deletions: [Deletion] = []
    /// The topics that are kept although the cluster does not have them.
    package private(set) var retained: [KafkaUUID: RetainedTopic] = [:]
    /// The recovery points of all owners, oldest first.
    package private(set) var points: [Point] = []
    /// The pins of those points, and of the points that may still be written, oldest first.
    package private(set) var pointPins: [Point] = []
    /// The objects that precede an owner's first point (`Point.sequence`).
    package private(set) var pointOrigins: [Point] = []
    /// The marks of all owners, ascending.
    package private(set) var marks: [HistoryMark] = []
    /// The keys of the probes, each of which requests a new mark from the active controller.
    package private(set) var probes: [String] = []
    /// Where the controllers have last used the store; empty if that is not tracked.
    package private(set) var sites: [OwnerToken: [SiteMarker]] = [:]
    private var restored: Set<String> = []

    /// Parses a listing of `prefix`, or of a part of it.
    package init(_ listing: [ListedObject]) {
        for object in listing where object.key.hasPrefix(Self.prefix) { add(object.key) }
        owners.sort()
        marks.sort()
        points.sort()
        pointPins.sort()
        backups.sort { ($0.owner, $0.offset, $0.writtenMs) < ($1.owner, $1.offset, $1.writtenMs) }
    }

    private mutating func add(_ key: String) {
        let path = key.dropFirst(Self.prefix.count).split(separator: "/")
        let fields = path.last?.split(separator: ".") ?? []
        switch (path.first, path.count, fields.count) {
        case ("owners", 2, _):
            if let token = OwnerToken(path[1]) { owners.append(token) }
        case ("metadata", 3, 2):
            guard let owner = OwnerToken(path[1]), let offset = Int64(fields[0]),
                let written = Int64(fields[1])
            else { return }
            backups.append(Backup(owner: owner, offset: offset, writtenMs: written))
        case ("deleted", 2, 3):
            guard let id = KafkaUUID(String(fields[0])), let generation = Int32(fields[1]),
                let written = Int64(fields[2])
            else { return }
            deletions.append(Deletion(topicID: id, generation: generation, writtenMs: written))
        case ("points", 3, 3...4): addPoint(of: path[1], fields)
        case ("retained", 3, 2): addRetained(path[1], .init(kind: fields[0], value: fields[1]))
        case ("history", 3, 3):
            guard let owner = OwnerToken(path[1]), let term = Int64(fields[0]),
                let offset = Int64(fields[1]), let id = KafkaUUID(String(fields[2]))
            else { return }
            marks.append(HistoryMark(owner: owner, term: term, offset: offset, id: id))
        case ("history", 2, 2) where fields[0] == "probe": probes.append(key)
        case ("sites", 3, _):
            guard let owner = OwnerToken(path[1]), let site = SiteMarker(fields) else { return }
            sites[owner, default: []].append(site)
        case ("restored", _, _): restored.insert(key)
        default: break
        }
    }

    private mutating func addPoint(of token: Substring, _ fields: [Substring]) {
        guard let owner = OwnerToken(token), let offset = Int64(fields[0]),
            let sequence = Int64(fields[1]), let taken = Int64(fields[2])
        else { return }
        let point = Point(owner: owner, offset: offset, sequence: sequence, takenMs: taken)
        switch fields.dropFirst(3).first {
        case nil: if sequence > 0 { points.append(point) } else { pointOrigins.append(point) }
        case "pins"?: pointPins.append(point.pins)
        default: break
        }
    }

    private mutating func addRetained(_ topicID: Substring, _ entry: RetainedTopic.Entry?) {
        guard let id = KafkaUUID(String(topicID)), let entry else { return }
        retained[id, default: RetainedTopic()].entries.append(entry)
    }

    /// Returns the key of a probe with a random id.
    package static func probeKey(_ id: KafkaUUID) -> String { historyPrefix + "probe.\(id)" }

    /// The probe with which `martlet remote-storage claim` vouches for an incomplete store.
    package static let claimProbeKey = probeKey(.zero)

    /// Whether the active controller has yet to respond to that command.
    package var isClaimRequested: Bool { probes.contains(Self.claimProbeKey) }

    /// Whether the store has its first mark, or the two that are always kept. A single later one
    /// may have been written to a mount point just after it became empty.
    package var hasHistory: Bool { marks.count >= 2 || marks.first?.offset == 0 }

    /// Returns whether a running cluster has written to the store as `owner`.
    package func isUsed(by owner: OwnerToken) -> Bool {
        marks.contains { $0.owner == owner && $0.offset > 0 }
            || backups.contains { $0.owner == owner && !$0.isPlan }
    }

    /// Returns the key of an owner object (`StoreOwner`).
    package static func key(of owner: OwnerToken) -> String { ownerPrefix + owner.description }

    /// Returns the key that records that a restore has written a node's directories.
    package static func restoredKey(_ node: Int32, by owner: OwnerToken) -> String {
        prefix + "restored/\(owner)/\(node)"
    }

    /// Returns whether the restore that created `owner` has written the directories of `node`.
    package func isRestored(_ node: Int32, by owner: OwnerToken) -> Bool {
        restored.contains(Self.restoredKey(node, by: owner))
    }

    /// Returns the key that records that a restore has created a metadata quorum with this id.
    package static func quorumKey(_ id: KafkaUUID, by owner: OwnerToken) -> String {
        prefix + "restored/\(owner)/quorum.\(id)"
    }

    /// Returns the keys that record the nodes and quorums of the restore that created `owner`.
    package func restoredKeys(by owner: OwnerToken) -> [String] {
        restored.filter { $0.hasPrefix(Self.prefix + "restored/\(owner)/") }.sorted()
    }

    /// Returns whether the restore that created `owner` has created a quorum other than `id`.
    package func hasQuorum(otherThan id: KafkaUUID, by owner: OwnerToken) -> Bool {
        restoredKeys(by: owner).contains {
            $0.split(separator: "/").last?.hasPrefix("quorum.") == true
                && $0 != Self.quorumKey(id, by: owner)
        }
    }

    /// The owner of the latest generation. If concurrent restores have left several, it is the one
    /// with which nodes were restored.
    package var newestOwner: OwnerToken? {
        owners.last { isOwned(by: $0) && !restoredKeys(by: $0).isEmpty } ?? owners.last
    }

    /// The newest backup of any owner, which may be the plan of a restore.
    package var newestBackup: Backup? { backups.last { owners.contains($0.owner) } }

    /// Returns whether `token` has an owner object, and no later generation has one.
    package func isOwned(by token: OwnerToken) -> Bool {
        owners.contains(token) && owners.last?.generation == token.generation
    }
}

extension StoreClient {
    /// Lists the objects that describe the cluster.
    package func listCluster(
        _ prefix: String = ClusterObjects.prefix, then: @escaping Then<ClusterObjects>
    ) {
        list(prefix) { then($0.map(ClusterObjects.init)) }
    }
}
