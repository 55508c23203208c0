import Foundation
import TestSupport
import Testing

/// Checks the targets that a package builds when it depends on the client or Streams libraries.
@Suite struct LibraryTests {
    /// Parts of names and paths that macOS lacks, or does not implement.
    private static let linuxOnly = [
        "Glibc", "FoundationNetworking", "FoundationEssentials", "\"/proc", "\"/sys", ".so.",
        ".so\"",
        "st_mtim.", "SOCK_CLOEXEC", "SOCK_NONBLOCK", "SOCK_STREAM.rawValue", "CLOCK_BOOTTIME",
        "_COARSE",
        "sem_init", "epoll_", "eventfd", "pipe2", "accept4", "prctl", "fdatasync", "fallocate",
        "getrandom",
        "getauxval", "gettid", "sched_getaffinity", "malloc_trim", "malloc_usable_size",
        "explicit_bzero",
        "<linux/", "<sys/auxv.h>", "<malloc.h>", "<endian.h>", "<threads.h>",
    ]

    /// The libraries, and all modules that they import directly or through targets of this package.
    private static let modules: Set<String> = {
        var found: Set<String> = []
        var next: Set = ["MartletClient", "MartletSchemas", "MartletTopology", "MartletStreams"]
        while !next.isEmpty {
            found.formUnion(next)
            let files = SourceTree.sources.filter { next.contains($0.target) }
            next = Set(files.flatMap(\.imports)).subtracting(found)
        }
        return found
    }()

    @Test func librariesUseOnlyPublicAPI() {
        #expect(Self.modules.isSuperset(of: ["KafkaTLS", "NIOSSL", "CMartletCodecs"]))
        #expect(Self.modules.filter { $0.contains("Boring") || $0.hasPrefix("CNIO") } == [])
        // ADR 30 explains the exception.
        let files = SourceTree.sources.filter {
            Self.modules.contains($0.target) && $0.name != "TLS13CipherSuite.swift"
                && $0.imports.contains { $0.hasPrefix("NIO") || $0.hasPrefix("Crypto") }
        }
        expectNone(/Mirror\(reflecting|@_silgen_name|@_extern|@_spi|@testable|_makeSSL/, in: files)
    }

    @Test func librariesUseLinuxAPIsOnlyConditionally() throws {
        for name in try FileManager.default.subpathsOfDirectory(
            atPath: Repository.file("Sources").path)
        {
            let parts = name.split(separator: "/").map(String.init)
            guard parts.count > 2, Self.modules.contains(parts[1]), !parts.contains("Generated"),
                [".swift", ".c", ".h"].contains(where: name.hasSuffix)
            else { continue }
            #expect(
                Self.unguardedNames(in: try Repository.text("Sources/\(name)")) == [], "\(name)")
        }
    }

    @Test func findsLinuxAPIsOutsideTheirBranch() {
        let text =
            "#if canImport(Glibc)\n#if A\n#endif\nprctl\n#else\npipe2\n#endif\n// gettid\nGlibc"
        #expect(Self.unguardedNames(in: text) == ["Glibc", "pipe2"])
    }

    /// Returns the names of `linuxOnly` that occur outside comments and branches for Linux.
    private static func unguardedNames(in text: String) -> [String] {
        let conditions = ["canImport(Glibc)", "os(Linux)", "defined(__linux__)"]
        var isLinuxBranch: [Bool] = []
        var common = ""
        for line in text.components(separatedBy: "\n") {
            let line = line.trimmingCharacters(in: .whitespaces)
            if line.hasPrefix("#el") || line.hasPrefix("#endif") { _ = isLinuxBranch.popLast() }
            if line.hasPrefix("#el") || line.hasPrefix("#if") {
                isLinuxBranch.append(conditions.contains { line.hasSuffix("if \($0)") })
            } else if !line.hasPrefix("//"), !isLinuxBranch.contains(true) {
                common += line + "\n"
            }
        }
        return common.withCString { text in linuxOnly.filter { strstr(text, $0) != nil } }
    }
}
