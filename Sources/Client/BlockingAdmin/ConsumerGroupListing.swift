import MartletClient

extension GroupListing {
    /// Whether this is a consumer group, using either protocol.
    package var isConsumerGroup: Bool {
        !["share", "streams"].contains(type.lowercased())
            && ["", "consumer"].contains(protocolType)
    }
}
