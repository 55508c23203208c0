import KafkaText
import MartletClient
import ToolSupport

/// The metadata quorum as its leader describes it (KIP-595, KIP-853), in Kafka's output format.
struct QuorumReport {
    private typealias Replica = QuorumDescription.Replica

    private let quorum: QuorumDescription

    init(_ quorum: QuorumDescription) { self.quorum = quorum }

    private func leader() throws(Failure) -> Replica {
        guard let leader = quorum.voters.first(where: { $0.id == quorum.leader }) else {
            throw Failure(
                "The quorum leader \(quorum.leader) is not in the voter set that it reported.",
                remedy: "It is being removed from the quorum; retry after the next election.")
        }
        return leader
    }

    private func endpoints(of replica: Replica) -> [String] {
        (quorum.endpoints[replica.id] ?? [:]).sorted { $0.key < $1.key }.map {
            VoterEndpoint(listener: $0, address: $1).description
        }
    }

    private func lag(of replica: Replica, behind leader: Replica) -> Int64 {
        leader.logEndOffset.rawValue - replica.logEndOffset.rawValue
    }

    // MARK: Status

    /// Returns the lag of the slowest voter, in records and in milliseconds (-1 if the leader does
    /// not know yet).
    private func greatestLag() throws(Failure) -> (records: Int64, milliseconds: Int64) {
        let leader = try leader()
        guard let last = quorum.voters.min(by: { $0.logEndOffset < $1.logEndOffset }),
            last.id != leader.id
        else { return (0, 0) }
        let records = lag(of: last, behind: leader)
        guard let now = leader.lastCaughtUpTimestamp, let then = last.lastCaughtUpTimestamp else {
            return (records, -1)
        }
        return (records, now.saturatingDifference(then))
    }

    /// Returns the output of `describe --status`.
    func status(clusterID: String) throws(Failure) -> String {
        let lag = try greatestLag()
        let lines = [
            ("ClusterId:", clusterID), ("LeaderId:", "\(quorum.leader)"),
            ("LeaderEpoch:", "\(quorum.leaderEpoch)"),
            ("HighWatermark:", "\(quorum.highWatermark)"),
            ("MaxFollowerLag:", "\(lag.records)"), ("MaxFollowerLagTimeMs:", "\(lag.milliseconds)"),
            ("CurrentVoters:", members(quorum.voters)),
            ("CurrentObservers:", members(quorum.observers)),
        ]
        return lines.map { TextColumns.pad($0.0, 24) + $0.1 }.joined(separator: "\n")
    }

    private func members(_ replicas: [Replica]) -> String {
        let texts = replicas.map { replica in
            var text = "{\"id\": \(replica.id)"
            if replica.directoryID != .zero {
                text += ", \"directoryId\": \"\(replica.directoryID)\""
            }
            let endpoints = endpoints(of: replica)
            if !endpoints.isEmpty {
                text += ", \"endpoints\": [\"\(endpoints.joined(separator: "\", \""))\"]"
            }
            return text + "}"
        }
        return "[" + texts.joined(separator: ", ") + "]"
    }

    // MARK: Replication

    private static let columns = [
        "NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp",
        "LastCaughtUpTimestamp", "Status",
    ]

    /// Returns all members with their roles: the leader, the other voters, then the observers.
    private func members() throws(Failure) -> [(replica: Replica, status: String)] {
        [(try leader(), "Leader")]
            + quorum.voters.filter { $0.id != quorum.leader }.map { ($0, "Follower") }
            + quorum.observers.map { ($0, "Observer") }
    }

    /// Returns the output of `describe --replication`. If `now` (ms since 1970) is given, times are
    /// relative.
    func replication(now: Int64?) throws(Failure) -> String {
        let leader = try leader()
        var rows: [[String]] = []
        for (replica, status) in try members() {
            rows.append([
                "\(replica.id)", "\(replica.directoryID)",
                "\(replica.logEndOffset)", "\(lag(of: replica, behind: leader))",
                try Self.time(replica.lastFetchTimestamp, now, "last fetch"),
                try Self.time(replica.lastCaughtUpTimestamp, now, "last caught up"), status,
            ])
        }
        return TextColumns.table(Self.columns, rows)
    }

    private static func time(
        _ timestamp: Int64?, _ now: Int64?, _ what: String
    ) throws(Failure) -> String {
        guard let timestamp else { return "-1" }
        guard let now else { return "\(timestamp)" }
        guard timestamp > 0, timestamp <= now else {
            throw Failure(
                "Error while computing relative time, possible drift in system clock.",
                remedy: "Current timestamp is \(now), \(what) timestamp is \(timestamp)")
        }
        return "\(now.saturatingDifference(timestamp)) ms ago"
    }

    /// Returns the status and replication details as one JSON document.
    func json(clusterID: String) throws(Failure) -> JSONValue {
        let lag = try greatestLag()
        let leader = try leader()
        let members = try members().map { replica, status in
            JSONValue.members([
                "id": .integer(replica.id.rawValue),
                "directoryId": .string("\(replica.directoryID)"),
                "status": .string(status.lowercased()),
                "logEndOffset": .integer(replica.logEndOffset.rawValue),
                "lag": .integer(self.lag(of: replica, behind: leader)),
                "lastFetchTimestamp": .integer(replica.lastFetchTimestamp ?? -1),
                "lastCaughtUpTimestamp": .integer(replica.lastCaughtUpTimestamp ?? -1),
                "endpoints": .array(endpoints(of: replica).map(JSONValue.string)),
            ])
        }
        return [
            "clusterId": .string(clusterID), "leaderId": .integer(quorum.leader.rawValue),
            "leaderEpoch": .integer(quorum.leaderEpoch),
            "highWatermark": .integer(quorum.highWatermark.rawValue),
            "maxFollowerLag": .integer(lag.records),
            "maxFollowerLagTimeMs": .integer(lag.milliseconds), "members": .array(members),
        ]
    }
}

/// A controller's listener endpoint.
struct VoterEndpoint: Equatable, CustomStringConvertible {
    /// The listener name, in upper case.
    var listener: String
    var address: BrokerAddress

    /// The endpoint, formatted as `LISTENER://host:port`.
    var description: String { "\(listener)://\(address)" }
}
