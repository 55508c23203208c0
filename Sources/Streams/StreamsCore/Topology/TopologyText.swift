/// Text and diagram representations of a topology, and compatibility checks between versions.
extension Topology: CustomStringConvertible {
    /// The parts and their steps, with each step's name and inputs.
    public var description: String {
        var lines = ["Topology \(name)"]
        for part in parts {
            lines.append("  Part \(part.number)")
            for number in part.steps {
                let step = steps[number]
                let inputs = step.inputs.map(String.init).joined(separator: ", ")
                let states = step.states.isEmpty ? "" : " [\(step.states.joined(separator: ", "))]"
                lines.append(
                    "    \(number): \(step.title)\(states)"
                        + (inputs.isEmpty ? "" : " <- \(inputs)"))
            }
        }
        return lines.joined(separator: "\n")
    }

    /// The topology as a Mermaid flowchart, which GitHub and many editors render.
    public var mermaid: String {
        var lines = ["flowchart TD"]
        for part in parts {
            lines.append("  subgraph part\(part.number) [Part \(part.number)]")
            for number in part.steps {
                lines.append("    s\(number)[\"\(steps[number].title)\"]")
                for state in steps[number].states {
                    lines.append("    \(state.identifier)[(\"\(state)\")] --- s\(number)")
                }
            }
            lines.append("  end")
        }
        for step in steps {
            for input in step.inputs { lines.append("  s\(input) --> s\(step.number)") }
        }
        // Draw a dotted edge through each topic that the topology both writes and reads.
        for sink in steps {
            guard case .sink(let topic?) = sink.kind else { continue }
            for source in steps where source.kind == .source(topic: topic) {
                lines.append("  s\(sink.number) -.-> s\(source.number)")
            }
        }
        return lines.joined(separator: "\n")
    }

    /// Returns the stores of an earlier version that this one cannot reuse, because their step was
    /// renamed or stores another kind of data. Call it in a test to detect this before a release.
    public func lostStates(since earlier: Topology) -> [String] {
        earlier.states.filter { name, state in
            guard self.name == earlier.name, let now = states[name] else { return true }
            return now.configs["cleanup.policy"] != state.configs["cleanup.policy"]
        }.keys.sorted()
    }

    /// Returns whether this version can reuse all stores of the earlier one.
    public func isCompatible(with earlier: Topology) -> Bool {
        lostStates(since: earlier).isEmpty
    }
}

extension TopologyStep {
    fileprivate var title: String {
        switch kind {
        case .source(let topic): "read \(topic)"
        case .step(let what, let name): name.map { "\(what) \($0)" } ?? what
        case .sink(let topic): "write \(topic ?? "topics that records name")"
        }
    }
}

extension String {
    /// A Mermaid node ID with only letters, digits and underscores.
    fileprivate var identifier: String {
        "state_" + String(map { $0.isLetter || $0.isNumber ? $0 : "_" })
    }
}
