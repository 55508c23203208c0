extension Array where Element: Sendable {
    /// Transforms the elements concurrently, and returns the results in the elements' order. A slow
    /// element, such as a broker that does not respond, occupies only one of the `limit` slots.
    ///
    /// - Throws: the first error to occur, after which no further transformation starts.
    package func concurrentMap<Value: Sendable, Failure: Error>(
        limit: Int = 32,
        _ transform: @escaping @Sendable (Element) async throws(Failure) -> Value
    ) async throws(Failure) -> [Value] {
        precondition(limit > 0, "at least one transformation must be allowed to run")
        let all: Result<[Value], Failure> = await withTaskGroup(
            of: (Int, Result<Value, Failure>).self
        ) { tasks in
            var results = [Value?](repeating: nil, count: count)
            var started = 0
            while true {
                if started < Swift.min(limit, count) {
                    start(started, in: &tasks, transform)
                    started += 1
                    continue
                }
                guard let (index, result) = await tasks.next() else { break }
                switch result {
                case .success(let value): results[index] = .some(value)
                case .failure(let error):
                    tasks.cancelAll()
                    return .failure(error)
                }
                guard started < count else { continue }
                start(started, in: &tasks, transform)
                started += 1
            }
            return .success(results.compactMap { (result: Value?) -> Value? in result })
        }
        return try all.get()
    }

    private func start<Value: Sendable, Failure: Error>(
        _ index: Int, in tasks: inout TaskGroup<(Int, Result<Value, Failure>)>,
        _ transform: @escaping @Sendable (Element) async throws(Failure) -> Value
    ) {
        let element = self[index]
        tasks.addTask {
            do throws(Failure) { return (index, .success(try await transform(element))) } catch {
                return (index, .failure(error))
            }
        }
    }
}

extension Array {
    /// Splits the array into consecutive parts of at most `size` elements.
    package func batches(of size: Int) -> [[Element]] {
        stride(from: 0, to: count, by: size).map { Array(self[$0...].prefix(size)) }
    }
}
