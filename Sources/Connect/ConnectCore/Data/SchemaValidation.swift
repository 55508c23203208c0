extension ConnectSchema {
    /// Recursively validates a value against the schema.
    ///
    /// - Throws: `DataError` with the location, the expected type and the actual type.
    public func validate(_ value: ConnectValue) throws(DataError) {
        try validate(value, at: "value")
    }

    func validate(_ value: ConnectValue, at place: String) throws(DataError) {
        if value.isNull {
            if isOptional { return }
            throw DataError("\(place) is null, but its schema (\(self)) is not optional")
        }
        guard accepts(value) else {
            throw DataError("\(place) is of type \(value.typeName), but its schema is \(self)")
        }
        switch value {
        case .struct(let value):
            guard value.schema == self else {
                throw DataError(
                    "\(place) is a struct whose own schema differs from the expected schema "
                        + "(\(self))"
                )
            }
            try value.validate()
        case .array(let elements):
            guard let valueSchema else {
                throw DataError("\(place) is an array, but its schema has no element schema")
            }
            for element in elements { try valueSchema.validate(element, at: "element of \(place)") }
        case .map(let map):
            guard let keySchema, let valueSchema else {
                throw DataError("\(place) is a map, but its schema has no key or value schema")
            }
            for entry in map.entries {
                try keySchema.validate(entry.key, at: "key of \(place)")
                try valueSchema.validate(entry.value, at: "value in \(place)")
            }
        default: break
        }
    }

    /// Returns whether the value's top-level type matches, ignoring its contents.
    private func accepts(_ value: ConnectValue) -> Bool {
        switch (logicalType, value) {
        case (.decimal, .decimal), (.date, .date), (.time, .date), (.timestamp, .date): true
        case (nil, _): value.type == type
        default: false
        }
    }
}

extension ConnectStruct {
    /// Validates each field. An unset field is valid if it has a default.
    ///
    /// - Throws: `DataError` naming the field.
    public func validate() throws(DataError) {
        for field in schema.fields {
            let value = values[field.index]
            if value.isNull, !field.schema.defaultValue.isNull { continue }
            try field.schema.validate(value, at: "field \(field.name)")
        }
    }
}
