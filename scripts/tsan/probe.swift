// Synchronizes in each way that Martlet does, which the sanitizer must accept. With an argument, it
// also has a data race, which the sanitizer must report.

import Dispatch
import Glibc
import Synchronization

/// Only `unprotected` is accessed without synchronization.
final class State: @unchecked Sendable {
    let count = Mutex(0)
    let isPublished = Atomic(false)
    let isResumed = Atomic(false)
    var published = 0
    var unprotected = 0

    func contend() {
        for _ in 0..<50_000 {
            count.withLock { $0 += 1 }
            if CommandLine.argc > 1 { unprotected += 1 }
        }
    }
}

nonisolated let state = State()
var thread = pthread_t()
pthread_create(
    &thread, nil,
    { _ in
        state.published = 1
        state.isPublished.store(true, ordering: .releasing)
        state.contend()
        return nil
    }, nil)
while !state.isPublished.load(ordering: .acquiring) {}
precondition(state.published == 1)
state.contend()
pthread_join(thread, nil)

// The continuation is resumed before the task suspends. The relaxed flag orders no other access.
await withUnsafeContinuation { continuation in
    DispatchQueue.global().async {
        state.published = 2
        continuation.resume()
        state.isResumed.store(true, ordering: .relaxed)
    }
    while !state.isResumed.load(ordering: .relaxed) {}
}
precondition(state.published == 2)

let (stream, sink) = AsyncStream.makeStream(of: [Int].self)
await withTaskGroup(of: Void.self) { group in
    for number in 0..<200 {
        group.addTask { [sink] in
            let numbers = await withCheckedContinuation { continuation in
                DispatchQueue.global().async { continuation.resume(returning: [number]) }
            }
            sink.yield(numbers)
            try? await Task.sleep(for: .seconds(60))
        }
    }
    for await numbers in stream.prefix(200) { precondition(numbers.count == 1) }
    group.cancelAll()
}
