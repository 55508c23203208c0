import ClientCore

extension Stream {
    /// Sends the records through a repartition topic, so that equal keys are in one partition.
    ///
    /// - Parameter partitions: defaults to the partition count of the largest source topic.
    @inlinable public func repartition(_ name: String, partitions: Int32? = nil) -> Stream {
        flow.repartition(self, name, partitions: partitions)
    }

    /// Sends the records through a repartition topic, to the partitions that `partitioner` returns.
    /// Later stateful operators need it to return the same partition for equal keys.
    @inlinable public func repartition(
        _ name: String, partitions: Int32? = nil, partitioner: @escaping Partitioner
    ) -> Stream {
        flow.repartition(self, name, partitions: partitions, partitioner: partitioner)
    }

    /// Declares that equal keys are already in one partition, so that later stateful operators need
    /// no repartition topic. Use it after a `process` step that does not change keys.
    ///
    /// If the declaration is wrong, aggregations and joins are incomplete.
    @inlinable public func markAsPartitioned() -> Stream {
        Stream(flow: flow, step: step, key: key, value: value)
    }

    /// The stream, repartitioned if necessary so that equal keys are in one partition.
    @inlinable var together: Stream {
        if let repartition { return flow.repartition(self, repartition) }
        guard let processor else { return self }
        guard value != nil else { return checkingPartitions(after: processor) }
        return flow.repartition(self, flow.repartitionName(after: processor, step: step))
    }

    /// Whether the stream needs a repartition after a `process` step, but has no format to
    /// serialize its values.
    @inlinable var lacksRepartitionFormat: Bool {
        repartition == nil && processor != nil && value == nil
    }

    /// The stream with empty values, which can be repartitioned and counted without a format.
    @inlinable var withoutValues: Stream<Key, [UInt8]> { mapValues(as: .bytes) { _ in [] } }

    /// Adds a step that fails each record whose key belongs to another partition. It replaces the
    /// repartition after `process` when values have no format, since a topology whose `process`
    /// step keeps its keys is correct without one.
    @inlinable func checkingPartitions(after processor: String) -> Stream {
        let keys = key
        return values("check partition", as: value) { message, next in
            if let key = try keys.bytes(of: message.key) {
                try next.context.checkPartition(of: key, sentBy: processor)
            }
            try next.send(message)
        }.markAsPartitioned()
    }
}

extension Flow {
    /// Returns the name of the repartition topic for the records of `step`, which follows a
    /// `process` step: `<processor>-output`, and with a number for each further branch.
    @usableFromInline func repartitionName(after processor: String, step: Int) -> String {
        // Replace the characters that are illegal in topic names; a processor may have any name.
        let legal = processor.utf8.map { byte in
            switch Unicode.Scalar(byte) {
            case "a"..."z", "A"..."Z", "0"..."9", ".", "-": byte
            default: UInt8(ascii: "_")
            }
        }
        let base = "\(String(decoding: legal, as: UTF8.self))-output"
        var name = base
        var number = 1
        while let known = repartitions[name], known.step != step {
            number += 1
            name = "\(base)-\(number)"
        }
        return name
    }
}

/// A record that is in the wrong partition for its key and cannot be repartitioned.
struct RepartitionNeeded: Error, CustomStringConvertible {
    /// The name of the `process` step that sent the record.
    let processor: String

    var description: String {
        "process step \(processor) sent a key that belongs to another partition, but the values "
            + "have no format for a repartition topic: add values(as:) before the stateful operator"
    }
}

extension TaskContext {
    /// - Throws: `RepartitionNeeded`, unless `key` is the key of the current input record or
    ///   belongs to this task's partition.
    @usableFromInline func checkPartition(of key: [UInt8], sentBy processor: String) throws {
        guard let taskCount, Partitioning.murmur2.partition(of: key, count: taskCount) != partition,
            key != currentRecord?.key
        else { return }
        throw RepartitionNeeded(processor: processor)
    }
}
