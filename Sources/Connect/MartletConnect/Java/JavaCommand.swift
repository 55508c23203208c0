import CJavaHost
import ConnectWorkerCore
import Foundation

/// The command line and the source of a worker's Java host.
struct JavaCommand: Sendable {
    /// The releases of Apache Kafka whose `connect-runtime` the host supports. Its API is not
    /// public, and may change in any minor release.
    static let kafkaReleases = ["4.3", "4.4"]

    /// The path of `java`, followed by its arguments.
    let arguments: [String]

    /// - Throws: `RunFailure` with the remedy if Java or Apache Kafka's jars are missing.
    init(libraries: String, options: [String], environment: [String: String]) throws(RunFailure) {
        try Self.check(libraries)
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

    private static func check(_ libraries: String) throws(RunFailure) {
        let setting = "\(WorkerSettings.javaLibrariesKey)=\(libraries)"
        let remedy =
            "Set it to the directory libs of Apache Kafka \(kafkaReleases.joined(separator: " or "))"
        let files: [String]
        do { files = try FileManager.default.contentsOfDirectory(atPath: libraries) } catch {
            throw RunFailure("cannot read \(setting): \(error.localizedDescription) \(remedy)")
        }
        let versions = files.compactMap { $0.wholeMatch(of: /connect-runtime-([\d.]+\S*)\.jar/)?.1 }
        guard !versions.isEmpty else {
            throw RunFailure("\(setting) has no connect-runtime jar. \(remedy)")
        }
        for version in versions
        where !kafkaReleases.contains(where: { version.hasPrefix($0 + ".") }) {
            throw RunFailure("\(setting) has the unsupported version \(version). \(remedy)")
        }
    }
}
