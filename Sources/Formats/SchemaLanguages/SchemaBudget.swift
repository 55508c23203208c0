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
    /// A cache of compiled regular expressions, so that each is compiled and charged only once.
    var patterns: [SchemaPatternKey: Result<SearchPattern, PatternSyntaxError>] = [:]
    /// The remaining units of work. A step handles one type, one value or 64 bytes.
    private(set) var steps: Int
    /// The bytes used so far, as an estimate of the memory that the results hold.
    package private(set) var allocatedBytes = 0
    /// The steps used so far.
    package private(set) var spentSteps = 0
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

    /// Raises the step and memory limits in proportion to `bytes` of schema or data to process.
    func addInput(bytes: Int) {
        isExceeded = false
        let added = min(bytes * SchemaLimits.stepsPerByte, SchemaLimits.maxSteps - grantedSteps)
        steps += added
        grantedSteps += added
        memory = min(memory + bytes * SchemaLimits.memoryPerByte, SchemaLimits.maxMemory)
        memoryLimit = memory
    }

    /// Raises the step and memory limits for one more record. `SchemaLimits.maxSteps` applies to
    /// each record, so that one budget can serve any number of them.
    func addRecord() {
        grantedSteps = steps
        addInput(bytes: SchemaLimits.recordOverhead)
    }

    /// Deducts `count` steps (units of work), or throws if fewer remain.
    package func spend(_ count: Int = 1) throws(DataError) {
        guard count <= steps else {
            steps = 0
            throw exceeded("step limit of \(grantedSteps)")
        }
        steps -= count
        spentSteps += count
    }

    /// Deducts the work of copying, hashing or comparing a string, or throws at the step limit.
    package func spend(on text: String) throws(DataError) { try spend(1 + text.utf8.count / 64) }

    /// Deducts the work of hashing or comparing a JSON value, or throws at the step limit.
    func spend(on value: JSONValue) throws(DataError) { try spend(1 + value.size / 64) }

    /// Deducts `bytes` of memory and the work of filling it, or throws if either limit is exceeded.
    func allocate(_ bytes: Int) throws(DataError) {
        guard bytes <= memory else {
            memory = 0
            throw exceeded("memory limit of \(memoryLimit) bytes")
        }
        memory -= bytes
        allocatedBytes += bytes
        try spend(bytes / 256)
    }

    /// Enters one level of recursion, or throws at the depth or step limit. Unless this throws, the
    /// caller must call `leave`.
    func enter(maxDepth: Int = SchemaLimits.recursion) throws(DataError) {
        try spend()
        guard depth < maxDepth else { throw exceeded("depth limit of \(maxDepth) levels") }
        depth += 1
    }

    /// Leaves the level of recursion that `enter` entered.
    func leave() { depth -= 1 }

    /// Parses JSON, after counting its estimated work and memory toward the limits.
    func parseJSON(_ text: String) throws(DataError) -> JSONValue {
        try spend(text.utf8.count / 8)
        try allocate(text.utf8.count * 16)
        return try JSONValue(parsing: text)
    }

    /// Returns `error` prefixed with its location. Errors for an exceeded limit get no prefix,
    /// because the path to them can be hundreds of levels long.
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
