extension StoreClient {
    /// Returns those of one partition's segments that lack an object, or whose `.log` object has
    /// the wrong size. It takes one listing for each topic that has written them.
    ///
    /// - Parameter orArchived: Whether an archived object counts as missing.
    package func missing(
        among segments: [RemoteSegment], orArchived: Bool = false,
        then: @escaping Then<[RemoteSegment]>
    ) {
        let groups = Dictionary(grouping: segments) { $0.key.prefix { $0 != "/" } }
        var found: Set<RemoteSegment> = []
        inParallel(groups.sorted { $0.key < $1.key }, limit: 1) { group, done in
            missing(ofOneTopic: group.value, orArchived: orArchived) {
                done($0.map { found.formUnion($0) })
            }
        } then: { result in
            then(result.map { segments.filter(found.contains) })
        }
    }

    private func missing(
        ofOneTopic segments: [RemoteSegment], orArchived: Bool,
        then: @escaping Then<[RemoteSegment]>
    ) {
        let keys = segments.map(\.key)
        guard let low = keys.min(), let high = keys.max() else { return then(.success([])) }
        let length = Array(zip(low, high)).prefix { $0.0 == $0.1 }.count
        list(String(low.prefix(length))) { result in
            then(
                result.map { objects in
                    let usable = objects.filter { !(orArchived && $0.isArchived) }
                    let sizes = Dictionary(usable.map { ($0.key, $0.size) }) { $1 }
                    return segments.filter { !$0.isWhole(among: sizes) }
                })
        }
    }
}

extension RemoteSegment {
    /// Returns whether a listing has all objects, and the `.log` object has the right size.
    func isWhole(among sizes: [String: Int]) -> Bool {
        objectKeys.allSatisfy { sizes[$0] != nil } && (isCompressed || sizes[logKey] == size)
    }
}
