import RemoteLog

/// The requests that have reached the simulated store, for failure reports.
struct StoreJournal {
    /// A request, when it took effect or failed.
    struct Entry: CustomStringConvertible {
        let instant: Int64
        let node: Int32
        let operation: String
        let keys: [String]
        let remark: String

        init(_ request: StoreRequest, from node: SimulatedNode, remark: String) {
            instant = node.world.scheduler.now
            self.node = node.id
            operation = request.operation
            keys = request.keys
            self.remark = remark
        }

        var description: String {
            "store: node \(node) \(operation) \(keys.joined(separator: " "))"
                + (remark.isEmpty ? "" : " (\(remark))")
        }
    }

    var entries: [Entry] = []
}

extension StoreRequest {
    /// Whether the request is a write or a deletion.
    var isChange: Bool {
        switch self {
        case .put, .delete: true
        case .get, .download, .list, .listFolders: false
        }
    }

    /// Whether the request is about the cluster's objects rather than a partition's.
    var concernsCluster: Bool { keys.allSatisfy { $0.hasPrefix(BucketLayout.clusterPrefix) } }

    /// The keys or the prefix that the request names.
    fileprivate var keys: [String] {
        switch self {
        case .put(let key, _), .get(let key, _), .download(let key, _, _, _), .list(let key),
            .listFolders(let key):
            [key]
        case .delete(let keys): keys
        }
    }

    fileprivate var operation: String {
        switch self {
        case .put: "PUT"
        case .get(_, nil): "GET"
        case .get(_, let range?), .download(_, let range, _, _): "GET bytes \(range) of"
        case .list, .listFolders: "LIST"
        case .delete: "DELETE"
        }
    }
}
