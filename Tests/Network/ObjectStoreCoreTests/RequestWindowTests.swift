import ObjectStoreCore
import Testing

@Suite struct RequestWindowTests {
    private func fill(_ window: inout RequestWindow) -> [Int] {
        var started: [Int] = []
        while let request = window.start() { started.append(request) }
        return started
    }

    @Test func halvesOnceForEachBurstOfThrottling() {
        var window = RequestWindow(maxLimit: 16)
        var limits: [Int] = []
        for _ in 0..<5 {
            let started = fill(&window)
            limits.append(started.count)
            for request in started { window.end(request, .throttled) }
        }
        #expect(limits == [16, 8, 4, 2, 2])
    }

    @Test func growsBackOnlyWhileRequestsAreServed() {
        var window = RequestWindow(maxLimit: 16)
        for request in fill(&window) { window.end(request, .throttled) }
        for request in fill(&window) { window.end(request, .failed) }
        #expect(window.limit == 8)
        for request in fill(&window) { window.end(request, .served) }
        #expect(window.limit == 10)
        for _ in 0..<10 {
            for request in fill(&window) { window.end(request, .served) }
        }
        #expect(window.limit == 16)
    }
}
