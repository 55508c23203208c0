import KafkaProtocol
import KafkaText
import KafkaWire

/// Decides when to refresh the metadata, and for which topics.
struct MetadataRefresh {
    /// Topics that the client uses.
    private(set) var topics: UTF8Set = []
    /// Whether to request all topics, for a pattern subscription.
    var wantsAll = false
    /// Whether a request may auto-create missing topics, if the settings allow it.
    var mayCreate = true
    private(set) var isRequested = true
    var isInFlight = false
    /// The earliest time for the next request.
    private(set) var notBefore: ClientInstant?
    /// When the cached metadata expires.
    private(set) var staleAt: ClientInstant?
    private var failures = 0
    /// Since when a metadata refresh has been due without succeeding, for triggering a rebootstrap.
    private(set) var refreshDueSince: ClientInstant?

    /// Requests a refresh, subject to the backoff.
    mutating func request() { isRequested = true }
    /// Adds a topic to those requested.
    mutating func add(_ topic: String) { if topics.insert(topic).inserted { requestNow() } }
    /// Replaces the requested topics.
    mutating func replace(_ wanted: UTF8Set) {
        if !wanted.isSubset(of: topics) { requestNow() }
        topics = wanted
    }
    /// Stops requesting these topics.
    mutating func remove(_ unwanted: UTF8Set) { topics = topics.subtracting(unwanted) }

    private mutating func requestNow() {
        isRequested = true
        notBefore = nil
    }

    mutating func succeeded(_ settings: NetworkSettings, isComplete: Bool, now: ClientInstant) {
        isInFlight = false
        refreshDueSince = nil
        isRequested = !isComplete
        failures = isComplete ? 0 : failures + 1
        // Back off even after a successful response, because missing metadata takes time to appear.
        notBefore = now + settings.retryBackoff
        staleAt = now + settings.metadataMaxAge
    }
    mutating func failed(
        _ settings: NetworkSettings, now: ClientInstant, using random: inout SplitMix64
    ) {
        isInFlight = false
        isRequested = true
        failures += 1
        notBefore =
            now
            + NetworkSettings.backoff(
                settings.retryBackoff, settings.retryBackoffMax, failures: failures, using: &random)
    }

    /// Returns whether a due metadata refresh has not succeeded for `limit`, and if so restarts
    /// that period.
    mutating func isStuck(_ limit: Duration, _ now: ClientInstant) -> Bool {
        guard let since = refreshDueSince else {
            refreshDueSince = now
            return false
        }
        guard now - since >= limit else { return false }
        refreshDueSince = now
        return true
    }

    func isDue(_ now: ClientInstant) -> Bool {
        // The backoff applies even if the metadata has expired.
        guard !isInFlight, notBefore.map({ $0 <= now }) ?? true else { return false }
        return isRequested || staleAt.map { $0 <= now } ?? false
    }
    var nextWake: ClientInstant? {
        if isInFlight { return nil }
        guard !isRequested else { return notBefore }
        return staleAt.map { max($0, notBefore ?? $0) }
    }
}

extension Network {
    // MARK: Metadata

    mutating func requestMetadata(_ now: ClientInstant) {
        guard refresh.isDue(now) else { return }
        if refresh.isStuck(settings.rebootstrapTrigger, now), settings.rebootstraps {
            rebootstrap(now: now)
        }
        guard let key = anyReady(now: now) else { return }
        if settings.asksControllers { return requestControllers(at: key, now) }
        guard let version = version(of: .metadata, key) else {
            return markUnusable(key, .unsupportedRequest(.metadata, broker: "\(key)"), now: now)
        }
        let asked = refresh.wantsAll ? nil : refresh.topics
        let names = asked?.filter { ClusterMetadata.canName($0) }.sortedByBytes()
        var request = MetadataRequest(
            topics: names?.map { MetadataRequest.MetadataRequestTopic(name: $0) })
        if version >= 4 {
            request.allowAutoTopicCreation = settings.createsTopics && refresh.mayCreate
        }
        do throws(WireError) {
            try write(
                request, version: version, to: key, purpose: .metadata(asked: asked),
                deadline: now + settings.requestTimeout, now: now)
            refresh.isInFlight = true
        } catch {
            fail(key, reason: "the Metadata request failed: \(error)", now: now)
        }
    }

    mutating func takeMetadata(
        _ frame: [UInt8], from key: NodeKey, version: Int16, asked: UTF8Set?,
        _ now: ClientInstant
    ) {
        let response: MetadataResponse
        do {
            response = try Completion(
                tag: (), node: key, apiKey: .metadata, version: version, result: .success(frame)
            ).decode(MetadataRequest.self)
        } catch {
            refresh.failed(settings, now: now, using: &random)
            return fail(key, reason: "\(error)", now: now)
        }
        applyThrottle(response, of: key, now)
        guard response.errorCode == 0, !response.brokers.isEmpty else {
            refresh.failed(settings, now: now, using: &random)
            if settings.rebootstraps, KafkaError(code: response.errorCode) == .rebootstrapRequired {
                rebootstrap(now: now)
            }
            return
        }
        metadata.update(response, asked: asked)
        let isComplete = metadata.isComplete(response.topics.lazy.compactMap(\.name))
        let coversAll = asked == nil || refresh.topics.isSubset(of: asked ?? [])
        refresh.succeeded(settings, isComplete: isComplete && coversAll, now: now)
        adoptBrokers(now: now)
    }

    // MARK: Controllers

    /// Requests the list of controllers (KIP-919).
    private mutating func requestControllers(at key: NodeKey, _ now: ClientInstant) {
        guard let version = version(of: .describeCluster, key), version >= 1 else {
            return markUnusable(
                key, .unsupportedRequest(.describeCluster, broker: "\(key)"), now: now)
        }
        do throws(WireError) {
            try write(
                DescribeClusterRequest(endpointType: 2), version: version, to: key,
                purpose: .controllers, deadline: now + settings.requestTimeout, now: now)
            refresh.isInFlight = true
        } catch {
            fail(key, reason: "the DescribeCluster request failed: \(error)", now: now)
        }
    }

    mutating func takeControllers(
        _ frame: [UInt8], from key: NodeKey, version: Int16, _ now: ClientInstant
    ) {
        do throws(ClientError) {
            let response = try Completion(
                tag: (), node: key, apiKey: .describeCluster, version: version,
                result: .success(frame)
            ).decode(DescribeClusterRequest.self)
            applyThrottle(response, of: key, now)
            try ClientError.check(response.errorCode, response.errorMessage)
            metadata.update(response)
            let isComplete = metadata.brokers[metadata.controller] != nil
            refresh.succeeded(settings, isComplete: isComplete, now: now)
            adoptBrokers(now: now)
        } catch {
            refresh.failed(settings, now: now, using: &random)
            if error.isRetriable { return }
            markUnusable(key, error, now: now)
        }
    }
}
