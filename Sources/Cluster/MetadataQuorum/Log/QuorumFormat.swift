import KafkaProtocol
import KafkaWire
import LogStorage

/// The files that formatting writes to the metadata directory: `bootstrap.checkpoint` with the
/// initial metadata records, and the snapshot at offset 0 with the initial voters (KIP-853).
public enum QuorumFormat {
    /// A voter as recorded in the metadata log.
    public struct Voter: Sendable {
        public var nodeID: BrokerID
        public var directoryID: KafkaUUID
        /// The controller listener's name and address.
        public var listener: String
        public var host: String
        public var port: UInt16
        public init(
            nodeID: BrokerID, directoryID: KafkaUUID, listener: String, host: String, port: UInt16
        ) {
            self.nodeID = nodeID
            self.directoryID = directoryID
            self.listener = listener
            self.host = host
            self.port = port
        }
    }

    public static let bootstrapFileName = "bootstrap.checkpoint"
    /// The empty file in the log's directory that keeps a voter out of elections until it has
    /// caught up with a leader.
    public static let replacementFileName = "replacement-voter"
    private static let firstSnapshot = SnapshotID(endOffset: .zero, epoch: LeaderEpoch(0))
    /// The maximum file size to read, far above any real size.
    private static let fileLimit = 64 << 20

    /// Formats `directory` for a quorum of the given voters. With no voters, the member learns them
    /// from the quorum (`--no-initial-controllers`).
    public static func write(
        _ voters: [Voter], bootstrap: [MetadataRecord], in directory: String,
        fileSystem: any FileSystem, now: Int64 = 0, version: (MetadataRecord) -> Int16
    ) throws(QuorumError) {
        let first = SnapshotContents(
            kraftVersion: KRaftVersionRecord(kRaftVersion: 1),
            voters: voters.isEmpty ? nil : VotersRecord(voters: voters.map(voter)))
        let records = SnapshotContents(records: bootstrap)
        let logDirectory = "\(directory)/\(QuorumReplica.topicPartition)"
        let firstBytes = try first.encoded(epoch: LeaderEpoch(0), now: now, version: version)
        let recordBytes = try records.encoded(epoch: LeaderEpoch(0), now: now, version: version)
        do throws(FileError) {
            try fileSystem.createDirectory(logDirectory)
            try fileSystem.replaceFile(
                "\(logDirectory)/\(firstSnapshot.fileName)", with: firstBytes,
                syncingDirectory: logDirectory)
            try fileSystem.replaceFile(
                "\(directory)/\(bootstrapFileName)", with: recordBytes,
                syncingDirectory: directory)
        } catch {
            throw .io(error)
        }
    }

    private static func voter(_ voter: Voter) -> VotersRecord.Voter {
        VotersRecord.Voter(
            voterID: voter.nodeID.rawValue, voterDirectoryID: voter.directoryID,
            endpoints: [.init(name: voter.listener, host: voter.host, port: voter.port)],
            kRaftVersionFeature: .init(minSupportedVersion: 0, maxSupportedVersion: 1))
    }

    /// Returns the initial records of a new metadata log. They are read from the snapshot at offset
    /// 0, where Kafka 4.4 writes them (KIP-1170), or else from `bootstrap.checkpoint`. Returns
    /// `nil` if neither provides them.
    public static func readBootstrap(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(QuorumError) -> [MetadataRecord]? {
        let path = "\(directory)/\(QuorumReplica.topicPartition)/\(firstSnapshot.fileName)"
        if let records = try read(path, in: directory, fileSystem)?.records, !records.isEmpty {
            return records
        }
        return try read("\(directory)/\(bootstrapFileName)", in: directory, fileSystem)?.records
    }

    /// Returns the control records of the snapshot at offset 0, or `nil` if it does not exist.
    ///
    /// The voters are absent on a member formatted with `--no-initial-controllers`.
    static func readFirstControls(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(QuorumError) -> (KRaftVersionRecord?, VotersRecord?)? {
        let path = "\(directory)/\(QuorumReplica.topicPartition)/\(firstSnapshot.fileName)"
        guard let contents = try read(path, in: directory, fileSystem) else { return nil }
        return (contents.kraftVersion, contents.voters)
    }

    private static func read(
        _ path: String, in directory: String, _ fileSystem: any FileSystem
    ) throws(QuorumError) -> SnapshotContents? {
        let bytes: [UInt8]?
        do throws(FileError) {
            bytes = try fileSystem.readFile(path, limit: fileLimit)
        } catch {
            throw .io(error)
        }
        guard let bytes else { return nil }
        do throws(QuorumError) { return try SnapshotContents(decoding: bytes, path: path) } catch {
            // Damage is harmless once the log has the contents of these files.
            let log = "\(directory)/\(QuorumReplica.topicPartition)"
            let isObsolete = try onDisk { () throws(FileError) in
                guard try MetadataLogFiles.damage(inSnapshot: path, fileSystem) != nil else {
                    return false
                }
                return try LogSurvey(of: log, fileSystem).isBootstrapped
            }
            guard isObsolete else { throw error }
            return nil
        }
    }
}
