import KafkaProtocol
import KafkaText
import KafkaWire

/// Identifies a replica of the metadata log by its node and its directory (KIP-853).
///
/// A node that lost its disk returns with a new directory id, and so is a different replica.
public struct MemberKey: Hashable, Comparable, Sendable {
    public var id: BrokerID
    /// The directory id, or zero if the quorum does not track directories (`kraft.version` 0).
    public var directoryID: KafkaUUID

    public init(_ id: BrokerID, _ directoryID: KafkaUUID = .zero) {
        self.id = id
        self.directoryID = directoryID
    }

    public static func < (a: MemberKey, b: MemberKey) -> Bool {
        (a.id, a.directoryID) < (b.id, b.directoryID)
    }

    /// Returns whether `other` is this replica. If this key has no directory id, it matches any
    /// directory.
    func matches(_ other: MemberKey) -> Bool {
        id == other.id && (directoryID == .zero || directoryID == other.directoryID)
    }
}

/// The address of a controller.
public struct QuorumEndpoint: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: UInt16
    public init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }
    public var description: String { HostPort(host: host, port: Int(port)).description }
}

/// A named listener of a controller.
public struct QuorumListener: Equatable, Sendable {
    public var name: String
    public var endpoint: QuorumEndpoint
    public init(name: String, endpoint: QuorumEndpoint) {
        self.name = name
        self.endpoint = endpoint
    }
}

/// A voter's identity, listeners and supported `kraft.version` range.
public struct Voter: Equatable, Sendable {
    public var key: MemberKey
    public var listeners: [QuorumListener]
    public var kraftVersions: ClosedRange<Int16>

    public init(
        key: MemberKey, listeners: [QuorumListener], kraftVersions: ClosedRange<Int16> = 0...1
    ) {
        self.key = key
        self.listeners = listeners
        self.kraftVersions = kraftVersions
    }

    /// Returns the endpoint of the named listener, or else of the first listener.
    func endpoint(_ listenerName: String) -> QuorumEndpoint? {
        (listeners.first { $0.name == listenerName } ?? listeners.first)?.endpoint
    }
}

/// The voters of the quorum, in order of their ids.
public struct VoterSet: Equatable, Sendable {
    public private(set) var voters: [Voter]

    public init(_ voters: [Voter] = []) {
        self.voters = voters.sorted { $0.key < $1.key }
    }

    public var count: Int { voters.count }
    public var ids: [BrokerID] { voters.map(\.key.id) }
    /// Each voter as `id@host:port`, followed by its directory id if it has one.
    public var names: [String] {
        voters.map { voter in
            let address = voter.listeners.first.map {
                "@\($0.endpoint)"
            }
            let directory = voter.key.directoryID == .zero ? "" : ":\(voter.key.directoryID)"
            return "\(voter.key.id)\(address ?? "")\(directory)"
        }
    }
    /// The number of voters that form a majority.
    var majority: Int { voters.count / 2 + 1 }

    public subscript(_ id: BrokerID) -> Voter? { voters.first { $0.key.id == id } }

    public func contains(_ key: MemberKey) -> Bool { self[key.id]?.key.matches(key) ?? false }

    func adding(_ voter: Voter) -> VoterSet { VoterSet(voters + [voter]) }

    /// Returns the set without `key`, or `nil` if the replica is not a voter or is the only one.
    func removing(_ key: MemberKey) -> VoterSet? {
        guard voters.count > 1, self[key.id]?.key == key else { return nil }
        return VoterSet(voters.filter { $0.key != key })
    }

    /// Returns the set with `voter` replacing the entry of the same id. Returns `nil` if there is
    /// no such entry, or if its directory differs and `ignoringDirectory` is false.
    func updating(_ voter: Voter, ignoringDirectory: Bool = false) -> VoterSet? {
        guard let old = self[voter.key.id], ignoringDirectory || old.key.matches(voter.key) else {
            return nil
        }
        return VoterSet(voters.map { $0.key.id == voter.key.id ? voter : $0 })
    }
}

extension VoterSet {
    init(_ record: VotersRecord) {
        self.init(
            record.voters.map { voter in
                let range = voter.kRaftVersionFeature
                return Voter(
                    key: MemberKey(BrokerID(voter.voterID), voter.voterDirectoryID),
                    listeners: voter.endpoints.map {
                        QuorumListener(
                            name: $0.name, endpoint: .init(host: $0.host, port: $0.port))
                    },
                    kraftVersions: range
                        .minSupportedVersion...max(
                            range.minSupportedVersion, range.maxSupportedVersion))
            })
    }

    var record: VotersRecord {
        VotersRecord(
            voters: voters.map { voter in
                VotersRecord.Voter(
                    voterID: voter.key.id.rawValue, voterDirectoryID: voter.key.directoryID,
                    endpoints: voter.listeners.map {
                        .init(name: $0.name, host: $0.endpoint.host, port: $0.endpoint.port)
                    },
                    kRaftVersionFeature: .init(
                        minSupportedVersion: voter.kraftVersions.lowerBound,
                        maxSupportedVersion: voter.kraftVersions.upperBound))
            })
    }
}
