import Foundation
import Testing
import ToolSupport

@testable import FileTools
@testable import StorageCommand

/// Tools that read a node's `server.properties` see it as the node does.
@Suite struct ProvidedPropertiesTests {
    @Test func toolsResolveVariablesAndIgnoreCase() throws {
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("martlet-properties-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try Data("/disks/a".utf8).write(to: folder.appendingPathComponent("disk"))
        let file = folder.appendingPathComponent("server.properties")
        let package = "org.apache.kafka.common.config.provider"
        let text = """
            config.providers=dir
            config.providers.dir.class=\(package).DirectoryConfigProvider
            process.roles=broker
            node.id=3
            log.dirs=${dir:\(folder.path):disk}
            unstable.feature.versions.enable=True
            """
        try Data(text.utf8).write(to: file)
        let node = try NodeProperties(file: file.path)
        #expect(node.directories == ["/disks/a"])
        #expect(node.allowsUnstable)
        #expect(ProvidedFiles().isFile(file.path) && !ProvidedFiles().isFile(folder.path))
        #expect(ProvidedFiles().realPath(folder.path + "/missing") == nil)
    }
}
