import ClusterController
public import KafkaConfig
import KafkaProtocol
import KafkaWire
import MetadataQuorum

extension NodeController {
    /// The dynamic security configs at the end of the local metadata log, and that end offset.
    ///
    /// A restarted node of a cluster learns which records are committed only from the quorum, and
    /// it needs its current certificates to reach the quorum. So these values include records that
    /// are not yet known to be committed.
    public var localSecurityConfigs: (configs: DynamicSecurityConfigs, endOffset: Offset) {
        let image = openTransaction?.image ?? controller.image
        let records = quorum.uncommitted.flatMap(\.records)
        func configs(of resource: ConfigResource) -> ConfigSet {
            image.configs[resource].applying(records, of: resource)
        }
        let configs = DynamicSecurityConfigs(
            own: configs(of: .broker(options.nodeID.rawValue)), defaults: configs(of: .allBrokers),
            file: controller.settings.staticConfigs)
        return (configs, quorum.endOffset)
    }
}

extension ConfigSet {
    /// Returns these configs of `resource` after the config records among `records`.
    func applying(_ records: [MetadataRecord], of resource: ConfigResource) -> ConfigSet {
        var configs = self
        for case .configRecord(let record) in records
        where record.resourceType == resource.type.rawValue && record.resourceName == resource.name
        {
            configs[record.name] = record.value
        }
        return configs
    }
}
