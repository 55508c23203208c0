import KafkaText

/// The `ruleSet` of a schema. Serializers execute its rules; the registry only validates and stores
/// them.
enum RuleSet {
    /// The lists of rules, with the modes that each allows.
    private static let lists: [(name: String, modes: [String])] = [
        ("migrationRules", ["UPGRADE", "DOWNGRADE", "UPDOWN"]),
        ("domainRules", ["WRITE", "READ", "WRITEREAD"]),
        ("encodingRules", ["WRITE", "READ", "WRITEREAD"]),
    ]
    private static let maxNameLength = 256

    private static func invalid(_ reason: String) -> RegistryError {
        RegistryError(42210, "Invalid rule set: \(reason)")
    }

    /// Validates a request's rule set, and returns it with each rule's `kind` and `mode` filled in.
    ///
    /// - Throws: 400 for a value of the wrong type; 42210 for an invalid rule.
    static func validated(_ json: JSONValue?, _ path: String) throws(RegistryError) -> JSONValue? {
        guard let json = json.filled else { return nil }
        guard var object = json.object else { throw .invalidField(path, "an object", json) }
        if let place = json["enableAt"].filled, !["ALL", "CLIENT", "NONE"].contains(place) {
            throw invalid(
                "\(path).enableAt is \(place), but only clients execute rules; use ALL, "
                    + "CLIENT or NONE"
            )
        }
        var names = UTF8Set()
        for (list, modes) in lists {
            guard let value = json[list].filled else { continue }
            guard var rules = value.array else {
                throw .invalidField("\(path).\(list)", "an array", value)
            }
            for index in rules.indices {
                rules[index] = try validated(rule: rules[index], modes, "\(path).\(list)[\(index)]")
                if let name = rules[index]["name"]?.string, !names.insert(name).inserted {
                    throw invalid("two rules are named '\(name)'; rename one of them")
                }
            }
            object[list] = .array(rules)
        }
        return .object(object)
    }

    private static func validated(
        rule json: JSONValue, _ modes: [String], _ path: String
    ) throws(RegistryError) -> JSONValue {
        guard var rule = completed(json).object else {
            throw .invalidField(path, "an object", json)
        }
        for key in ["name", "doc", "kind", "mode", "type", "expr", "onSuccess", "onFailure"] {
            if let value = rule[key].filled, value.string == nil {
                throw .invalidField("\(path).\(key)", "a string", value)
            }
        }
        if let value = rule["disabled"].filled, value.boolean == nil {
            throw .invalidField("\(path).disabled", "true or false", value)
        }
        _ = try rule["tags"].strings("\(path).tags")
        rule["params"] = try rule["params"].stringMap("\(path).params")
        let name = rule["name"]?.string ?? ""
        guard name.utf16.count <= maxNameLength,
            name.first.map({ $0.isLetter || $0 == "_" }) == true,
            name.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "_" || $0 == "-" })
        else {
            throw invalid(
                "\(path) has the name '\(name.prefix(maxNameLength))'; use 1 to \(maxNameLength) "
                    + "letters, digits, _ and -, starting with a letter or _")
        }
        guard rule["type"].filled != nil else { throw invalid("rule '\(name)' needs a \"type\"") }
        for (key, words) in [("kind", ["TRANSFORM", "CONDITION"]), ("mode", modes)] {
            let word = rule[key]?.string ?? ""
            guard words.contains(word) else {
                throw invalid(
                    "\(path).\(key) of rule '\(name)' is \(word); use "
                        + words.joined(separator: ", ")
                )
            }
        }
        for key in ["onSuccess", "onFailure"]
        where rule[key]?.string?.contains(",") == true && rule["mode"]?.string != modes.last {
            throw invalid(
                "\(key) of rule '\(name)' has two actions, which needs WRITEREAD or UPDOWN")
        }
        return .object(rule)
    }

    private static func completed(_ json: JSONValue) -> JSONValue {
        guard var rule = json.object else { return json }
        rule["kind"] = rule["kind"].filled ?? "TRANSFORM"
        rule["mode"] = rule["mode"].filled ?? "WRITEREAD"
        return .object(rule)
    }

    private static func mapping(_ json: JSONValue, _ change: ([JSONValue]) -> [JSONValue])
        -> JSONValue
    {
        guard var object = json.object else { return json }
        for (list, _) in lists {
            if let rules = object[list]?.array { object[list] = .array(change(rules)) }
        }
        return .object(object)
    }

    /// Returns a form that is equal for rule sets that differ only in spelling out defaults.
    static func comparable(_ json: JSONValue) -> JSONValue {
        mapping(json) { $0.map(completed) }.withoutDefaults
    }

    /// Returns a rule set without the rules that have these names.
    static func removing(_ names: UTF8Set, from json: JSONValue) -> JSONValue {
        mapping(json) { $0.filter { !names.contains($0["name"]?.string ?? "") } }
    }

    /// Returns the rules of all lists.
    static func rules(of json: JSONValue?) -> [JSONValue] {
        lists.flatMap { json?[$0.name]?.array ?? [] }
    }

    /// Returns the name of an enabled rule that a serializer must execute when it writes a record.
    static func writeRule(of json: JSONValue?) -> String? {
        guard json?["enableAt"] != "NONE" else { return nil }
        let rule = rules(of: json).map(completed).first {
            guard $0["disabled"] != true, let mode = $0["mode"]?.string else { return false }
            return mode == "WRITE" || mode == "WRITEREAD"
        }
        return rule.map { $0["name"]?.string ?? "" }
    }
}
