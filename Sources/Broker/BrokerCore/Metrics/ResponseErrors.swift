import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaProtocol
import ShareLeaders

extension EncodedMetadataResponse: ErrorCodeResponse {}

extension BrokerLoop {
    /// Counts a response's errors. Produce and Fetch, which are performance-critical, count their
    /// own.
    func countError(in message: some KafkaMessage, to context: RequestContext) {
        guard context.apiKey != .produce, context.apiKey != .fetch,
            let response = message as? any ErrorCodeResponse
        else { return }
        count(errors: response.errorCodes, to: context)
    }

    /// Counts the error codes of a response, and logs the limit that one of them reports.
    func count(errors codes: some Sequence<Int16>, to context: RequestContext) {
        var limit: ConfigKey<Int64>?
        for code in codes where code != 0 {
            meter.failed(context.times.kind, error: code)
            limit = limit ?? Self.limit(behind: KafkaError(rawValue: code), context.apiKey)
        }
        if let limit { reached(limit, "rejected \(context.apiKey.name) from \(context.client)") }
    }

    /// Returns the config whose limit an error reports, if there is one.
    private static func limit(behind error: KafkaError?, _ api: APIKey) -> ConfigKey<Int64>? {
        switch (error, api) {
        case (.groupMaxSizeReached, .consumerGroupHeartbeat): .groupConsumerMaxSize
        case (.groupMaxSizeReached, .shareGroupHeartbeat): .groupShareMaxSize
        case (.groupMaxSizeReached, .streamsGroupHeartbeat): .groupStreamsMaxSize
        case (.groupMaxSizeReached, _): .groupMaxSize
        case (.shareSessionLimitReached, _): .groupShareMaxShareSessions
        case (.offsetMetadataTooLarge, _): .offsetMetadataMaxBytes
        case (.telemetryTooLarge, _): .telemetryMaxBytes
        default: nil
        }
    }

    /// Logs the limits that slow clients down without an error. Call it about once a second.
    func reportSilentLimits() {
        if fetchSessions.wasFull {
            fetchSessions.wasFull = false
            reached(.maxIncrementalFetchSessionCacheSlots, "a client fetches without a session")
        }
        if view.shares?.isMemoryShort == true {
            reached(.martletShareMemoryMax, "share-partitions do not read ahead")
        }
    }

    private func reached(_ key: ConfigKey<Int64>, _ effect: String) {
        reached(key.name, Int(view.controller.brokerConfigs.number(key)), effect)
    }

    /// Logs that a limit was reached.
    func reached(_ key: String, _ value: Int, _ effect: String) {
        emit(.report(.limit(.reached(key: key, value: value, effect: effect))))
    }
}
