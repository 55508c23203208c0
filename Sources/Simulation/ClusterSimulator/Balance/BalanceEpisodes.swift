import ClusterController

/// The course of each episode. `MoveChecker` applies its rules throughout.
extension BalanceSteps {
    /// Returns the steps of an episode that starts now; none if the cluster is too small for it.
    func steps(of episode: BalanceEpisode) -> [HealingStep] {
        switch episode {
        case .join: join()
        case .death: death()
        case .comeback: comeback()
        case .outage: skew() + outage()
        case .rollingRestart: skew() + rollingRestart()
        case .drain: drain()
        case .reassignment:
            [anyMove] + crowd(partitions: Int(draws.draw(1...4)), blockedPercent: 50) + [anyMove]
        case .pause: skew() + pause()
        case .damage: damage()
        }
    }

    /// The brokers that the cluster can lose for good, in random order, those with replicas first.
    private func expendable() -> [Int32] {
        guard members.count > BalancePlan.replicationFactor else { return [] }
        let voters = plan.topology.controllers
        let hasSpareVoter = voters.count > 1 && world.absentNodes.isDisjoint(with: voters)
        let all = draws.pick(members.count, of: members)
            .filter { hasSpareVoter || !voters.contains($0) }
        let holders = image.holders
        return all.filter(holders.contains) + all.filter { !holders.contains($0) }
    }

    private func isAloneInRack(_ id: Int32, without other: Int32? = nil) -> Bool {
        plan.racks > 0
            && members.count { $0 != other && plan.rack(of: $0) == plan.rack(of: id) } == 1
    }

    /// Gives the balancer a reason to move, unless the first placement still is one.
    private func skew() -> [HealingStep] {
        checker.lastChange == 0 ? [] : crowd(partitions: plan.keys.count / 2, blockedPercent: 0)
    }

    // MARK: Brokers

    private func join() -> [HealingStep] {
        bringUp(plan.joiners, apartMs: 2000) + [anyMove]
    }

    /// The loss of a whole rack is an outage, until the operator marks its broker.
    private func death() -> [HealingStep] {
        guard let id = expendable().first else { return [] }
        let ms = BalancePlan.sessionMs + plan.replaceAfterMs
        var steps = takeDown([id], cleanPercent: 20)
        steps.append(
            expect { image.brokers[id]?.isActive == true ? "broker \(id) is not fenced" : nil })
        if isAloneInRack(id) {
            steps.append(.pause(ms: ms...ms + 2000))
            steps += configure { admin.marked.insert(id) }
        }
        return steps + expectEmpty([id])
    }

    private func comeback() -> [HealingStep] {
        guard let id = expendable().first(where: { !isAloneInRack($0) }) else { return [] }
        func isReplaced() -> Bool { checker.moves.values.contains { $0.replaced.contains(id) } }
        var steps = [throttle(1024)] + takeDown([id], cleanPercent: 30)
        steps.append(wait(atMostMs: plan.replaceAfterMs + 6000, until: isReplaced))
        steps += bringUp([id], apartMs: 500)
        steps.append(wait(atMostMs: 8000) { !isReplaced() })
        return steps + [throttle(plan.bytesPerSecond)]
    }

    private func outage() -> [HealingStep] {
        let rack = draws.pick(members).flatMap(plan.rack)
        let ids =
            rack != nil && draws.chance(70)
            ? members.filter { plan.rack(of: $0) == rack }
            : draws.pick(Int(draws.draw(2...3)), of: members)
        let ms = BalancePlan.sessionMs + plan.replaceAfterMs
        let absence = HealingStep.pause(ms: ms + 500...ms + 2000)
        return takeDown(ids, cleanPercent: 20) + [absence] + bringUp(ids, apartMs: 1500)
    }

    /// Each broker follows within the quiet time after the last.
    private func rollingRestart() -> [HealingStep] {
        let gap = HealingStep.pause(ms: 500...plan.quietMs - 500)
        return draws.pick(4, of: world.presentBrokers).flatMap { id -> [HealingStep] in
            takeDown([id], cleanPercent: 80) + bringUp([id], apartMs: 800) + [gap]
        }
    }

    /// The operator stops the drained brokers, or changes its mind.
    private func drain() -> [HealingStep] {
        guard let first = expendable().first(where: { !isAloneInRack($0) }) else { return [] }
        let spare = members.count - BalancePlan.replicationFactor
        let second = expendable().filter { $0 != first && !plan.topology.controllers.contains($0) }
            .filter { !isAloneInRack($0, without: first) }
        let takesTwo = spare > 1 && draws.chance(30)
        let ids: [Int32] = [first] + second.prefix(takesTwo ? 1 : 0)
        let marking = configure { admin.marked.formUnion(ids) }
        if draws.chance(25) {
            return marking + [anyMove] + configure { admin.marked.subtract(ids) }
        }
        return marking + expectEmpty(ids) + takeDown(ids, cleanPercent: 100)
    }

    // MARK: Operators and damage

    private func pause() -> [HealingStep] {
        let mode = draws.pick(["on", "on", "off", "advise"]) ?? "on"
        func set(_ mode: String, isPaused: Bool) -> [HealingStep] {
            configure {
                admin.configs["martlet.balance"] = mode
                admin.configs["martlet.balance.paused"] = "\(isPaused)"
            }
        }
        var steps = [throttle(1024), anyMove] + set(mode, isPaused: mode == "on")
        steps += [.pause(ms: 2500...5000), throttle(plan.bytesPerSecond)]
        return steps + set("on", isPaused: false)
    }

    private func damage() -> [HealingStep] {
        guard let id = expendable().first(where: { !isAloneInRack($0) }) else { return [] }
        let damage = PartitionDamage(world, draws: draws)
        func scrub(everyMs ms: Int) -> [HealingStep] {
            configure { admin.configs["martlet.scrub.interval.ms"] = "\(ms)" }
        }
        let ms = plan.quietMs + 2 * plan.intervalMs
        let known: [HealingStep] = [
            wait(atMostMs: 10_000) { damage.inject(preferring: id) },
            wait(atMostMs: 3000) { !checker.holds.damagedSince.isEmpty },
        ]
        let repaired: [HealingStep] = [
            .pause(ms: ms...ms + 2000), .run(damage.restoreOneCopy), expect { damage.remainder },
        ]
        let parts: [[HealingStep]] = [
            calm, scrub(everyMs: 1000), known, configure { admin.marked.insert(id) }, repaired,
            scrub(everyMs: 0), expectEmpty([id]), configure { admin.marked.remove(id) },
        ]
        return Array(parts.joined())
    }
}
