import ConnectCore
import KafkaConfig

/// The keys of the transforms, predicates and converters that a config names.
struct PluginKeys {
    let config: [String: String]
    let catalog: RecordPlugins

    var transforms: [ConfigKeyInfo] {
        let extra: [PluginKey] = [
            .init(
                "predicate", .string, default: nil,
                "The alias of the predicate that selects the records to transform. By default, all "
                    + "records are transformed."
            ),
            .init(
                "negate", .boolean, default: "false",
                "Whether to transform the records that do not match the predicate instead."),
        ]
        return aliases("transforms").flatMap {
            keys("transforms", "Transforms", $0, catalog.transformations, extra)
        }
    }

    var predicates: [ConfigKeyInfo] {
        aliases("predicates").flatMap {
            keys("predicates", "Predicates", $0, catalog.predicates, [])
        }
    }

    /// The keys of the converters that the connector's own config selects.
    var converters: [ConfigKeyInfo] {
        let kinds: [(key: String, keys: [PluginKey]?)] = [
            (
                "header.converter",
                config["header.converter"].flatMap { catalog.headerConverters[$0]?.keys }
            ),
            ("key.converter", config["key.converter"].flatMap { catalog.converters[$0]?.keys }),
            ("value.converter", config["value.converter"].flatMap { catalog.converters[$0]?.keys }),
        ]
        return kinds.flatMap { kind in
            (kind.keys ?? []).map { ConfigKeyInfo($0, prefix: "\(kind.key).") }
        }
    }

    /// The errors of transforms that set `negate` without a predicate, or that name a predicate
    /// missing from `predicates`.
    var errors: [(key: String, error: String)] {
        aliases("transforms").flatMap { alias -> [(key: String, error: String)] in
            let prefix = "transforms.\(alias)."
            guard let predicate = config["\(prefix)predicate"] else {
                guard config["\(prefix)negate"] != nil else { return [] }
                return [
                    (
                        "\(prefix)negate",
                        "\(prefix)negate requires a predicate; set \(prefix)predicate"
                    )
                ]
            }
            guard !aliases("predicates").contains(predicate) else { return [] }
            return [
                ("\(prefix)predicate", "The predicate \(predicate) is not listed in `predicates`")
            ]
        }
    }

    private func aliases(_ key: String) -> [String] {
        (config[key] ?? "").commaSeparated.filter { !$0.isEmpty }
    }

    private func keys<Instance>(
        _ key: String, _ title: String, _ alias: String, _ table: PluginTable<Instance>,
        _ extra: [PluginKey]
    ) -> [ConfigKeyInfo] {
        let prefix = "\(key).\(alias)."
        let group = "\(title): \(alias)"
        let type = PluginKey(
            required: "type", .class, displayName: "\(title) type for \(alias)",
            check: { table[$0.text ?? ""] == nil ? table.unknownClassReason : nil },
            "The plugin class for the alias \(alias).")
        let own = config["\(prefix)type"].flatMap { table[$0] }?.keys ?? []
        let version = PluginKey.irrelevant("plugin.version", PluginKey.oneVersion)
        let names = Set(extra.map(\.definition.name))
        let rest = (extra + own.filter { !names.contains($0.definition.name) }).inOrder
        return [
            ConfigKeyInfo(
                type, prefix: prefix, group: group, order: 0, width: .long,
                recommended: table.plugins.map(\.className))
        ]
            + (rest.filter(\.isOffered) + rest.filter { !$0.isOffered } + [version]).enumerated()
            .map { index, key in
                ConfigKeyInfo(key, prefix: prefix, group: group, order: index + 1)
            }
    }
}
