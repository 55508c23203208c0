import KafkaWire
import RemoteLog

/// Finds the topics that set `remote.storage.enable=false` and have catalogs in the store. Their
/// leaders finish removing the segments, even if `remote.log.delete.on.disable` is no longer set.
///
/// One listing serves all such topics, so that those that were never tiered cost no other request.
final class DisabledTopics {
    private let context: TieringContext
    /// Whether each topic has catalogs. It lacks the topics that are not checked yet.
    private var hasCatalogs: [KafkaUUID: Bool] = [:]
    private var isListing = false
    private var failures = 0

    init(_ context: TieringContext) { self.context = context }

    /// Returns those of `names` that are known to have catalogs. If any is unchecked, it lists the
    /// store, and calls `changed` when it should be called again.
    func withCatalogs(among names: [String], changed: @escaping () -> Void) -> [String] {
        let topics = names.compactMap { name in
            context.host.image.topics.id(of: name).map { (name: name, id: $0) }
        }
        let ids = Set(topics.map(\.id))
        hasCatalogs = hasCatalogs.filter { ids.contains($0.key) }
        if hasCatalogs.count < ids.count, !isListing { check(ids, then: changed) }
        return topics.filter { hasCatalogs[$0.id] == true }.map(\.name)
    }

    private func check(_ ids: Set<KafkaUUID>, then: @escaping () -> Void) {
        isListing = true
        context.scheduler.client().listFolders(BucketLayout.partitionsPrefix) { [self] result in
            var delayMs: Int64 = 0
            switch result {
            case .success(let prefixes):
                let found = Set(prefixes)
                for id in ids {
                    hasCatalogs[id] = found.contains(BucketLayout.catalogsPrefix(topicID: id))
                }
                failures = 0
            case .failure:
                // The periodic check of the store's owner reports an outage.
                failures += 1
                delayMs = context.backoffMs(afterFailures: failures)
            }
            context.scheduler.after(ms: delayMs) { [self] in
                isListing = false
                then()
            }
        }
    }
}
