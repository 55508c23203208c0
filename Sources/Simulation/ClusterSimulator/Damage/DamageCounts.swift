/// A fault of the victim in a `--damage` world, with its name in reports.
enum DamageKind: String, CaseIterable, Sendable {
    case recordBit = "flipped record bits"
    /// A bit in the base offset, the length, the leader epoch or the magic byte.
    case prefixBit = "flipped header bits outside the CRC"
    case headerBit = "flipped header bits under the CRC"
    case indexBit = "flipped index bits"
    /// A bit in any file other than a segment or an index.
    case checkpointBit = "flipped checkpoint bits"
    /// A well-formed checkpoint with a wrong offset.
    case wrongCheckpoint = "wrong checkpoints"
    case zeroedBlock = "zeroed blocks"
    case missingOldest = "missing oldest segments"
    case missingMiddle = "missing middle segments"
    case missingLast = "missing last segments"
    case missingFile = "missing indexes and checkpoints"
    case missingDirectory = "missing partition directories"
    case shortenedFile = "shortened files"
    case missingBatches = "segments shortened at a batch boundary"
    case olderImage = "older disk images"
    case clockJump = "clock jumps"
}

/// Counts the faults and outcomes of `--damage` and `--healing` worlds, to measure their coverage.
public struct DamageCounts: Sendable {
    /// A circumstance or an outcome of damage, with its name in reports.
    enum Event: String, CaseIterable, Sendable {
        case whileRunning = "faults while running"
        case whileStopped = "faults while stopped"
        case outage = "outages of all brokers"
        case damagedLeader = "partitions led by a damaged node"
        case reassignment = "reassignments"
        case failedStart = "failed starts"
        case completeRead = "reads to the end"
        case corruptMessage = "reads ended by CORRUPT_MESSAGE"
        case clientError = "reads ended by the client's checks"
        case outOfRange = "reads out of range"
        case unfinishedRead = "reads that ran out of retries"
        case acknowledged = "acknowledged records"
        case inHealthyLog = "in a healthy log"
        case setAside = "only set aside"
        case deleted = "rightly deleted"
    }

    private(set) var faults: [DamageKind: Int] = [:]
    private(set) var events: [Event: Int] = [:]
    private(set) var healingFaults: [HealingFault: Int] = [:]

    public init() {}

    mutating func count(_ kind: DamageKind) { faults[kind, default: 0] += 1 }
    mutating func count(_ event: Event) { events[event, default: 0] += 1 }
    mutating func count(fault: HealingFault) { healingFaults[fault, default: 0] += 1 }

    /// Adds the counts of another world.
    public mutating func add(_ other: DamageCounts) {
        faults.merge(other.faults, uniquingKeysWith: +)
        healingFaults.merge(other.healingFaults, uniquingKeysWith: +)
        events.merge(other.events, uniquingKeysWith: +)
    }

    /// The faults, and the outcomes of `--damage` worlds; `nil` if nothing was counted.
    public var summary: String? {
        guard healingFaults.isEmpty else {
            let all = HealingFault.allCases.map { "\(healingFaults[$0] ?? 0) \($0.rawValue)" }
            return "healing: \(all.joined(separator: ", "))"
        }
        guard !events.isEmpty else { return nil }
        let applied = DamageKind.allCases.map { "\(faults[$0] ?? 0) \($0.rawValue)" }
        let outcomes = Event.allCases.map { "\(events[$0] ?? 0) \($0.rawValue)" }
        return "damage: \(applied.joined(separator: ", "))\n"
            + "outcomes: \(outcomes.joined(separator: ", "))"
    }
}
