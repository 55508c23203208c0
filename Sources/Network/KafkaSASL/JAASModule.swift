public import KafkaText

extension JAASFile {
    /// One login module of an entry, or the value of `sasl.jaas.config`:
    ///
    ///     org.apache.kafka.common.security.plain.PlainLoginModule required
    ///         username="alice" password="secret";
    public struct Module: Sendable, Equatable {
        /// The module's Java class.
        public let className: String
        /// How its result counts.
        public let flag: ControlFlag
        /// Its options. The last value of a repeated name wins.
        public let options: UTF8Dictionary<String>

        /// Returns whether the module is Java's login module for `mechanism`.
        public func isFor(_ mechanism: SaslServerMechanism) -> Bool {
            className.hasSuffix("." + mechanism.loginModule)
        }
    }
}

extension JAASFile.Module {
    /// Parses `sasl.jaas.config` as Kafka does. A value that Kafka rejects is still accepted if
    /// it only lacks quotes, as in Martlet 0.1.0.
    ///
    /// - Throws: `DataError` with the line number. It never quotes the value, which has passwords.
    public init(property text: String) throws(DataError) {
        do throws(DataError) { self = try Self(text, .property) } catch {
            guard let lenient = try? Self(text, .lenientProperty) else { throw error }
            self = lenient
        }
    }

    /// Parses exactly one login module.
    init(_ text: String, _ dialect: JAASTokenizer.Dialect) throws(DataError) {
        var tokens = JAASTokenizer(text, dialect)
        let module = try tokens.module()
        guard tokens.take(.end) else { throw tokens.error("expected only one login module") }
        self = module
    }
}

extension [JAASFile.Module] {
    /// Returns an option of the first module for one of `mechanisms` that has it.
    package func option(_ name: String, of mechanisms: SaslServerMechanism...) -> String? {
        first { module in module.options[name] != nil && mechanisms.contains { module.isFor($0) } }?
            .options[name]
    }

    /// The class of the first module that is none of Kafka's own, which Martlet cannot run.
    package var customClass: String? {
        first { module in !SaslServerMechanism.allCases.contains { module.isFor($0) } }?.className
    }
}
