import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaText
import MartletConnect

/// A class name under which a connector is registered.
protocol ClassName: Sendable { static var text: String { get } }

/// The keys that Confluent's and Aiven's JDBC sources and sinks share.
enum JDBCConnectionKeys {
    /// The prefix of keys that are passed to the driver.
    static let driverPrefix = "connection."

    /// The shared keys that have no property in the settings.
    static let all: [PluginKey] =
        DriverOptions.keys(prefix: driverPrefix, except: ["user", "password"]) + [
            .unsupported(
                "jdbc.credentials.provider.class",
                accepts: ["io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider"],
                instead: "Supply connection.password through a config provider"),
            .unsupported(
                "dialect.name", accepts: ["PostgreSqlDatabaseDialect"],
                instead: "For other databases, see docs/guides/java-connectors.md"),
        ]
}

/// Whether identifiers are quoted in SQL statements: `quote.sql.identifiers`.
enum IdentifierQuoting: String, CaseIterable, Sendable { case always, never }

/// A setting whose value is one of an enum's raw values, in any case. Its `SettingText` must
/// restrict it to `AnyCase<Value>.allowed`.
struct AnyCase<Value: CaseIterable & RawRepresentable<String> & Sendable>: Codable, Sendable {
    let value: Value

    /// The valid values, for the key's declaration.
    static var allowed: ValidValues {
        .oneOfIgnoringCase(Value.allCases.map { $0.rawValue.uppercased() })
    }

    init(from decoder: any Decoder) throws {
        let text = try decoder.singleValueContainer().decode(String.self).lowercased()
        // The keys of a settings type are derived by decoding it from empty strings.
        guard let value = text.isEmpty ? Value.allCases.first : Value(rawValue: text) else {
            throw ConfigError.conflict("'\(text)' is not one of \(Self.allowed.description)")
        }
        self.value = value
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(value.rawValue)
    }
}

extension TimeZoneOffsets {
    /// Looks up the time zone that a config key names.
    init(_ name: String, key: String) throws(JDBCError) {
        // Java also accepts an offset after these prefixes, as in UTC+2.
        let offset = ["UTC", "GMT"].lazy.compactMap { name.droppingBytePrefix($0) }.first
        guard let zone = offset.flatMap({ Self(String($0)) }) ?? Self(name) else {
            throw JDBCError(
                "unknown time zone '\(name)'; use a name such as Europe/Berlin or an offset such "
                    + "as +01:00",
                key: key)
        }
        self = zone
    }
}

/// Fails a task whose config has validation errors. A stored config is not validated again when
/// the worker loads it.
func requireValidConfig(_ errors: [(key: String, error: String)]) throws {
    guard !errors.isEmpty else { return }
    let messages = errors.map { $1.hasBytePrefix($0) ? $1 : "\($0): \($1)" }
    throw RunFailure("invalid connector configuration: \(messages.joined(separator: "; "))")
}
