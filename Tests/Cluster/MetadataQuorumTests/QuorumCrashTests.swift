import Foundation
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// Crashes a quorum member at each file system call, with each distinct power failure. Everything
/// that it acknowledged must survive, and no change may be partial.
@Suite struct QuorumCrashTests {
    enum Script: String, CaseIterable, CustomTestStringConvertible {
        case leader, follower
        var testDescription: String { rawValue }
    }

    /// The maximum number of power failure cases per call. If there are more, a sample is tried.
    private static let limit =
        ProcessInfo.processInfo.environment["POWER_CUTS"].flatMap(Int.init) ?? 4

    @Test(arguments: Script.allCases)
    func recoversFromPowerLossAtAnyCall(_ script: Script) throws {
        var calls = 0
        var cases = 0
        var complete = 0
        while true {
            let life = try QuorumScenario()
            life.files.fail(.init(after: calls, isPermanent: true, partialBytes: .max))
            var isWhole = false
            do {
                switch script {
                case .leader: try life.lead()
                case .follower: try life.follow()
                }
                isWhole = true
            } catch {}
            life.files.fail(nil)
            let cuts = PowerCuts(of: life.files, limit: Self.limit)
            for (number, left) in cuts.enumerated() {
                let wrong = try life.faults(in: left)
                #expect(wrong == [], "call \(calls), power cut \(number)")
                cases += 1
            }
            let wrong = try life.faults(in: life.files.afterKill())
            #expect(wrong == [], "call \(calls), a kill")
            calls += 1
            if cuts.isComplete { complete += 1 }
            if isWhole { break }
        }
        #expect(calls > 80, "the script must call the file system")
        if Self.limit > 4 {
            print("\(script): \(calls) calls, every power cut at \(complete), \(cases) in all")
        }
    }
}

/// A scripted workload of a member, and the states that recovery may yield.
private final class QuorumScenario {
    let files = MemoryFileSystem()
    /// The topic lists that recovery may yield. The last is the requested one; earlier ones remain
    /// possible until it is durable.
    private var topics: [[String]] = [[]]
    private var states: [QuorumState] = [QuorumState()]
    private static let now = ClockReading(wallMs: 5, monotonicMs: 0)
    private static let root = "/meta"
    private static let directory = "/meta/__cluster_metadata-0"

    init() throws {
        try files.createDirectory(Self.root)
        try files.syncDirectory("/")
    }

    private func settings(voters: [Int32]) -> QuorumSettings {
        var settings = QuorumSettings(
            staticVoters: VoterSet(
                voters.map { Voter(key: MemberKey(BrokerID($0)), listeners: []) }),
            listenerName: "CONTROLLER", mayVote: true)
        // Uses segments of a few batches, and deletes snapshots as early as possible.
        settings.segmentBytes = 400
        settings.retentionBytes = 0
        return settings
    }

    private func open(_ files: MemoryFileSystem, voters: [Int32]) throws -> QuorumReplica {
        try QuorumReplica(
            logDirectory: Self.root, nodeID: BrokerID(1),
            directoryID: KafkaUUID(high: 3, low: 300), clusterID: "c",
            settings: settings(voters: voters), fileSystem: files, random: SplitMix64(seed: 1),
            now: Self.now)
    }

    private func record(_ name: String) -> MetadataRecord {
        let id = KafkaUUID(high: 9, low: UInt64(name.utf8.reduce(0) { $0 * 31 + UInt64($1) }))
        return .topicRecord(TopicRecord(name: name, topicID: id))
    }

    /// Runs `body`, which changes the topics to `next`. Until it completes, either state is
    /// acceptable.
    private func change(to next: [String], _ body: () throws -> Void) throws {
        topics.append(next)
        try body()
        topics = [next]
    }

    private var current: [String] { topics[topics.count - 1] }

    // MARK: Scripts

    /// The only voter appends, writes snapshots, deletes old ones and restarts.
    func lead() throws {
        for start in 0..<3 {
            let quorum = try open(files, voters: [1])
            try quorum.start(now: Self.now)
            for round in 0..<2 {
                for number in 0..<3 {
                    let names = ["t\(start)-\(round)-\(number)", "u\(start)-\(round)-\(number)"]
                    try change(to: current + names) {
                        _ = try quorum.append(names.map(record), now: Self.now) { _ in 0 }
                    }
                }
                try quorum.writeSnapshot(
                    of: current.map(record), upTo: quorum.highWatermark, now: Self.now
                ) { _ in 0 }
            }
        }
    }

    /// A follower replicates, truncates, installs a leader's snapshot and votes.
    func follow() throws {
        let log = try MetadataLog(
            logDirectory: Self.root, settings: settings(voters: [1, 2, 3]), fileSystem: files,
            now: Self.now.wallMs)
        for epoch in Int32(1)...3 {
            try vote(QuorumState(leaderEpoch: epoch, votedID: 2, dataVersion: 0))
            try vote(QuorumState(leaderID: 2, leaderEpoch: epoch, votedID: 2, dataVersion: 0))
            let begin = log.endOffset
            for number in 0..<4 { try copy(["t\(epoch)-\(number)"], epoch, to: log) }
            // Segments are deleted one by one, starting with the last.
            topics.append(current.dropLast())
            try change(to: current.dropLast()) { try log.truncate(to: begin + 2) }
            try copy(["u\(epoch)", "v\(epoch)"], epoch, to: log)
            try takeSnapshot(
                SnapshotID(endOffset: log.endOffset + 5, epoch: LeaderEpoch(epoch)), log)
            try copy(["w\(epoch)"], epoch, to: log)
        }
    }

    private func vote(_ state: QuorumState) throws {
        states.append(state)
        try state.write(in: Self.directory, files)
        states = [state]
    }

    private func copy(_ names: [String], _ epoch: Int32, to log: MetadataLog) throws {
        let bytes = try MetadataBatch.data(
            names.map(record), at: log.endOffset, epoch: LeaderEpoch(epoch), now: Self.now.wallMs
        ) { _ in 0 }
        try change(to: current + names) {
            try log.append(bytes)
            try log.flush()
        }
    }

    private func takeSnapshot(_ id: SnapshotID, _ log: MetadataLog) throws {
        let names = current + ["s\(id.endOffset)"]
        let bytes = try SnapshotContents(records: names.map(record)).encoded(
            epoch: id.epoch, now: Self.now.wallMs
        ) { _ in 0 }
        try change(to: names) {
            let partial = try PartialSnapshot(id, in: log)
            try partial.append(Array(bytes[..<(bytes.count / 2)]))
            try partial.append(Array(bytes[(bytes.count / 2)...]))
            _ = try partial.finish(in: log) { _ in }
            try log.start(behind: id)
        }
        try log.clean(now: Self.now.wallMs)
    }

    // MARK: Checks

    /// Starts a member on `left` and returns the violations found.
    func faults(in left: MemoryFileSystem) throws -> [String] {
        var wrong: [String] = []
        let isFollower = states.contains { $0.votedID == 2 }
        let quorum = try open(left, voters: isFollower ? [1, 2, 3] : [1])
        if isFollower, !states.contains(quorum.state) {
            wrong.append("state \(quorum.state.text)")
        }
        let found = try names(quorum)
        if !topics.contains(found) { wrong.append("topics \(found), not one of \(topics)") }
        for snapshot in quorum.log.snapshots { _ = try quorum.log.contents(of: snapshot) }
        let again = try names(open(left.afterPowerCut(), voters: isFollower ? [1, 2, 3] : [1]))
        if again != found { wrong.append("topics \(again) after another power cut") }
        return wrong
    }

    /// Returns the topics in the latest snapshot and in the log after it.
    private func names(_ quorum: QuorumReplica) throws -> [String] {
        var records: [MetadataRecord] = []
        var next = quorum.log.startOffset
        if let newest = quorum.log.snapshots.last {
            records = try quorum.log.contents(of: newest).records
            next = max(next, newest.endOffset)
        }
        while next < quorum.endOffset {
            let bytes = try quorum.log.read(from: next, maxBytes: 1 << 20)
            for batch in try MetadataBatch.all(in: bytes, path: quorum.directory)
            where batch.baseOffset >= next {
                records += batch.records
                next = batch.lastOffset + 1
            }
        }
        return records.compactMap {
            if case .topicRecord(let topic) = $0 { topic.name } else { nil }
        }
    }
}
