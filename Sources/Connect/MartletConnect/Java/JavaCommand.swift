import CJavaHost
import ConnectWorkerCore
import Foundation

/// The command line and the source of a worker's Java host.
struct JavaCommand: Sendable {
    /// The oldest release of Apache Kafka that the host supports. The API of `connect-runtime` is
    /// not public, so each start checks that a newer one has all that the host uses.
    private static let oldestKafka = [4, 3]
    /// The releases of Apache Kafka that have been tested.
    static let testedKafka = "4.3 or 4.4"

    /// The path of `java`, followed by its arguments.
    let arguments: [String]
    /// The version of Apache Kafka's jars.
    let kafkaVersion: String

    /// - Throws: `RunFailure` with the remedy if Java or Apache Kafka's jars are missing.
    init(libraries: String, options: [String], environment: [String: String]) throws(RunFailure) {
        kafkaVersion = try Self.version(in: libraries)
        arguments =
            [
                try Self.java(environment), "-XX:+DisplayVMOutputToStderr",
                "-Djava.awt.headless=true",
            ]
            + options + ["-cp", "\(libraries)/*", "--source", "17"]
            + ["/proc/self/fd/\(MT_JAVA_SOURCE_DESCRIPTOR)"]
    }

    /// The host's files as one, with all imports first: Java 17 launches only a single file.
    static var source: String {
        let lines = String(cString: mt_java_host_source()).split(separator: "\n")
        let isImport = { (line: Substring) in line.hasPrefix("import ") }
        return (lines.filter(isImport) + lines.filter { !isImport($0) }).joined(separator: "\n")
    }

    private static func java(_ environment: [String: String]) throws(RunFailure) -> String {
        let isProgram = FileManager.default.isExecutableFile(atPath:)
        if let home = environment["JAVA_HOME"], !home.isEmpty {
            guard isProgram("\(home)/bin/java") else {
                throw RunFailure(
                    "JAVA_HOME=\(home) has no bin/java. Set it to a JDK of version 17 or later, "
                        + "and restart the worker")
            }
            return "\(home)/bin/java"
        }
        let paths = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/java" }
        guard let found = paths.first(where: isProgram) else {
            throw RunFailure(
                "Java plugins need Java, but JAVA_HOME is not set and PATH has no java. Install a "
                    + "JDK of version 17 or later, such as openjdk-17-jdk-headless")
        }
        return found
    }

    private static func version(in libraries: String) throws(RunFailure) -> String {
        let setting = "\(WorkerSettings.javaLibrariesKey)=\(libraries)"
        let oldest = oldestKafka.map(String.init).joined(separator: ".")
        let remedy = "Set it to the directory libs of Apache Kafka \(oldest) or later"
        let files: [String]
        do { files = try FileManager.default.contentsOfDirectory(atPath: libraries) } catch {
            throw RunFailure("cannot read \(setting): \(error.localizedDescription) \(remedy)")
        }
        let versions = files.compactMap { $0.wholeMatch(of: /connect-runtime-([\d.]+\S*)\.jar/)?.1 }
        guard let first = versions.first else {
            throw RunFailure("\(setting) has no connect-runtime jar. \(remedy)")
        }
        for version in versions {
            let release = version.split(separator: ".").prefix(2).compactMap { Int($0) }
            guard release.lexicographicallyPrecedes(oldestKafka) else { continue }
            throw RunFailure("\(setting) has the unsupported version \(version). \(remedy)")
        }
        return String(first)
    }
}
