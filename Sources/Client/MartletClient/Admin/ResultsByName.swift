import ClientCore
import KafkaText

extension Admin {
    /// Makes one call for each of `ids` concurrently. Ids are distinct if their bytes differ.
    func each<Value: Sendable>(
        id ids: [String], _ call: @escaping @Sendable (String) async throws(ClientError) -> Value
    ) async -> UTF8Dictionary<Result<Value, ClientError>> {
        let results = await each(ids.utf8Keys) { key throws(ClientError) in
            try await call(key.string)
        }
        return UTF8Dictionary(results.map { ($0.key.string, $0.value) })
    }
}

extension Dictionary where Key == String {
    /// Indexes results by name. Canonically equivalent names share one entry, which holds a
    /// failure if one of them failed, and otherwise the first result.
    init<Success>(results: some Sequence<(String, Value)>)
    where Value == Result<Success, ClientError> {
        self.init(results) { first, other in
            if case .success = first, case .failure = other { other } else { first }
        }
    }

    /// Converts results keyed by exact UTF-8 bytes to a `String`-keyed dictionary. Canonically
    /// equivalent names share one entry: a failure if there is one, otherwise the first in byte
    /// order.
    init<Success>(merging results: UTF8Dictionary<Value>)
    where Value == Result<Success, ClientError> {
        self.init(results: results.sortedByKey().map { ($0.key, $0.value) })
    }
}
