/// One step of a world whose faults follow a script.
enum HealingStep {
    case run(() -> Void)
    case pause(ms: ClosedRange<Int64>)
    /// Waits until `obstacle` returns `nil`. Its result at the deadline is a violation.
    case expect(withinMs: Int64, obstacle: () -> String?)

    /// The interval between evaluations of an expectation, in ns.
    static let pollNs: Int64 = 250_000_000
}

extension SimulatedWorld {
    /// Runs steps in order. The first violation ends the fault period.
    func run(
        _ steps: ArraySlice<HealingStep>, _ draws: Draws, waitedNs: Int64 = 0,
        then done: @escaping () -> Void
    ) {
        guard violations.isEmpty else { return heal() }
        let next = { [self] in run(steps.dropFirst(), draws, then: done) }
        switch steps.first {
        case nil: done()
        case .run(let action):
            action()
            next()
        case .pause(let ms): scheduler.after(draws.draw(ms) * 1_000_000, next)
        case .expect(let ms, let obstacle):
            guard let reason = obstacle() else { return next() }
            if waitedNs >= ms * 1_000_000 {
                violation(reason + (ms > 0 ? " (waited \(ms) ms)" : ""))
            }
            scheduler.after(HealingStep.pollNs) { [self] in
                run(steps, draws, waitedNs: waitedNs + HealingStep.pollNs, then: done)
            }
        }
    }
}
