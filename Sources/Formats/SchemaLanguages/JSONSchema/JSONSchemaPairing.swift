import KafkaText

/// Pairs the subschemas of two `allOf`, `anyOf` or `oneOf` (a maximum bipartite matching).
extension JSONSchemaComparison {
    /// Returns whether each subschema of the shorter list can be paired with a distinct one of the
    /// other list, such that the reader's accepts the values of the writer's.
    mutating func canPair(_ old: [Int], _ new: [Int]) throws(DataError) -> Bool {
        // For each of the reader's subschemas, the writer's subschema that it is paired with.
        var partners = [Int?](repeating: nil, count: new.count)
        var unpaired = old
        // Try likely partners first. That takes about one comparison for each subschema, in
        // whatever order they are written.
        for hint in Hint.allCases where !unpaired.isEmpty {
            unpaired = try pair(unpaired, new, by: hint, &partners)
        }
        var missing = min(old.count, new.count) - (old.count - unpaired.count)
        var next = 0
        for (index, part) in unpaired.enumerated() {
            guard (1...unpaired.count - index).contains(missing) else { break }
            var visited: Set<Int> = []
            if let free = try freePartner(of: part, new, partners, from: next) {
                partners[free] = part
                next = free + 1
                missing -= 1
            } else if try reassign(part, new, &partners, &visited) {
                missing -= 1
            }
        }
        return missing == 0
    }

    /// What two versions of a subschema probably have in common.
    private enum Hint: CaseIterable { case source, constants, title, required, firstProperty }

    /// Pairs subschemas that agree on a hint. Returns the writer's that remain unpaired.
    private mutating func pair(
        _ parts: [Int], _ new: [Int], by hint: Hint, _ partners: inout [Int?]
    ) throws(DataError) -> [Int] {
        var candidates: [JSONValue: [Int]] = [:]
        for index in new.indices.reversed() where partners[index] == nil {
            guard let key = try key(hint, of: new[index], isOld: false) else { continue }
            candidates[key, default: []].append(index)
        }
        var unpaired: [Int] = []
        for part in parts {
            if let key = try key(hint, of: part, isOld: true),
                let index = candidates[key]?.popLast(), try compare(part, new[index]).isEmpty
            {
                partners[index] = part
            } else {
                unpaired.append(part)
            }
        }
        return unpaired
    }

    private func key(_ hint: Hint, of index: Int, isOld: Bool) throws(DataError) -> JSONValue? {
        func resolved(_ index: Int) -> JSONValue { (isOld ? oldNode(index) : newNode(index)).json }
        func constant(_ json: JSONValue) -> JSONValue? {
            json["const"] ?? json["enum"]?.array?.first
        }
        let json = resolved(index)
        let properties = json["properties"]?.object?.members ?? []
        try budget.spend(1 + properties.count / 8)
        let key: JSONValue? =
            switch hint {
            case .source: (isOld ? old : new).nodes[index].json
            case .constants: constant(json) ?? .array(properties.compactMap { constant($0.value) })
            case .title: json["title"]
            case .required: json["required"]
            case .firstProperty: properties.first.map { JSONValue.string($0.name) }
            }
        if let key { try budget.spend(on: key) }
        return key
    }

    /// Returns the position of an unpaired, compatible subschema of the reader. The search starts
    /// at `start`, because subschemas usually keep their order.
    private mutating func freePartner(
        of part: Int, _ new: [Int], _ partners: [Int?], from start: Int
    ) throws(DataError) -> Int? {
        for offset in new.indices {
            let index = (start + offset) % new.count
            if offset % 16 == 15 { try budget.spend() }
            if partners[index] == nil, try compare(part, new[index]).isEmpty { return index }
        }
        return nil
    }

    /// Pairs one of the writer's subschemas with a compatible one of the reader's by reassigning
    /// earlier pairs (Kuhn's algorithm). Returns whether it succeeded.
    private mutating func reassign(
        _ part: Int, _ new: [Int], _ partners: inout [Int?], _ visited: inout Set<Int>
    ) throws(DataError) -> Bool {
        try budget.enter()
        defer { budget.leave() }
        try budget.spend(new.count / 8)
        for index in new.indices where !visited.contains(index) {
            guard try compare(part, new[index]).isEmpty else { continue }
            visited.insert(index)
            if let other = partners[index], try !reassign(other, new, &partners, &visited) {
                continue
            }
            partners[index] = part
            return true
        }
        return false
    }
}
