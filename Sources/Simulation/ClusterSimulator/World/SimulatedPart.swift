/// A kind of fault or a workload that can be removed from a simulation, to check whether a failure
/// still reproduces.
public enum SimulatedPart: String, CaseIterable, Sendable {
    // Kinds of faults
    case crash, reset, disk, partition, halt, clog, skew, split
    /// The settings that stress compaction (`CleaningPlan`). Without them, a seed runs as it did
    /// before they were introduced.
    case cleaning
    /// The faults of the remote store, and those that hit a node during a request to it.
    case store, deposition
    // Workloads
    case group, offsets, transactions, compaction, churn, deletion, readers, copiers
}

extension SimulationOptions {
    /// Removes a kind of fault or a workload from the simulation.
    public mutating func exclude(_ part: SimulatedPart) {
        guard has(part) else { return }
        remove(part)
        excluded.append(part)
    }

    /// Like `exclude`, for a part that a kind of world never has.
    mutating func remove(_ part: SimulatedPart) {
        switch part {
        case .crash: crashMs = 0
        case .reset: resetMs = 0
        case .disk: diskFaultMs = 0
        case .partition: partitionMs = 0
        case .halt: haltMs = 0
        case .clog: clogMs = 0
        case .skew: skewMs = 0
        case .split: splitPercent = 0
        case .cleaning: cleaning = nil
        case .store:
            tiers?.errorPercent = 0
            tiers?.outageMs = 0
        case .deposition: tiers?.depositionMs = 0
        case .group: groupMembers = 0
        case .offsets: offsetGroups = 0
        case .transactions: transactionalProducers = 0
        case .compaction: compacts = false
        case .churn: churns = false
        case .deletion: deletesRecords = false
        case .readers: clients.members = 0
        case .copiers: clients.copiers = 0
        }
    }

    /// Returns whether the simulation includes this kind of fault or workload.
    public func has(_ part: SimulatedPart) -> Bool {
        switch part {
        case .crash: crashMs > 0
        case .reset: resetMs > 0
        case .disk: diskFaultMs > 0
        case .partition: partitionMs > 0
        case .halt: haltMs > 0
        case .clog: clogMs > 0
        case .skew: skewMs > 0
        case .split: splitPercent > 0
        case .cleaning: cleaning != nil
        case .store: tiers.map { $0.errorPercent + $0.outageMs > 0 } ?? false
        case .deposition: tiers.map { $0.depositionMs > 0 } ?? false
        case .group: groupMembers > 0
        case .offsets: committingGroups > 0
        case .transactions: transactionalProducers > 0
        case .compaction: keyedWork != nil
        case .churn: churns
        case .deletion: deletesRecords
        case .readers: clients.members > 0
        case .copiers: clients.copiers > 0
        }
    }

    /// The command-line arguments that reproduce this simulation.
    public var arguments: String {
        var words = "--seed \(seed)"
        if shape != .any { words += " --\(shape.rawValue)" }
        if hasOperators { words += " --operators" }
        if hasSwiftClients { words += " --swift-clients" }
        if hasDamage { words += " --damage" }
        if !excluded.isEmpty {
            words += " --without " + excluded.map(\.rawValue).joined(separator: ",")
        }
        if let faults {
            words +=
                " --faults "
                + (faults.isEmpty
                    ? "none" : faults.sorted().map(String.init).joined(separator: ","))
        }
        return words
    }

    /// Creates the options from command-line arguments; `nil` if they cannot be parsed.
    public init?(arguments: String) {
        var shape = SimulatedShape.any
        var hasOperators = false
        var hasSwiftClients = false
        var hasDamage = false
        var seed: UInt64?
        var without: [SimulatedPart] = []
        var faults: Set<Int>?
        var words = arguments.split(separator: " ").map(String.init)[...]
        while let word = words.popFirst() {
            switch word {
            case "--operators": hasOperators = true
            case "--swift-clients": hasSwiftClients = true
            case "--damage": hasDamage = true
            case "--seed": seed = words.popFirst().flatMap { UInt64($0) }
            case "--without":
                guard let parts = words.popFirst().flatMap(SimulatedPart.list) else { return nil }
                without = parts
            case "--faults":
                guard let numbers = words.popFirst().flatMap(Self.faults) else { return nil }
                faults = numbers
            default:
                guard let named = SimulatedShape(option: word) else { return nil }
                shape = named
            }
        }
        guard let seed else { return nil }
        self.init(
            seed: seed, shape: shape, hasOperators: hasOperators, hasSwiftClients: hasSwiftClients,
            hasDamage: hasDamage)
        for part in without { exclude(part) }
        self.faults = faults
    }

    /// Parses comma-separated fault numbers, or `none`.
    public static func faults(_ text: String) -> Set<Int>? {
        if text == "none" { return [] }
        let words = text.split(separator: ",")
        let numbers = words.compactMap { Int($0) }
        return numbers.count == words.count && !words.isEmpty ? Set(numbers) : nil
    }
}

extension SimulatedPart {
    /// Parses the comma-separated fault kinds and workloads of `--without`; `nil` if one is
    /// unknown.
    public static func list(_ text: String) -> [SimulatedPart]? {
        let words = text.split(separator: ",")
        let parts = words.compactMap { SimulatedPart(rawValue: String($0)) }
        return parts.count == words.count ? parts : nil
    }
}
