import KafkaRecords

/// An object whose key records where a controller has used the store (ADR 52).
///
/// Either part may change in normal operation. If both have changed, the controller's files were
/// copied to another node, which may not be the only one that has them.
package struct SiteMarker: Equatable, Sendable {
    /// The prefix of all markers.
    package static let prefix = ClusterObjects.prefix + "sites/"

    package let node: Int32
    /// A hash of the identity that the file system gives the metadata directory's files.
    fileprivate let files: UInt32
    /// A hash of the advertised addresses.
    private let addresses: UInt32

    /// - Parameter files: a number that a copy of the files does not share, such as an inode.
    package init(node: Int32, files: UInt, addresses: [String]) {
        func hash(_ text: String) -> UInt32 {
            let bytes = Array(text.utf8)
            // Bytes have no padding.
            return CRC32C.checksum(unsafe bytes.span.bytes)
        }
        self.node = node
        self.files = hash("\(files)")
        self.addresses = hash(addresses.sorted().joined(separator: ","))
    }

    /// Parses the three fields of a key.
    init?(_ fields: [Substring]) {
        guard fields.count == 3, let node = Int32(fields[0]), let files = UInt32(fields[1]),
            let addresses = UInt32(fields[2])
        else { return nil }
        self.node = node
        self.files = files
        self.addresses = addresses
    }

    /// Returns the marker's key. A restored cluster is another owner, so it starts without any.
    package func key(of owner: OwnerToken) -> String {
        Self.prefix + "\(owner)/\(node).\(files).\(addresses)"
    }

    /// Returns whether this node has used the store only with other files and other addresses.
    package func isCopy(of known: [SiteMarker]) -> Bool {
        let earlier = known.filter { $0.node == node }
        return !earlier.isEmpty
            && earlier.allSatisfy { $0.files != files && $0.addresses != addresses }
    }
}

extension StoreClient {
    /// Records that an operator accepts a controller's files as the cluster's. If they are new, the
    /// cluster has moved, so the other controllers' markers are deleted too.
    package func claim(
        _ site: SiteMarker, of owner: OwnerToken, in objects: ClusterObjects,
        then: @escaping Then<Void>
    ) {
        let known = objects.sites[owner] ?? []
        let own = known.filter { $0.node == site.node }
        guard !own.contains(where: { $0.files == site.files }) else { return then(.success(())) }
        put(site.key(of: owner), [.bytes(ClusterObjects.marker)]) { result in
            result.continuing(then) {
                deleteIfAny(own.isEmpty ? [] : known.map { $0.key(of: owner) }, then: then)
            }
        }
    }
}
