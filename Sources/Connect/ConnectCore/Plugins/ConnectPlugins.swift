import KafkaConfig

/// The built-in converters, transforms and predicates, including widely used transforms of Debezium
/// and Confluent, by Java class name.
public enum ConnectPlugins {
    /// The plugins for `key.converter` and `value.converter`.
    public static let converters: PluginTable<any Converter> = {
        var plugins: [Plugin<any Converter>] = [
            Plugin(json, keys: JSONConverter.keys, make: JSONConverter.init),
            Plugin(string, keys: StringConverter.keys, make: StringConverter.init),
            Plugin(
                byteArray, keys: [ConverterKeys.type.untyped], make: ByteArrayConverter.init),
            Plugin(avro, keys: AvroConverter.keys, make: AvroConverter.init),
            Plugin(protobuf, keys: ProtobufConverter.keys, make: ProtobufConverter.init),
            Plugin(jsonSchema, keys: JSONSchemaConverter.keys, make: JSONSchemaConverter.init),
        ]
        for kind in PrimitiveConverter.Kind.allCases {
            let name = "\(primitives)\(kind.rawValue)Converter"
            plugins.append(
                Plugin(name, keys: [ConverterKeys.type.untyped]) { _ in PrimitiveConverter(kind)
                })
        }
        return PluginTable(plugins, suffix: "Converter")
    }()

    /// The plugins for `header.converter`.
    public static let headerConverters: PluginTable<any HeaderConverter> = {
        var plugins: [Plugin<any HeaderConverter>] = [
            Plugin(simpleHeader, make: SimpleHeaderConverter.init),
            Plugin(json, keys: JSONConverter.keys, make: JSONConverter.init),
            Plugin(string, keys: StringConverter.keys, make: StringConverter.init),
            Plugin(
                byteArray, keys: [ConverterKeys.type.untyped], make: ByteArrayConverter.init),
        ]
        for kind in PrimitiveConverter.Kind.allCases {
            let name = "\(primitives)\(kind.rawValue)Converter"
            plugins.append(
                Plugin(name, keys: [ConverterKeys.type.untyped]) { _ in PrimitiveConverter(kind)
                })
        }
        return PluginTable(plugins, suffix: "HeaderConverter")
    }()

    /// The plugins for `transforms.<name>.type`.
    public static let transformations: PluginTable<any Transformation> = {
        let ofParts: [[Plugin<any Transformation>]] = [
            both("Cast", Cast.self), both("ExtractField", ExtractField.self),
            both("Flatten", Flatten.self), both("HeaderFrom", HeaderFrom.self),
            both("HoistField", HoistField.self), both("InsertField", InsertField.self),
            both("MaskField", MaskField.self), both("ReplaceField", ReplaceField.self),
            both("SetSchemaMetadata", SetSchemaMetadata.self),
            both("TimestampConverter", TimestampConverter.self),
        ]
        let ofRecords: [Plugin<any Transformation>] = [
            Plugin(transforms + "DropHeaders", keys: DropHeaders.keys, make: DropHeaders.init),
            Plugin(transforms + "Filter", make: Filter.init),
            Plugin(transforms + "InsertHeader", keys: InsertHeader.keys, make: InsertHeader.init),
            Plugin(transforms + "RegexRouter", keys: RegexRouter.keys, make: RegexRouter.init),
            Plugin(
                transforms + "TimestampRouter", keys: TimestampRouter.keys,
                make: TimestampRouter.init),
            Plugin(transforms + "ValueToKey", keys: ValueToKey.keys, make: ValueToKey.init),
        ]
        return PluginTable(
            ofParts.flatMap { $0 } + ofRecords + ofDebezium + ofConfluent, suffix: "Transformation")
    }()

    private static var ofDebezium: [Plugin<any Transformation>] {
        [
            Plugin(
                "io.debezium.transforms.ExtractNewRecordState", keys: ExtractNewRecordState.keys,
                make: ExtractNewRecordState.init),
            // The transform's name before Debezium 1.
            Plugin(
                "io.debezium.transforms.UnwrapFromEnvelope", keys: ExtractNewRecordState.keys,
                make: ExtractNewRecordState.init),
            Plugin(
                "io.debezium.transforms.outbox.EventRouter", keys: EventRouter.keys,
                make: EventRouter.init),
            Plugin(
                "io.debezium.transforms.ExtractChangedRecordState",
                keys: ExtractChangedRecordState.keys, make: ExtractChangedRecordState.init),
            router("ByLogicalTableRouter", keyField: "__dbz__physicalTableIdentifier"),
            router("ToLogicalTopicRouter", keyField: "__dbz__sourceIdentifier"),
        ]
    }

    private static func router(_ name: String, keyField: String) -> Plugin<any Transformation> {
        let keys = LogicalTableRouter.keys(keyField: keyField)
        return Plugin("io.debezium.transforms." + name, keys: keys) {
            properties throws(ConfigError) in try LogicalTableRouter(properties, keyField: keyField)
        }
    }

    private static var ofConfluent: [Plugin<any Transformation>] {
        let prefix = "io.confluent.connect.transforms."
        let others: [Plugin<any Transformation>] = [
            Plugin(prefix + "ExtractTopic$Header", keys: ExtractTopic.keys) {
                properties throws(ConfigError) in try ExtractTopic(header: properties)
            },
            Plugin(
                prefix + "TombstoneHandler", keys: TombstoneHandler.keys,
                make: TombstoneHandler.init),
        ]
        return both("Drop", Drop.self, in: prefix)
            + both("ExtractTopic", ExtractTopic.self, in: prefix) + others
    }

    /// The plugins for `predicates.<name>.type`.
    public static let predicates = PluginTable<any Predicate>(
        [
            Plugin(
                transforms + "predicates.HasHeaderKey", keys: HasHeaderKey.keys,
                make: HasHeaderKey.init),
            Plugin(transforms + "predicates.RecordIsTombstone", make: RecordIsTombstone.init),
            Plugin(
                transforms + "predicates.TopicNameMatches", keys: TopicNameMatches.keys,
                make: TopicNameMatches.init),
        ], suffix: "Predicate")

    private static let json = "org.apache.kafka.connect.json.JsonConverter"
    private static let avro = "io.confluent.connect.avro.AvroConverter"
    private static let protobuf = "io.confluent.connect.protobuf.ProtobufConverter"
    private static let jsonSchema = "io.confluent.connect.json.JsonSchemaConverter"
    private static let string = "org.apache.kafka.connect.storage.StringConverter"
    private static let simpleHeader = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
    private static let primitives = "org.apache.kafka.connect.converters."
    private static let byteArray = primitives + "ByteArrayConverter"
    private static let transforms = "org.apache.kafka.connect.transforms."

    /// Returns the `$Key` and `$Value` variants of a transform.
    private static func both<Item: PartTransformation>(
        _ name: String, _: Item.Type, in prefix: String = transforms
    ) -> [Plugin<any Transformation>] {
        RecordPart.allCases.map { part in
            Plugin("\(prefix)\(name)$\(part.rawValue)", keys: Item.keys) {
                properties throws(ConfigError) in
                try Item(part, PluginConfig(properties, Item.keys))
            }
        }
    }
}
