import Iceberg
import KafkaText

/// The values of one record that its cells do not hold exactly.
///
/// They are written as the members of a JSON object with the record's nesting. Merging that object
/// into the columns, where any value but an object replaces the column's, gives the record.
struct Overflow {
    /// A member of the row or of a struct.
    struct Member {
        /// The struct's index in `RowPlan.columns`.
        let parent: Int
        let name: String
        let value: Value
        let shape: Int
    }

    /// The members as JSON, without braces, once `write` has run.
    private(set) var text: [UInt8] = []
    /// The dotted path of the first member that has more than empty containers.
    private(set) var firstPath: String?
    /// The first column that does not hold a value because its declared type has changed.
    private(set) var retyped: (path: String, type: IcebergType)?
    /// The IDs of the columns of integers that would hold their values as doubles.
    private(set) var fractions: [Int] = []
    /// Whether anything was added or noted.
    private(set) var isUsed = false
    private var members: [Member] = []

    var isEmpty: Bool { members.isEmpty }

    /// - Parameter isEmpty: whether the value has nothing but nulls and empty containers.
    mutating func add(_ member: Member, isEmpty: Bool, _ plan: borrowing RowPlan) {
        isUsed = true
        members.append(member)
        guard firstPath == nil, !isEmpty else { return }
        firstPath = (member.parent == 0 ? "" : plan.fields[member.parent].path + ".") + member.name
    }

    mutating func noteRetyped(_ path: String, _ type: IcebergType) {
        isUsed = true
        retyped = retyped ?? (path, type)
    }

    mutating func noteFraction(in id: Int) {
        isUsed = true
        if !fractions.contains(id) { fractions.append(id) }
    }

    /// Sets `text`.
    mutating func write(from values: inout Values, _ plan: borrowing RowPlan) throws(Misfit) {
        // A column's index exceeds its parent's, so each struct is complete when it is reached.
        var texts: [Int: [UInt8]] = [:]
        func append(_ name: String, _ json: some Collection<UInt8>, to parent: Int) {
            var text = texts.removeValue(forKey: parent) ?? []
            if !text.isEmpty { text.append(.comma) }
            text.append(quoted: name)
            text.append(.colon)
            text += json
            texts[parent] = text
        }
        for member in members {
            do {
                let json = try values.jsonText(
                    member.value, plan.shapes[member.shape], in: plan.shapes, isReadable: true)
                append(member.name, values.bytes[json.range], to: member.parent)
            } catch { throw .bad("field \(member.name.excerpt): \(error)") }
        }
        while let index = texts.keys.max(), index > 0, let inner = texts.removeValue(forKey: index)
        {
            let json = [.brace] + inner + [.closingBrace]
            append(plan.fieldName(of: index), json, to: plan.columns[index].parent)
        }
        text = texts[0] ?? []
    }
}
