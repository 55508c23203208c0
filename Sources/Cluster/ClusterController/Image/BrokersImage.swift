import KafkaWire

/// The registered brokers, in ascending order of id.
public struct BrokersImage: Equatable, Sendable {
    /// A registration on the heap, so that cloning a node of the map copies one reference for it.
    private final class Entry: Equatable, Sendable {
        let broker: BrokerRegistration

        init(_ broker: BrokerRegistration) { self.broker = broker }

        static func == (a: Entry, b: Entry) -> Bool { a === b || a.broker == b.broker }
    }

    /// Supported features, whose storage is shared by all brokers that registered the same ones.
    private struct FeatureSet: Sendable {
        let features: [String: VersionRange]
        var brokerCount = 0
    }

    private var byID = SortedMap<Int32, Entry>()
    private var featureSets = ReplayOnly<[FeatureSet]>(value: [])
    /// The number of brokers that are not fenced.
    public private(set) var unfencedCount = 0
    /// The number of brokers that are neither fenced nor shutting down.
    public private(set) var activeCount = 0

    public var count: Int { byID.count }
    public var isEmpty: Bool { count == 0 }
    /// The broker ids, in ascending order.
    public var keys: some Sequence<Int32> { byID.lazy.map { $0.key } }
    /// The registrations, in ascending order of id.
    public var values: some Sequence<BrokerRegistration> { byID.lazy.map { $0.value.broker } }

    /// The registration of a broker, or `nil` if it has none.
    public internal(set) subscript(id: Int32) -> BrokerRegistration? {
        get { byID[id]?.broker }
        set {
            var broker = newValue
            // Count the new registration first, so that a feature set that both have is kept.
            if let newValue { broker?.features = count(newValue, as: 1) }
            if let old = self[id] { count(old, as: -1) }
            byID[id] = broker.map(Entry.init)
        }
    }

    /// Adds `step` to the counts that include `broker`, and returns the shared copy of its
    /// features.
    @discardableResult
    private mutating func count(
        _ broker: BrokerRegistration, as step: Int
    ) -> [String: VersionRange] {
        if !broker.isFenced { unfencedCount += step }
        if broker.isActive { activeCount += step }
        let known = featureSets.value.firstIndex { $0.features == broker.features }
        if known == nil { featureSets.value.append(FeatureSet(features: broker.features)) }
        let index = known ?? featureSets.value.count - 1
        let shared = featureSets.value[index].features
        featureSets.value[index].brokerCount += step
        if featureSets.value[index].brokerCount == 0 { featureSets.value.remove(at: index) }
        return shared
    }

    /// Returns whether every broker has registered `feature`, without visiting the brokers.
    public func allSupport(_ feature: String) -> Bool {
        featureSets.value.allSatisfy { $0.features[feature] != nil }
    }

    /// Returns the highest version of `feature` that a broker has registered, if any has.
    func maxVersion(of feature: String) -> Int16? {
        featureSets.value.compactMap { $0.features[feature]?.max }.max()
    }

    /// Returns the ids of the brokers that have not registered `feature`, in ascending order.
    public func ids(lacking feature: String) -> [Int32] {
        if allSupport(feature) { return [] }
        return byID.filter { $0.value.broker.features[feature] == nil }.map(\.key)
    }

    /// Returns the first broker other than `id` that has registered one of `directories`.
    func owner(
        ofAny directories: [KafkaUUID], except id: Int32
    ) -> (broker: Int32, directory: KafkaUUID)? {
        for (other, entry) in byID where other != id {
            if let shared = entry.broker.logDirs.first(where: directories.contains) {
                return (other, shared)
            }
        }
        return nil
    }
}
