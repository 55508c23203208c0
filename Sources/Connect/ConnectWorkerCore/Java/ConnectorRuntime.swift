package import ConnectCore
import KafkaConfig

/// Where a connector and its tasks run: in the worker itself, or in its JVM (ADR 64).
package enum ConnectorRuntime: String, Sendable {
    case native, java

    /// The connector key that forces a runtime.
    package static let key = PluginKey(
        keyName, .string, default: "auto", allowed: .oneOf(["auto", "native", "java"]),
        importance: .low, group: "Common", displayName: "Runtime",
        "Where the connector runs: native in the worker, or java in its JVM. With auto, it runs "
            + "natively if all of its classes and settings are supported.")
    /// The name of `key`.
    package static let keyName = "martlet.runtime"
    private static let taskKey = "martlet.task.runtime"
    private static let kindKey = "martlet.task.type"

    /// Returns the runtime that a connector's config forces, or nil for `auto`.
    package init?(forcedBy config: [String: String]) {
        self.init(rawValue: config[Self.keyName]?.javaTrimmed ?? "")
    }

    /// Returns the runtime that generated a task config. It is nil for the configs of Apache
    /// Kafka's workers, and of workers without Java.
    package init?(ofTask config: [String: String]?) {
        self.init(rawValue: config?[Self.taskKey] ?? "")
    }

    /// Returns a task config that records this runtime, and the kind of its connector. Other
    /// workers then know both without starting a JVM.
    package func marking(_ config: [String: String], _ kind: ConnectorKind?) -> [String: String] {
        var config = config
        config[Self.taskKey] = rawValue
        config[Self.kindKey] = kind?.rawValue
        return config
    }

    /// Returns the kind of connector that `marking` recorded.
    package static func kind(ofTask config: [String: String]?) -> ConnectorKind? {
        config?[kindKey].flatMap(ConnectorKind.init(rawValue:))
    }
}

/// The runtime that a connector's config selects on this worker.
package enum RuntimeChoice: Sendable, Equatable {
    /// `martlet.runtime` names the runtime.
    case forced(ConnectorRuntime)
    /// The built-in plugins support the config.
    case native
    /// The built-in plugins reject a class or value, with this message.
    case java(obstacle: String)
    /// Java plugins are not enabled.
    case withoutJava

    /// The error for a connector that needs the JVM on a worker without Java plugins.
    package static let javaIsDisabled =
        "The connector needs the JVM, but the worker's config does not set "
        + "\(WorkerSettings.javaLibrariesKey). Set it to the directory with Apache Kafka's jars, "
        + "or set \(ConnectorRuntime.keyName)=native for the connector"

    /// The selected runtime.
    package var runtime: ConnectorRuntime {
        switch self {
        case .forced(let runtime): runtime
        case .native, .withoutJava: .native
        case .java: .java
        }
    }

    /// Returns the error for a connector that would leave its runtime although its config does not
    /// request that, or nil if it stays or the config forces the other one.
    package func unrequestedMove(from current: ConnectorRuntime?) -> String? {
        let key = ConnectorRuntime.keyName
        switch (current, self) {
        case (.native, .java(let obstacle)):
            return "The connector runs natively, but this config needs the JVM. Set \(key)=java to "
                + "move it there, or correct this: \(obstacle)"
        case (.java, .native):
            return "The connector runs in the JVM, but this config would run natively. Set "
                + "\(key)=java to keep it there, or \(key)=native to move it"
        case (.java, .withoutJava): return Self.javaIsDisabled
        default: return nil
        }
    }
}

/// The worker's settings for Java plugins.
extension WorkerSettings {
    /// The prefix of the keys below. They have the same names in a node's config file.
    package static let javaPrefix = "martlet.connect.java."
    /// The key that enables Java plugins.
    package static let javaLibrariesKey = javaPrefix + "libs"
    /// The key of the JVM's command-line options.
    package static let javaOptionsKey = javaPrefix + "options"

    private static let librariesKey = TypedKey(
        optional: javaLibrariesKey, .string,
        "The directory with Apache Kafka's jars. Java plugins are loaded only if it is set.")
    private static let optionsKey = TypedKey(
        javaOptionsKey, .string, default: "",
        "The options of the JVM that runs Java plugins, separated by spaces, such as -Xmx2g.")

    /// The keys that configure the JVM and its plugins.
    static let javaKeys: [PluginKey] = [
        librariesKey.untyped, optionsKey.untyped,
        .init(
            "plugin.path", .string, default: nil,
            "The directories that contain Java plugins, separated by commas."),
        .init(
            "plugin.discovery", .string, default: "hybrid_warn",
            "How the JVM finds plugins. service_load is the fastest, but skips plugins without a "
                + "manifest."),
    ]

    /// The directory with Apache Kafka's jars, or nil if Java plugins are not enabled.
    package var javaLibraries: String? { values.nonEmpty(Self.librariesKey) }

    /// The JVM's command-line options.
    package var javaOptions: [String] {
        values[Self.optionsKey].split(whereSeparator: \.isWhitespace)
            .map(String.init)
    }
}

/// The life of a Java connector's instance, which unlike a native one keeps running after it has
/// generated its task configs.
extension WorkerCore {
    /// Returns whether the instance that the connector start `number` created should continue.
    package func isCurrent(_ name: String, start number: UInt64) -> Bool {
        guard let connector = connectors[name], owns(name) else { return false }
        return !connector.isRemoved && connector.target != .stopped && connector.lastStart == number
    }

    /// Returns whether the connector start `number` may create an instance. If so, the worker keeps
    /// the connector from other workers until `instanceEnded`.
    package mutating func startInstance(_ name: String, number: UInt64) -> Bool {
        guard isCurrent(name, start: number) else { return false }
        instances[number] = name
        return true
    }

    /// Reports that the instance of the connector start `number` has stopped.
    package mutating func instanceEnded(number: UInt64) { instances[number] = nil }

    /// Lets a current instance call `connectorStarted` again, with new task configs or a failure.
    package mutating func reopenStart(_ name: String, number: UInt64) {
        if isCurrent(name, start: number) { connectors[name]?.start = number }
    }
}
