import KafkaText

/// One value of a partition, computed from the column `sourceID`.
package struct PartitionField: Hashable, Sendable {
    package var sourceID: Int
    /// The ID in manifests, which is unique among the table's specs.
    package var fieldID: Int
    @ComparedByBytes package var name: String
    package var transform: IcebergTransform

    package init(sourceID: Int, fieldID: Int, name: String, transform: IcebergTransform) {
        self.name = name
        self.sourceID = sourceID
        self.fieldID = fieldID
        self.transform = transform
    }
}

/// One version of a table's partitioning.
package struct PartitionSpec: Hashable, Sendable {
    /// The ID of a table's first partition field.
    static let firstFieldID = 1000

    package var id: Int
    package var fields: [PartitionField]

    package init(id: Int = 0, fields: [PartitionField] = []) {
        self.id = id
        self.fields = fields
    }

    /// Throws unless the spec can partition rows of this schema.
    func validate(for schema: IcebergSchema) throws(DataError) {
        guard fields.count <= IcebergLimits.specFields else { throw Self.tooLarge }
        var names = UTF8Set()
        var ids = Set<Int>()
        for field in fields {
            guard !field.name.isEmpty, names.insert(field.name).inserted,
                ids.insert(field.fieldID).inserted
            else {
                throw DataError("partition field \"\(field.name)\" needs a unique name and ID")
            }
            guard field.transform != .void else { continue }
            try schema.checkSource(field.sourceID, of: field.transform)
            guard schema.field(named: field.name)?.id ?? field.sourceID == field.sourceID else {
                throw DataError("partition field \"\(field.name)\" has the name of another column")
            }
        }
    }

    /// The error for a spec or sort order with too many fields.
    static let tooLarge = DataError(
        "a partition spec or sort order exceeds the limit of \(IcebergLimits.specFields) fields")
}

extension IcebergSchema {
    /// Throws unless a field can be the source of a partition or sort field with this transform.
    func checkSource(_ id: Int, of transform: IcebergTransform) throws(DataError) {
        guard let path = path(to: id), let source = path.last else {
            throw DataError(
                "the schema lacks field \(id), by which the table is partitioned or sorted")
        }
        guard path.dropLast().allSatisfy({ $0.type.description == "struct" }) else {
            throw DataError("cannot partition or sort by \(source.name), which is in a list or map")
        }
        if case .unknown = transform, source.type.isPrimitive { return }
        guard transform.resultType(of: source.type) != nil else {
            throw DataError(
                "the transform \(transform) does not apply to \(source.name) of type \(source.type)"
            )
        }
    }
}

extension PartitionSpec: MemberValue {
    /// Parses the JSON form. A request may omit the IDs of the spec and its fields.
    package init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "a partition spec")
        self.init(id: try members.optional("spec-id") ?? 0)
        for json in try members.required("fields") as [JSONValue] {
            guard fields.count < IcebergLimits.specFields else { throw Self.tooLarge }
            let field = try Members(json, of: "a partition field")
            fields.append(
                PartitionField(
                    sourceID: try field.required("source-id"),
                    fieldID: try field.optional("field-id") ?? Self.firstFieldID + fields.count,
                    name: try field.required("name"),
                    transform: IcebergTransform(try field.required("transform"))))
        }
    }

    /// The JSON form.
    package var json: JSONValue { ["spec-id": id.json, "fields": fieldsJSON] }

    /// The JSON form of the fields, which a manifest's header also contains.
    var fieldsJSON: JSONValue {
        .array(
            fields.map {
                [
                    "name": $0.name.json, "transform": $0.transform.description.json,
                    "source-id": $0.sourceID.json, "field-id": $0.fieldID.json,
                ]
            })
    }
}
