import KafkaText

/// The depth, memory and steps that a schema operation may use. See `SchemaLimits`.
///
/// A budget starts with a fixed allowance and grows with the size of the input. Operations that
/// belong to one request share a budget, so that the request gets the fixed allowance only once.
package final class SchemaBudget {
    /// The estimated memory of one JSON value, excluding its text.
    static let valueSize = 64

    /// Whether a limit was exceeded since the last input was added. Callers that try alternatives
    /// must pass such an error on instead of treating it as a mismatch.
    private(set) var isExceeded = false
    /// The patterns whose compilation this budget has paid for.
    var patterns: [SchemaPatternKey: Result<SearchPattern, PatternSyntaxError>] = [:]
    /// The steps that remain.
    private(set) var steps: Int
    /// The bytes used so far, as an estimate of the memory that the results hold.
    package private(set) var allocatedBytes = 0
    private var grantedSteps: Int
    private var memory: Int
    private var memoryLimit: Int
    private var depth = 0

    /// Creates a budget with a fixed allowance of steps and of memory in bytes.
    package init(steps: Int = SchemaLimits.baseSteps, memory: Int = SchemaLimits.baseMemory) {
        self.steps = steps
        grantedSteps = steps
        self.memory = memory
        memoryLimit = memory
    }

    /// Adds the allowance for `bytes` of schema or data.
    func addInput(bytes: Int) {
        isExceeded = false
        let added = min(bytes * SchemaLimits.stepsPerByte, SchemaLimits.maxSteps - grantedSteps)
        steps += added
        grantedSteps += added
        memory = min(memory + bytes * SchemaLimits.memoryPerByte, SchemaLimits.maxMemory)
        memoryLimit = memory
    }

    /// Adds the allowance for one more record. `SchemaLimits.maxSteps` applies to each record, so
    /// that one budget can serve any number of them.
    func addRecord() {
        grantedSteps = steps
        addInput(bytes: SchemaLimits.recordOverhead)
    }

    /// Uses steps.
    package func spend(_ count: Int = 1) throws(DataError) {
        guard count <= steps else {
            steps = 0
            throw exceeded("step limit of \(grantedSteps)")
        }
        steps -= count
    }

    /// Uses the steps for copying, hashing or comparing a string.
    package func spend(on text: String) throws(DataError) { try spend(1 + text.utf8.count / 64) }

    /// Uses the steps for hashing or comparing a whole value.
    func spend(on value: JSONValue) throws(DataError) { try spend(1 + value.size / 64) }

    /// Uses memory, and the steps for filling it.
    func allocate(_ bytes: Int) throws(DataError) {
        guard bytes <= memory else {
            memory = 0
            throw exceeded("memory limit of \(memoryLimit) bytes")
        }
        memory -= bytes
        allocatedBytes += bytes
        try spend(bytes / 256)
    }

    /// Uses one step and one level of recursion. Unless this throws, the caller must call `leave`.
    func enter(maxDepth: Int = SchemaLimits.recursion) throws(DataError) {
        try spend()
        guard depth < maxDepth else { throw exceeded("depth limit of \(maxDepth) levels") }
        depth += 1
    }

    /// Releases the level that `enter` used.
    func leave() { depth -= 1 }

    /// Parses JSON, and uses the steps and memory for it.
    func parseJSON(_ text: String) throws(DataError) -> JSONValue {
        try spend(text.utf8.count / 8)
        try allocate(text.utf8.count * 16)
        return try JSONValue(parsing: text)
    }

    /// Returns `error` with the place at which it occurred. Limit errors get none, because the
    /// path to them can be hundreds of levels long.
    func locating(_ error: DataError, at location: @autoclosure () -> String) -> DataError {
        isExceeded ? error : DataError("\(location()): \(error)")
    }

    /// Marks the budget as exceeded, and returns the error that names the limit.
    func exceeded(_ limit: String) -> DataError {
        isExceeded = true
        return DataError(
            "the schema operation exceeds the \(limit); simplify the schema or reduce the data")
    }
}

extension JSONValue {
    /// An estimate of the bytes that comparing the value reads.
    var size: Int { size(perValue: 16) }

    /// An estimate of the length of the value's JSON text, in bytes.
    var textLength: Int { size(perValue: 3) }

    private func size(perValue: Int) -> Int {
        switch self {
        case .null, .boolean: perValue
        case .number(let text), .string(let text): perValue + text.utf8.count
        case .array(let elements): elements.reduce(perValue) { $0 + $1.size(perValue: perValue) }
        case .object(let object):
            object.members.reduce(perValue) {
                $0 + perValue + $1.name.utf8.count + $1.value.size(perValue: perValue)
            }
        }
    }
}

extension String {
    /// At most the first 200 characters, for a message that may repeat the string many times.
    var abbreviated: String {
        guard utf8.count > 200 else { return self }
        let start = unicodeScalars.prefix(200)
        return start.endIndex == endIndex ? self : "\(String(start))…"
    }
}
