/// Which nodes have registered `SupportedFeatures.longPolls`. Apache Kafka and older Martlet
/// releases have not.
extension MetadataImage {
    /// Returns whether the broker is registered and supports long polls.
    public func supportsLongPolls(broker id: Int32) -> Bool {
        brokers[id]?.features[SupportedFeatures.longPolls] != nil
    }

    /// Returns whether the controller is registered and supports long polls.
    public func supportsLongPolls(controller id: Int32) -> Bool {
        controllers[id]?.features[SupportedFeatures.longPolls] != nil
    }

    /// Returns whether all registered brokers and controllers support long polls.
    public func allNodesSupportLongPolls() -> Bool {
        brokers.allSupport(SupportedFeatures.longPolls)
            && controllers.values.allSatisfy { $0.features[SupportedFeatures.longPolls] != nil }
    }
}
