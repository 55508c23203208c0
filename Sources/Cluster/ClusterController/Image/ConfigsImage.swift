import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire

/// The dynamic configs of all resources, without defaults. Each value is parsed when its record is
/// replayed.
public struct ConfigsImage: Equatable, Sendable {
    private var byResource = SortedMap<ConfigResource, ConfigSet>()
    /// The topics whose `martlet.table.mode` is not `none`.
    package private(set) var tableTopics: Set<String> = []

    /// The configs of a resource by key; empty when it has none.
    public subscript(resource: ConfigResource) -> ConfigSet {
        byResource[resource] ?? [:]
    }

    /// The number of resources that have configs.
    public var count: Int { byResource.count }

    /// All resources that have configs, in ascending order, copied on each access.
    public var resources: [ConfigResource] { byResource.sortedKeys }

    /// Returns the resources of one type that have configs, in ascending order, and visits no
    /// others.
    public func resources(of type: ConfigResourceType) -> [ConfigResource] {
        byResource.entries(from: ConfigResource(type, "")).prefix { $0.key.type == type }.map(\.key)
    }

    mutating func apply(_ record: ConfigRecord) {
        let resource = ConfigResource(
            ConfigResourceType(rawValue: record.resourceType), record.resourceName)
        guard record.value == nil, self[resource][record.name] == nil,
            resource.name.mayHaveEquivalentSpelling
        else { return apply(record, to: resource) }
        // The record deletes a config that is not set, which only Martlet 0.1.0 wrote: it treated
        // Unicode-equivalent names as equal. Delete the config under every such name; `==` matches
        // them.
        for other in resources(of: resource.type) where other.name == resource.name {
            apply(record, to: other)
        }
    }

    private mutating func apply(_ record: ConfigRecord, to resource: ConfigResource) {
        let left = byResource.update(resource) { configs in
            configs[record.name] = record.value
            return configs.count
        }
        if left == 0 {
            byResource[resource] = nil
        } else if left == nil, let value = record.value {
            byResource[resource] = [record.name: value]
        }
        guard resource.type == .topic, record.name == ConfigKey.martletTableMode.name else {
            return
        }
        if record.value?.javaTrimmed ?? "none" == "none" {
            tableTopics.remove(resource.name)
        } else {
            tableTopics.insert(resource.name)
        }
    }

    /// Drops all configs of a resource.
    ///
    /// - Returns: whether it had any.
    mutating func remove(_ resource: ConfigResource) -> Bool {
        defer { byResource[resource] = nil }
        if resource.type == .topic { tableTopics.remove(resource.name) }
        return byResource[resource] != nil
    }

    /// The records that re-create all configs, sorted by resource and key.
    var records: [ConfigRecord] {
        resources.flatMap { resource in
            self[resource].texts.sorted { $0.key < $1.key }.map { key, value in
                ConfigRecord(resource, key, value)
            }
        }
    }
}

extension ConfigSet {
    /// Returns these configs of `resource` after the config records among `records`.
    package func applying(_ records: [MetadataRecord], of resource: ConfigResource) -> ConfigSet {
        var configs = self
        for case .configRecord(let record) in records
        where record.resourceType == resource.type.rawValue && record.resourceName == resource.name
        {
            configs[record.name] = record.value
        }
        return configs
    }
}
