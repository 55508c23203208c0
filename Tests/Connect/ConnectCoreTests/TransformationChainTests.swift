import ConnectCore
import KafkaConfig
import Testing

@Suite struct TransformationChainTests {
    private let record = ConnectRecord(
        topic: "db.orders", value: SchemaAndValue(nil, .map(["a": .int64(1)])))

    @Test func `transforms are applied in order where their predicate holds`() throws {
        var chain = try TransformationChain([
            "transforms": "route, drop,wrap",
            "transforms.route.type": "RegexRouter",
            "transforms.route.regex": "db\\.(.*)",
            "transforms.route.replacement": "$1",
            "transforms.drop.type": "org.apache.kafka.connect.transforms.Filter",
            "transforms.drop.predicate": "orders",
            "transforms.drop.negate": "true",
            "transforms.wrap.type": "org.apache.kafka.connect.transforms.HoistField$Value",
            "transforms.wrap.field": "row",
            "predicates": "orders",
            "predicates.orders.type": "TopicNameMatches",
            "predicates.orders.pattern": "ord.*",
        ])
        #expect(chain.stages.map(\.alias) == ["route", "drop", "wrap"])
        var changed = record
        #expect(try chain.apply(&changed) == .keep)
        #expect(changed.topic == "orders")
        #expect(changed.value.value.map?["row"] == .map(["a": .int64(1)]))
        changed = record
        changed.topic = "db.other"
        #expect(try chain.apply(&changed) == .drop)
    }

    @Test func `keys can be built from nested fields`() throws {
        let home = ConnectSchema.struct(["city": .string, "a.b": .optionalInt8])
        let schema = ConnectSchema.struct(["home": home])
        let inner = ConnectValue.struct(ConnectStruct(home, ["Bonn", .int8(3)]))
        let value = SchemaAndValue(schema, .struct(ConnectStruct(schema, [inner])))
        var chain = try TransformationChain([
            "transforms": "a", "transforms.a.type": "ValueToKey",
            "transforms.a.fields": "home.city,home.`a.b`",
            "transforms.a.field.syntax.version": "v2",
        ])
        var changed = ConnectRecord(topic: "t", value: value)
        #expect(try chain.apply(&changed) == .keep)
        #expect(changed.key.value.struct?.values == ["Bonn", .int8(3)])
        #expect(changed.key.schema?.fields.map(\.name) == ["home.city", "home.`a.b`"])
    }

    @Test func `errors name the key with its prefix`() {
        let cases: [([String: String], String)] = [
            (["transforms": "a"], "transforms.a.type"),
            (["transforms": "a", "transforms.a.type": "Nope"], "transforms.a.type"),
            (["transforms": "a", "transforms.a.type": "RegexRouter"], "transforms.a.regex"),
            (["transforms": "a,a", "transforms.a.type": "Filter"], "transforms"),
            (
                ["transforms": "a", "transforms.a.type": "Filter", "transforms.a.predicate": "p"],
                "predicates.p.type"
            ),
        ]
        for (properties, key) in cases {
            let error = #expect(throws: ConfigError.self) { try TransformationChain(properties) }
            #expect(
                error?.description.contains(key) ?? false, "\(key): \(String(describing: error))")
        }
    }

    @Test func `a failure names the transform's class`() throws {
        let name = "org.apache.kafka.connect.transforms.Flatten$Value"
        var chain = try TransformationChain(["transforms": "a", "transforms.a.type": name])
        var changed = record
        changed.value.value = "text"
        let failure = #expect(throws: TransformationChain.Failure.self) {
            try chain.apply(&changed)
        }
        #expect(failure?.className == name)
        #expect(
            failure?.cause
                == DataError("Flatten requires a map for data without a schema, but got string"))
    }

    @Test func `plugins have the aliases that Connect gives them`() {
        for name in ["org.apache.kafka.connect.json.JsonConverter", "JsonConverter", "Json"] {
            #expect(ConnectPlugins.converters[name]?.simpleName == "JsonConverter")
        }
        // Many classes are called `Value`.
        #expect(ConnectPlugins.transformations["Value"] == nil)
        #expect(ConnectPlugins.transformations["Cast"] == nil)
        #expect(ConnectPlugins.transformations.plugins.count == 38)
    }
}
