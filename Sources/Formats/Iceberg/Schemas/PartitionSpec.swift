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
        (self.sourceID, self.fieldID, self.transform) = (sourceID, fieldID, transform)
    }
}

/// One version of a table's partitioning.
package struct PartitionSpec: Hashable, Sendable {
    /// The ID of a table's first partition field.
    static let firstFieldID = 1000

    package var id: Int
    package var fields: [PartitionField]

    package init(id: Int = 0, fields: [PartitionField] = []) {
        (self.id, self.fields) = (id, fields)
    }

    /// Parses the syntax of Apache's sink connector, such as `day(ts), bucket(id, 16), region`.
    ///
    /// - Throws: `DataError` if the syntax is invalid, a column is missing, or a transform does not
    ///   apply to its column.
    package init(parsing text: String, schema: IcebergSchema) throws(DataError) {
        self.init()
        guard !text.javaTrimmed.isEmpty else { return }
        var isInCall = false
        let terms = text.unicodeScalars.split(omittingEmptySubsequences: false) {
            if $0 == "(" || $0 == ")" { isInCall = $0 == "(" }
            return $0 == "," && !isInCall
        }
        for term in terms {
            let (transform, column, suffix) = try Self.term(String(term).javaTrimmed)
            guard let source = schema.field(named: column) else {
                throw DataError("cannot partition by \"\(column)\": the table has no such column")
            }
            // Iceberg 1.10 for Java expects a length before such a value, unlike Avro.
            if case .fixed = source.type, transform == .identity {
                throw DataError(
                    "Spark cannot read a table that is partitioned by the fixed column "
                        + "\(column); use bucket(\(column), N)")
            }
            fields.append(
                PartitionField(
                    sourceID: source.id, fieldID: Self.firstFieldID + fields.count,
                    name: column + suffix, transform: transform))
        }
        try validate(for: schema)
    }

    private static func term(_ text: String) throws(DataError)
        -> (IcebergTransform, column: String, suffix: String)
    {
        guard let open = text.firstIndex(of: "(") else { return (.identity, text, "") }
        let arguments = text[open...].dropFirst().dropLast()
            .split(separator: ",", omittingEmptySubsequences: false).map { String($0).javaTrimmed }
        let width = arguments.last.flatMap { Int32($0) }.map { Int($0) } ?? 0
        let function = text.last == ")" ? String(text[..<open]).javaTrimmed.lowercased() : ""
        switch (function, arguments.count) {
        case ("identity", 1): return (.identity, arguments[0], "")
        case ("year", 1), ("years", 1): return (.year, arguments[0], "_year")
        case ("month", 1), ("months", 1): return (.month, arguments[0], "_month")
        case ("day", 1), ("days", 1): return (.day, arguments[0], "_day")
        case ("hour", 1), ("hours", 1): return (.hour, arguments[0], "_hour")
        case ("bucket", 2) where width > 0: return (.bucket(width), arguments[0], "_bucket")
        case ("truncate", 2) where width > 0: return (.truncate(width), arguments[0], "_trunc")
        default:
            throw DataError(
                "\"\(text)\" is not a valid partition field; use COLUMN, year(COLUMN), "
                    + "month(COLUMN), day(COLUMN), hour(COLUMN), bucket(COLUMN, N) or "
                    + "truncate(COLUMN, N)")
        }
    }

    /// Throws unless the spec can partition rows of this schema.
    func validate(for schema: IcebergSchema) throws(DataError) {
        guard fields.count <= IcebergLimits.specFields else { throw Self.tooLarge }
        var (names, ids) = (UTF8Set(), Set<Int>())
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
