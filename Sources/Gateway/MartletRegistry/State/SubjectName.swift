import KafkaText

/// A subject: a name within a context. Each context has its own schema IDs.
///
/// `orders-value` is in the default context, `:.staging:orders-value` in the context `.staging`,
/// and `:.staging:` is that context itself.
package struct SubjectName: Sendable, Hashable {
    /// The context, including its leading dot; `.` is the default.
    package let context: String
    package let name: String

    static let defaultContext = "."
    /// The context whose settings apply to all contexts.
    static let globalContext = ".__GLOBAL"

    package init(context: String = defaultContext, name: String) {
        self.context = context
        self.name = name
    }

    /// Parses a subject as written in URLs and records.
    package init(_ text: String) {
        guard text.hasPrefix(":.") else {
            self.init(name: text)
            return
        }
        let rest = text.dropFirst()
        let end = rest.firstIndex(of: ":") ?? rest.endIndex
        self.init(context: String(rest[..<end]), name: String(rest[end...].dropFirst()))
    }

    /// Resolves a subject referenced from this one. It is in the same context unless it names
    /// another.
    func reference(_ text: String) -> SubjectName {
        let other = SubjectName(text)
        return other.context == Self.defaultContext
            ? SubjectName(context: context, name: text) : other
    }

    /// Whether this names a whole context, such as `:.staging:`, instead of one subject.
    var isContext: Bool { name.isEmpty }

    /// The context as a subject prefix; empty for the default context.
    var contextText: String { context == Self.defaultContext ? "" : ":\(context):" }

    /// Returns whether `subject` is this subject or, if this is a context, belongs to it.
    func covers(_ subject: SubjectName) -> Bool {
        guard isContext else { return self == subject }
        return context == Self.globalContext || context.hasSameBytes(as: subject.context)
    }

    /// - Parameter isSetting: whether the name is used for a setting, which contexts can have too.
    func isValid(isSetting: Bool) -> Bool {
        let isPrintable = text.unicodeScalars.allSatisfy {
            $0.value >= 0x20 && !(0x7f...0x9f).contains($0.value)
        }
        guard isPrintable, name != "__GLOBAL", name != "__EMPTY" else { return false }
        return isSetting || context != Self.globalContext
    }
}

extension SubjectName: CustomStringConvertible, Comparable {
    package var text: String { contextText + name }
    package var description: String { text }

    package static func < (a: SubjectName, b: SubjectName) -> Bool {
        UTF8Key(a.text) < UTF8Key(b.text)
    }

    package static func == (a: SubjectName, b: SubjectName) -> Bool {
        a.name.hasSameBytes(as: b.name) && a.context.hasSameBytes(as: b.context)
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(context))
        hasher.combine(UTF8Key(name))
    }

    /// The dictionary key under which the subject's config and mode are stored.
    var key: UTF8Key { UTF8Key(text) }
}
