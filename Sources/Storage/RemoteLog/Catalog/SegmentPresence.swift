extension StoreClient {
    /// Returns those of one partition's segments that lack an object, or whose `.log` object has
    /// the wrong size. It takes one listing.
    package func missing(among segments: [RemoteSegment], then: @escaping Then<[RemoteSegment]>) {
        let keys = segments.map(\.key)
        guard let low = keys.min(), let high = keys.max() else { return then(.success([])) }
        let length = Array(zip(low, high)).prefix { $0.0 == $0.1 }.count
        list(String(low.prefix(length))) { result in
            then(
                result.map { objects in
                    let sizes = Dictionary(objects.map { ($0.key, $0.size) }) { $1 }
                    return segments.filter { segment in
                        segment.objectKeys.contains { sizes[$0] == nil }
                            || !segment.isCompressed && sizes[segment.logKey] != segment.size
                    }
                })
        }
    }
}
