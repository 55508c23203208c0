import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import MartletConnect

@testable import MartletCommands

/// The tables of docs/reference/connect-configuration.md, made from the declarations of the worker
/// and of all built-in plugins.
enum ConnectTables {
    private typealias Declared = (name: String, keys: [PluginKey])

    /// All tables, keyed by their name in the page.
    static var all: [String: String] {
        let standalone = WorkerSettings.Mode.standalone.keys
        let distributed = WorkerSettings.Mode.distributed.keys
        let source = ConfigCheck.declaredKeys(.source)
        let sink = ConfigCheck.declaredKeys(.sink)
        let connectors = StandaloneWorker.connectors + BuiltInConnectors.all
        let catalog = RecordPlugins.builtIn
        let ofHeaders = declared(catalog.headerConverters)
            .filter { catalog.converters[$0.name] == nil }
        return [
            "worker": text(standalone.filter { has(distributed, $0) }),
            "standalone": text(standalone.filter { !has(distributed, $0) }),
            "distributed": text(distributed.filter { !has(standalone, $0) }),
            "mirror-maker": text(MirrorFlows.keys),
            "common": text(source.filter { has(sink, $0) }),
            "source": text(source.filter { !has(sink, $0) }),
            "sink": text(sink.filter { !has(source, $0) }),
            "connectors": sections(connectors.map { ($0.className, $0.keys) }),
            "converters": sections(declared(catalog.converters) + ofHeaders),
            "transforms": sections(declared(catalog.transformations)),
            "predicates": sections(declared(catalog.predicates)),
        ]
    }

    private static func declared<Instance>(_ table: PluginTable<Instance>) -> [Declared] {
        table.plugins.map { ($0.className, $0.keys) }
    }

    private static func has(_ keys: [PluginKey], _ key: PluginKey) -> Bool {
        keys.contains {
            $0.definition == key.definition && $0.keyClass == key.keyClass
                && $0.isRequired == key.isRequired
        }
    }

    /// Returns a section for each plugin. Plugins with the same keys share one, and a plugin that
    /// has most keys of an earlier one lists only the difference.
    private static func sections(_ plugins: [Declared]) -> String {
        var groups: [(names: [String], keys: [PluginKey])] = []
        for (name, keys) in plugins {
            let same = groups.firstIndex { group in
                group.keys.count == keys.count && keys.allSatisfy { has(group.keys, $0) }
            }
            if let same { groups[same].names.append(name) } else { groups.append(([name], keys)) }
        }
        return groups.enumerated().map { index, group in
            var section = "### \(title(group.names))\n\n\(list(group.names))\n\n"
            var own = group.keys
            func shared(_ other: [PluginKey]) -> Int { group.keys.count { has(other, $0) } }
            if let base = groups[..<index].max(by: { shared($0.keys) < shared($1.keys) }),
                shared(base.keys) >= max(15, base.keys.count * 2 / 3)
            {
                own.removeAll { has(base.keys, $0) }
                let lacks = base.keys.filter { !has(group.keys, $0) }.map(\.definition.name)
                section += "It has the keys of `\(base.names[0])`"
                section += lacks.isEmpty ? ".\n\n" : ", except \(list(lacks)).\n\n"
            }
            return section + (group.keys.isEmpty ? "No keys.\n" : text(own))
        }.joined(separator: "\n")
    }

    /// Returns the simple names of classes, without their variants for keys and values.
    private static func title(_ classNames: [String]) -> String {
        var names: [Substring] = []
        for name in classNames {
            let simple = name.split(separator: ".").last?.prefix { $0 != "$" } ?? ""
            if !names.contains(simple) { names.append(simple) }
        }
        return names.joined(separator: ", ")
    }

    private static func list(_ names: [String]) -> String {
        names.map { "`\($0)`" }.joined(separator: ", ")
    }

    /// Returns a table of the implemented keys, and one of the others, grouped by their reason.
    private static func text(_ keys: [PluginKey]) -> String {
        var implemented: [[String]] = []
        var others: [(names: [String], cells: [String])] = []
        for key in keys {
            let cells: [String]
            switch key.keyClass {
            case .implemented:
                implemented.append(row(key))
                continue
            case .irrelevant: cells = ["irrelevant", key.definition.documentation]
            case .unsupported(let instead, let accepts):
                let values = accepts.isEmpty ? "" : ", except \(list(accepts))"
                cells = ["unsupported" + values, instead + "."]
            }
            if let index = others.firstIndex(where: { $0.cells == cells }) {
                others[index].names.append(key.definition.name)
            } else {
                others.append(([key.definition.name], cells))
            }
        }
        let tables = [
            table(["key", "type", "default", "meaning"], implemented),
            table(["other keys", "class", "reason"], others.map { [list($0.names)] + $0.cells }),
        ]
        return tables.compactMap(\.self).joined(separator: "\n")
    }

    private static func row(_ key: PluginKey) -> [String] {
        let definition = key.definition
        let range = definition.validValues.description
        let type = definition.type.name.lowercased() + (range.isEmpty ? "" : " `\(range)`")
        let value = definition.defaultValue.map { $0.isEmpty ? "empty" : "`\($0)`" } ?? ""
        let older = key.olderNames.filter { $0 != "schema.registry." + definition.name }
        return [
            "`\(definition.name)`", key.isOffered ? type : "", key.isRequired ? "required" : value,
            definition.documentation + (older.isEmpty ? "" : " Also named \(list(older))."),
        ]
    }

    private static func table(_ titles: [String], _ rows: [[String]]) -> String? {
        guard !rows.isEmpty else { return nil }
        let lines = ([titles] + rows).map { cells in
            "| " + cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ") + " |\n"
        }
        let rule = String(repeating: "|---", count: titles.count) + "|\n"
        return lines[0] + rule + lines.dropFirst().joined()
    }
}
