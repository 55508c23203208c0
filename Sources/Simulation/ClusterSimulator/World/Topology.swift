/// The nodes of a cluster and their roles.
public struct Topology: Sendable, CustomStringConvertible {
    /// Voters of the metadata quorum.
    public var controllers: [Int32]
    /// Nodes that hold partitions and serve clients.
    public var brokers: [Int32]

    /// A single node that is both broker and controller.
    public static let single = Topology(controllers: [1], brokers: [1])

    /// Returns a topology whose controllers are also brokers.
    ///
    /// - Parameter count: The number of brokers. The first `voters` of them (all by default) are
    ///   also controllers.
    static func combined(_ count: Int32, voters: Int32? = nil) -> Topology {
        Topology(controllers: Array(1...(voters ?? count)), brokers: Array(1...count))
    }

    /// Returns a topology with dedicated controllers and separate brokers.
    static func apart(controllers: Int32, brokers: Int32) -> Topology {
        Topology(
            controllers: Array(1...controllers),
            brokers: Array(controllers + 1...controllers + brokers))
    }

    /// All node ids, numbered consecutively from 1.
    public var nodes: [Int32] { Set(controllers).union(brokers).sorted() }

    /// How many replicas partitions have.
    var replicationFactor: Int16 { Int16(min(3, brokers.count)) }

    public var description: String {
        nodes.count == 1 ? "one node" : "controllers \(controllers), brokers \(brokers)"
    }
}
