/// Take-over from Kafka Streams: a store continues with the changelog that Java wrote.
extension Topology {
    /// Returns the topology with Java's changelog for each store whose name differs there.
    ///
    /// The result depends only on the existing topics, so all instances and later starts agree: a
    /// store that uses Java's changelog never gets one of its own.
    ///
    /// - Parameter stores: the Java names that the program gave, by the name of the store.
    /// - Throws: `TopologyError` if an entry of `stores` has no store or no changelog.
    package func takingOver(
        from topics: [String], stores: [String: String] = [:]
    ) throws(TopologyError) -> Topology {
        let existing = Set(topics)
        var states = states
        var problems = [String]()
        for (store, state) in self.states where !existing.contains(state.topic) {
            guard let topic = javaName(of: store).map(changelog), existing.contains(topic),
                !self.states.values.contains(where: { $0.topic == topic })
            else { continue }
            states[store] = StateTopic(topic: topic, configs: state.configs)
        }
        for (store, javaStore) in stores.sorted(by: { $0.key < $1.key }) {
            guard let state = states[store] else {
                problems.append(
                    "javaStores names the store \(store), but the topology's stores are "
                        + "\(states.keys.sorted())")
                continue
            }
            if !existing.contains(changelog(javaStore)) {
                problems.append(
                    "the store \(store) cannot take over \(javaStore): the topic "
                        + "\(changelog(javaStore)) does not exist")
            }
            states[store] = StateTopic(topic: changelog(javaStore), configs: state.configs)
        }
        guard problems.isEmpty else { throw TopologyError(problems: problems) }
        let steps = steps.map { addingUnmatchedRecords(to: $0, &states, existing) }
        return Topology(name, steps, states, globals, patterns)
    }

    /// Returns the step with Java's store of unmatched records, if it is a left or outer join that
    /// takes over from Java.
    private func addingUnmatchedRecords(
        to step: TopologyStep, _ states: inout [String: StateTopic], _ existing: Set<String>
    ) -> TopologyStep {
        guard case .step("join", let join?) = step.kind,
            states["\(join)-other-join-store"] != self.states["\(join)-other-join-store"],
            let left = states["\(join)-this-join-store"]?.topic
        else { return step }
        // Java derives the name from that of the left store.
        let stem = left.dropFirst(name.count + 1).dropLast("-store-changelog".count)
        let candidates = [
            "\(stem.dropLast("-this-join".count))-left\(JavaUnmatched.suffix)",
            "\(stem.dropLast("-outer-this-join".count))-outer\(JavaUnmatched.suffix)",
            "KSTREAM-OUTERSHARED-\(stem.suffix(10))-store",
        ]
        guard let topic = candidates.map(changelog).first(where: existing.contains) else {
            return step
        }
        let store = join + JavaUnmatched.suffix
        states[store] = StateTopic(topic: topic, configs: StateTopic.tableConfigs)
        return TopologyStep(
            number: step.number, kind: step.kind, inputs: step.inputs,
            states: step.states + [store], copartitioned: step.copartitioned, ownTopic: nil
        ) { context in
            _ = JavaUnmatched.store(store, in: context)
            step.install(context)
        }
    }

    private func changelog(_ store: String) -> String {
        InternalTopic.changelog(of: store, in: name)
    }

    /// Returns the name of a store in a Java program with the same operator name, if it differs.
    private func javaName(of store: String) -> String? {
        if steps.contains(where: { $0.kind == .step("settle", name: store) }) {
            return "\(store)-store"
        }
        // Java marks the stores that a left or outer join looks up.
        for suffix in ["-this-join-store", "-other-join-store"] where store.hasSuffix(suffix) {
            return "\(store.dropLast(suffix.count))-outer\(suffix)"
        }
        return nil
    }

    /// Returns the stores whose changelog is not among `topics`.
    package func storesWithoutChangelog(among topics: [String]) -> [String] {
        let existing = Set(topics)
        return states.filter { !existing.contains($0.value.topic) }.keys.sorted()
    }

    /// Returns the topics that have the names of this application's internal topics, but that the
    /// topology does not use.
    package func unusedInternalTopics(among topics: [String]) -> [String] {
        let used = Set(states.values.map(\.topic) + parts.flatMap(\.inputs))
        let suffixes = ["-changelog", "-repartition", "-registration-topic", "-response-topic"]
        return topics.filter { topic in
            topic.hasPrefix("\(name)-") && suffixes.contains(where: topic.hasSuffix)
                && !used.contains(topic)
        }.sorted()
    }

    /// Returns the error for stores that would start empty after Kafka Streams has processed input.
    package func takeOverError(_ stores: [String], unused: [String]) -> TopologyError {
        let problems = stores.map { store in
            "cannot take over the store \(store) from Kafka Streams: the topic "
                + "\(states[store]?.topic ?? changelog(store)) does not exist. Set "
                + "javaStores[\"\(store)\"] to its name in Java, or add it to newStores to start "
                + "it empty"
        }
        let changelogs = unused.filter { $0.hasSuffix("-changelog") }
        return TopologyError(
            problems: problems
                + (changelogs.isEmpty ? [] : ["no store uses these changelogs: \(changelogs)"]))
    }
}
