import KafkaProtocol
import KafkaWire

/// The evidence that a loop's view names leaders that have been replaced. While there is any, the
/// loop closes client connections, so that clients request metadata from another broker.
struct OutdatedView: OptionSet {
    let rawValue: UInt8

    /// Another broker has reported that this one is fenced (`BrokerIsolation`).
    static let isolated = OutdatedView(rawValue: 1)

    /// The APIs that are still served, so that an operator can examine the broker.
    fileprivate static let diagnosticAPIs: [APIKey] = [
        .apiVersions, .saslHandshake, .saslAuthenticate, .describeConfigs, .describeLogDirs,
        .describeQuorum,
    ]
}

extension BrokerLoop {
    /// Adds or removes evidence that the view is outdated. The first closes all client connections.
    func setOutdated(_ evidence: OutdatedView, _ isPresent: Bool) {
        guard isPresent else { return connections.outdatedView.subtract(evidence) }
        if connections.outdatedView.isEmpty {
            for id in connections.onBrokerListeners { closeAsOutdated(id) }
        }
        connections.outdatedView.formUnion(evidence)
    }

    /// Closes the connection of a request that needs a current view, if the view is outdated.
    /// Returns whether it did.
    func rejectIfOutdated(_ context: RequestContext) -> Bool {
        guard !connections.outdatedView.isEmpty, context.serves == .broker,
            !OutdatedView.diagnosticAPIs.contains(context.apiKey)
        else { return false }
        closeAsOutdated(context.connection)
        return true
    }

    private func closeAsOutdated(_ id: ConnectionID) {
        close(id, "this broker's metadata is outdated", isRoutine: true)
    }
}
