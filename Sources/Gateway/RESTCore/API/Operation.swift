/// The operation that a request invokes. Names and IDs are parameters of the request.
public enum Operation: Sendable, Hashable {
    case cluster(ClusterOperation)
    case config(ConfigOperation, ConfigScope)
    case acl(ACLAction)
    case topic(TopicOperation)
    case group(GroupOperation)
    case records(RecordOperation)
    case proxy(ProxyOperation)
    case consumer(ConsumerOperation)
    /// The OpenAPI page.
    case page
}

/// The v3 operations on the cluster and its brokers.
public enum ClusterOperation: Sendable, Hashable {
    case list, describe, brokers, broker, replicasOfBroker
}

/// The v3 operations on configs of any scope.
public enum ConfigOperation: Sendable, Hashable {
    case list, describe, set, reset, alter
    /// Lists the configs of all topics or all brokers.
    case listAll
}

/// The v3 operations on ACLs.
public enum ACLAction: Sendable, Hashable {
    case find, create, createBatch, delete
}

/// The v3 operations on topics, partitions and replicas.
public enum TopicOperation: Sendable, Hashable {
    case list, create, describe, update, delete
    case partitions, partition, offset, replicas, replica
    case reassignments, reassignment
}

/// The v3 operations on consumer groups.
public enum GroupOperation: Sendable, Hashable {
    case list, describe, consumers, consumer, assignments, assignment, lagSummary, lags, lag
}

/// The operations that read or write records without a consumer instance.
public enum RecordOperation: Sendable, Hashable {
    /// v3: produces a stream of documents, with one response for each.
    case stream
    /// v3: produces an array of records.
    case batch
    /// v2: produces to a topic or one of its partitions.
    case produce
    /// Follows a topic as server-sent events.
    case follow
}

/// The v2 operations on topics and brokers.
public enum ProxyOperation: Sendable, Hashable {
    case root, brokers, topics, topic, partitions, partition, offsets
}

/// The v2 operations on consumer instances.
public enum ConsumerOperation: Sendable, Hashable {
    case create, delete
    case subscribe, subscription, unsubscribe
    case assign, assignment
    case seek, seekToBeginning, seekToEnd
    case records, commit, committed
}
