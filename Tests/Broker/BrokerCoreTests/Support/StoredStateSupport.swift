import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

extension TestNode {
    /// Appends metadata records without validation, as another implementation's controller would.
    func appendMetadata(_ records: [MetadataRecord]) throws {
        #expect(try #require(controller.active).write(records) == KafkaError.none)
        controller.runUntilIdle()
        maintain { _ in .init() }
    }

    /// Stores a topic config without validation.
    func storeConfig(_ key: String, _ value: String?, of topic: String) throws {
        try appendMetadata([
            .configRecord(
                ConfigRecord(resourceType: 2, resourceName: topic, name: key, value: value))
        ])
    }
}

extension MemoryFileSystem {
    /// Returns every path below `directory`, with the bytes of the files.
    func tree(_ directory: String = "") throws -> [String: [UInt8]] {
        var tree: [String: [UInt8]] = [:]
        for name in try list(directory) {
            let path = "\(directory)/\(name)"
            tree[path] = try readFile(path, limit: .max) ?? []
            if try status(path)?.isDirectory == true { tree.merge(try self.tree(path)) { $1 } }
        }
        return tree
    }

    /// Expects that a node does not start on these files, and leaves all of them as they are.
    func expectStartFails(
        with text: String, directories: [String] = ["/data"],
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let before = try tree()
        let error = #expect(throws: NodeError.self, sourceLocation: sourceLocation) {
            _ = try TestNode(on: self, directories: directories, seed: 9)
        }
        #expect(error?.description.contains(text) == true, sourceLocation: sourceLocation)
        let isUnchanged = try tree() == before
        #expect(isUnchanged, sourceLocation: sourceLocation)
    }
}
