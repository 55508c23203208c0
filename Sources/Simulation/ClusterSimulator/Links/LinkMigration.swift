/// Moves applications from a source to its copy at random moments, which may be before, during or
/// after the promotion. Some move too late, or not at all.
final class LinkMigration {
    /// What follows when a consumer has stopped at the source.
    private enum Fate { case moves, retires, isDeleted }

    private let admin: LinkOperator
    private let site: LinkSite
    private let source: LinkSite
    private var consumers: [LinkConsumer] = []
    /// The producers that have started at the copy.
    private var writers: [LinkWriter] = []
    private var pendingDeletions = 0
    private var isOver = false

    private static let groups = 3
    /// The time from the start within which most applications move, in ms.
    private static let spanMs: Int64 = 2500

    private var draws: Draws { admin.draws }

    /// Starts consumers at the source, and schedules their moves.
    init(_ admin: LinkOperator, to site: LinkSite, from source: LinkSite) {
        self.admin = admin
        self.site = site
        self.source = source
        for index in 1...Self.groups {
            let joins = draws.chance(50)
            let consumer = LinkConsumer(
                of: "reader-\(source.name)\(index)", at: source, joins: joins)
            consumers.append(consumer)
            if draws.chance(8) { continue }
            let fate = draws.pick([Fate.moves, .moves, .moves, .retires, .isDeleted]) ?? .moves
            after(ms: 300...Self.spanMs) { [self] in
                consumer.stop { [self] in settle(consumer, fate, joins: joins) }
            }
        }
    }

    /// Stops each producer of the source, and starts one at the copy. One may write again later.
    func moveProducers() {
        for writer in source.writers { after(ms: 0...Self.spanMs) { writer.isWriting = false } }
        after(ms: 0...2 * Self.spanMs) { [self] in
            writers.append(admin.newWriter(.idempotent, at: site))
            writers.last?.isWriting = true
        }
        guard draws.chance(35), let forgotten = draws.pick(source.writers) else { return }
        after(ms: Self.spanMs...2 * Self.spanMs) { [self] in
            forgotten.isWriting = true
            after(ms: 500...500) { forgotten.isWriting = false }
        }
    }

    /// Stops the consumers in both clusters, and the producers at the copy.
    func finish() throws {
        isOver = true
        for consumer in consumers { consumer.stop() }
        for writer in writers { writer.isWriting = false }
        try admin.expect("the moving applications do not finish") {
            consumers.allSatisfy(\.hasEnded) && writers.allSatisfy(\.isIdle)
                && pendingDeletions == 0
        }
        for writer in writers {
            site.movedProducerIDs.insert(writer.producerID)
            writer.abandon()
        }
    }

    private func settle(_ consumer: LinkConsumer, _ fate: Fate, joins: Bool) {
        admin.note("\(consumer.group) has stopped, and \(fate)", at: source)
        switch fate {
        case .retires: break
        case .isDeleted:
            pendingDeletions += 1
            consumer.deleteGroup { [self] in pendingDeletions -= 1 }
            source.counts.count(.deletedGroup)
        case .moves:
            // A consumer that does not wait for the link may start at an old offset.
            after(ms: draws.chance(35) ? 0...100 : 700...1500) { [self] in
                consumers.append(
                    LinkConsumer(
                        of: consumer.group, at: site, joins: joins, maxCommits: draws.draw(0...8)))
            }
        }
    }

    private func after(ms: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        admin.scheduler.after(draws.draw(ms) * 1_000_000) { [self] in
            if !isOver { action() }
        }
    }
}
