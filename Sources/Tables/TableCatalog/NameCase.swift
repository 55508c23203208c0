import Iceberg
import IcebergOperations
import KafkaText

/// The rule that names must differ by more than case, because engines such as DuckDB confuse them
/// otherwise. Earlier releases accepted such names, so a catalog may have them.
extension CatalogState {
    /// Throws if a new namespace differs from another only by case.
    func checkCase(ofNamespace levels: [String]) throws(CatalogError) {
        guard let twin = twin(ofNamespace: levels, skipsExisting: true) else { return }
        throw Self.error("namespace", levels.joined(separator: "."), twin)
    }

    /// Throws if a new name, or its new namespace, differs from another only by case.
    ///
    /// - Parameter former: the table's name before a rename.
    func checkCase(of new: Table, formerly former: TableIdentifier? = nil) throws(CatalogError) {
        // A topic whose table is one of an existing pair still needs its error table.
        let isExempt = tables.values.contains {
            $0.identifier != former && $0.topics.contains(where: new.topics.contains)
                && (twin(of: $0.identifier, except: nil) != nil
                    || twin(ofNamespace: $0.identifier.namespace, skipsExisting: false) != nil)
        }
        guard !isExempt else { return }
        try checkCase(ofNamespace: new.identifier.namespace)
        guard let twin = twin(of: new.identifier, except: former) else { return }
        throw Self.error("table", "\(new.identifier)", "\(twin)")
    }

    private func twin(of table: TableIdentifier, except: TableIdentifier?) -> TableIdentifier? {
        tables.values.lazy.map(\.identifier).first {
            $0 != except && $0.name.differsOnlyByCase(from: table.name)
                && $0.namespace.elementsEqual(table.namespace) { $0.hasSameBytes(as: $1) }
        }
    }

    /// Returns a namespace that differs only by case from `levels` or from one of its parents.
    ///
    /// - Parameter skipsExisting: whether to check only the levels that do not exist yet.
    private func twin(ofNamespace levels: [String], skipsExisting: Bool) -> String? {
        for (index, level) in levels.enumerated() {
            let parent = Array(levels[..<index])
            if skipsExisting, hasNamespace(parent + [level]) { continue }
            let twin = namespaces.values.lazy.map(\.levels).first {
                $0.count > index && $0.isWithin(parent) && $0[index].differsOnlyByCase(from: level)
            }
            if let twin { return twin[...index].joined(separator: ".") }
        }
        return nil
    }

    private static func error(_ kind: String, _ name: String, _ twin: String) -> CatalogError {
        CatalogError(
            .rejected,
            "\(kind) \(name) differs from the existing \(twin) only by case, so query engines "
                + "would confuse them; choose another name")
    }
}

extension String {
    fileprivate func differsOnlyByCase(from other: String) -> Bool {
        !hasSameBytes(as: other) && lowercased().hasSameBytes(as: other.lowercased())
    }
}
