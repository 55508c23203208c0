import ConnectCore
import ConnectWorkerCore
import Logging
import Synchronization

/// The keys that Java plugins declare as passwords. The JVM is queried once for each class; the
/// result outlives it.
final class JavaPasswords: Sendable {
    /// How long a plugin may take to describe its keys.
    private static let timeout = Duration.seconds(60)
    /// How often the JVM is queried for a class that it cannot describe, which may crash it.
    private static let maxAttempts = 5

    private let worker: [String: String]
    private let classes = Mutex<[String: PasswordKeys.JavaClass]>([:])
    private let failures = Mutex<[String: Int]>([:])
    private let log: Logger

    /// - Parameter worker: the worker's config.
    init(worker: [String: String], log: Logger) {
        self.worker = worker
        self.log = log
    }

    /// The described classes, by name or alias.
    var known: [String: PasswordKeys.JavaClass] { classes.withLock { $0 } }

    /// Returns the classes of some configs that the JVM is yet to describe.
    func unknownClasses(in configs: [[String: String]]) -> Set<String> {
        Set(configs.flatMap { PluginUse.all(in: $0, worker: worker) }.map(\.className))
            .subtracting(known.keys)
            .filter { name in failures.withLock { $0[name, default: 0] < Self.maxAttempts } }
    }

    /// Queries the JVM for the unknown classes of some configs. A class that it cannot describe
    /// stays unknown, so all of its values are hidden.
    func learn(_ configs: [[String: String]], from process: JavaProcess) async {
        for name in unknownClasses(in: configs) {
            let request = HostMessage("passwords", ["class": .string(name)])
            do {
                let found = try await process.call(request, timeout: Self.timeout)
                let keys = found.array.map { Set($0.compactMap(\.string)) }
                classes.withLock { $0[name] = keys.map { .passwords($0) } ?? .absent }
            } catch {
                guard !Task.isCancelled else { return }
                failures.withLock { $0[name, default: 0] += 1 }
                log.warning(
                    "cannot read the key types of \(name), so its values are hidden: \(error)")
                guard process.exit == nil else { return }
            }
        }
    }

    /// Forgets the classes that were absent, since a new JVM scans `plugin.path` again.
    func forgetAbsent() { classes.withLock { $0 = $0.filter { $0.value != .absent } } }

    /// Returns the secrets of a config that the JVM is about to pass to its plugins.
    func secrets(
        _ config: [String: String], resolved: [String: String], in process: JavaProcess
    ) async -> Secrets {
        await learn([resolved], from: process)
        let keys = PasswordKeys(
            resolved, worker: worker, connector: nil, catalog: .builtIn, java: known)
        return Secrets(config, resolved: resolved, passwords: keys)
    }
}
