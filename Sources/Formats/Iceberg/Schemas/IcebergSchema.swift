import KafkaText

/// One version of a table's columns.
package struct IcebergSchema: Hashable, Sendable {
    package var id: Int
    package var fields: [IcebergField]
    /// The fields that identify a row.
    package var identifierFieldIDs: [Int]

    package init(id: Int = 0, fields: [IcebergField], identifierFieldIDs: [Int] = []) {
        self.id = id
        self.fields = fields
        self.identifierFieldIDs = identifierFieldIDs
    }

    /// Returns the field with this ID, at any depth. The search is linear.
    package func field(id: Int) -> IcebergField? { path(to: id)?.last }

    /// Returns the column with this name, or else the field at this dotted path through structs.
    package func field(named name: String) -> IcebergField? {
        func find(_ name: String, in fields: [IcebergField]) -> IcebergField? {
            if let field = fields.first(where: { $0.name.hasSameBytes(as: name) }) { return field }
            for field in fields {
                guard case .structure(let children) = field.type,
                    let rest = name.droppingBytePrefix(field.name + "."),
                    let found = find(String(rest), in: children)
                else { continue }
                return found
            }
            return nil
        }
        return find(name, in: fields)
    }

    /// Returns the fields from a column down to the field with this ID.
    package func path(to id: Int) -> [IcebergField]? {
        func find(in fields: [IcebergField]) -> [IcebergField]? {
            for field in fields {
                if field.id == id { return [field] }
                if let rest = find(in: field.type.children) { return [field] + rest }
            }
            return nil
        }
        return find(in: fields)
    }

    /// The highest field ID, or 0 if there are no fields.
    package var highestFieldID: Int { allFields.map(\.id).max() ?? 0 }

    /// The fields at all depths, each before its children.
    var allFields: [IcebergField] {
        func all(_ fields: [IcebergField]) -> [IcebergField] {
            fields.flatMap { [$0] + all($0.type.children) }
        }
        return all(fields)
    }

    /// Returns schema 0 with field IDs from 1, numbered as by Java's catalogs: siblings first.
    package func withFreshIDs() -> IcebergSchema {
        var last = 0
        func renumbered(_ fields: [IcebergField]) -> [IcebergField] {
            var fields = fields
            var first = last + 1
            last += fields.count
            for (index, field) in fields.enumerated() {
                fields[index].id = first
                fields[index].type = field.type.withChildren(renumbered(field.type.children))
                first += 1
            }
            return fields
        }
        var fresh = IcebergSchema(fields: renumbered(fields))
        let ids = newIDs(in: fresh)
        fresh.identifierFieldIDs = identifierFieldIDs.map { ids[$0] ?? -1 }
        return fresh
    }

    /// Returns the IDs in a renumbered copy, by the IDs in this schema.
    func newIDs(in fresh: IcebergSchema) -> [Int: Int] {
        Dictionary(zip(allFields.map(\.id), fresh.allFields.map(\.id))) { first, _ in first }
    }

    /// Throws unless other engines can load the schema. They index fields by ID and by dotted path,
    /// so a column `a.b` conflicts with the field `b` of a struct `a`.
    package func validate() throws(DataError) {
        var ids = Set<Int>()
        var paths = UTF8Set()
        var pathBytes = 0
        var identifiers = Set(identifierFieldIDs)
        func check(_ type: IcebergType, prefix: String, depth: Int, canIdentify: Bool)
            throws(DataError)
        {
            for field in type.children {
                let path = prefix + field.name
                pathBytes += path.utf8.count
                guard depth <= IcebergLimits.depth, ids.count < IcebergLimits.fields,
                    pathBytes <= IcebergLimits.requestBytes
                else { throw Self.tooLarge }
                guard (0...Self.maxFieldID).contains(field.id), ids.insert(field.id).inserted else {
                    throw DataError("the ID \(field.id) of field \(path) is repeated or reserved")
                }
                guard paths.insert(path).inserted else {
                    throw DataError("the schema has two fields with the path \(path); rename one")
                }
                guard field.extra["initial-default"] ?? .null == .null else {
                    throw DataError("the initial default of field \(path) needs format version 3")
                }
                let canIdentify = canIdentify && field.isRequired && type.description == "struct"
                if canIdentify, field.type.isPrimitive, ![.float, .double].contains(field.type) {
                    identifiers.remove(field.id)
                }
                try check(
                    field.type, prefix: path + ".", depth: depth + 1, canIdentify: canIdentify)
            }
        }
        try check(.structure(fields), prefix: "", depth: 0, canIdentify: true)
        if let id = identifiers.min() {
            throw DataError(
                "identifier field \(id) must be a required primitive field outside lists, maps and "
                    + "optional structs, and not a float or double")
        }
    }

    /// Higher IDs are reserved for metadata columns.
    private static let maxFieldID = Int(Int32.max) - 200
    private static let tooLarge = DataError(
        "the schema exceeds the limit of \(IcebergLimits.fields) fields, \(IcebergLimits.depth) "
            + "levels or \(IcebergLimits.requestBytes) bytes of field paths")
}

extension IcebergSchema: MemberValue {
    /// Parses the JSON form.
    package init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "a schema")
        guard case .structure(let fields) = try IcebergType(json: json, depth: 0) else {
            throw DataError("a schema must be a struct")
        }
        self.init(
            id: try members.optional("schema-id") ?? 0, fields: fields,
            identifierFieldIDs: try members.optional("identifier-field-ids") ?? [])
        guard allFields.count <= IcebergLimits.fields else { throw Self.tooLarge }
    }

    /// The JSON form.
    package var json: JSONValue {
        .members([
            "type": "struct", "schema-id": id.json,
            "identifier-field-ids": identifierFieldIDs.isEmpty ? nil : identifierFieldIDs.json,
            "fields": IcebergType.structure(fields).json["fields"],
        ])
    }
}
