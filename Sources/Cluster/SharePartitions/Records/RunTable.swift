import KafkaWire

/// The unfinished offsets of a share-partition, as runs in offset order.
///
/// Finished offsets are absent. The last run extends to `Int64.max` and stands for the records that
/// have no state yet. Runs are kept in small blocks with summaries, so that neither a change nor a
/// search by state or time takes time in proportion to the number of runs.
struct RunTable {
    private struct Block {
        private(set) var runs: [RecordRun] = []
        /// A lower bound on the times of the runs that have a timer.
        private(set) var earliestMs = Int64.max
        /// The states that occur in `runs`, as bits.
        private(set) var states: UInt8 = 0
        private var counts = SIMD8<Int16>()

        init(_ runs: some Sequence<RecordRun>) {
            for run in runs { insert(run, at: self.runs.count) }
        }

        var end: Int64 { runs[runs.count - 1].end }

        mutating func insert(_ run: RecordRun, at index: Int) {
            runs.insert(run, at: index)
            include(run)
        }

        @discardableResult mutating func remove(at index: Int) -> RecordRun {
            let run = runs.remove(at: index)
            exclude(run)
            return run
        }

        private mutating func include(_ run: RecordRun) {
            counts[Int(run.state.rawValue)] += 1
            states |= 1 << run.state.rawValue
            if run.hasTimer { earliestMs = min(earliestMs, run.timeMs) }
        }

        private mutating func exclude(_ run: RecordRun) {
            counts[Int(run.state.rawValue)] -= 1
            if counts[Int(run.state.rawValue)] == 0 { states &= ~(1 << run.state.rawValue) }
        }

        /// Replaces the part of the run at `index` that `piece` covers.
        mutating func replace(at index: Int, with piece: RecordRun) {
            var piece = piece
            var index = index
            let old = runs[index]
            if old.start < piece.start {
                runs[index].end = piece.start
                index += 1
                if piece.end < old.end {
                    var rest = old
                    rest.start = piece.end
                    insert(rest, at: index)
                }
            } else if piece.end < old.end {
                runs[index].start = piece.end
            } else if piece.state == .finished || continuesNeighbour(piece, at: index) {
                remove(at: index)
            } else {
                runs[index] = piece
                exclude(old)
                return include(piece)
            }
            guard piece.state != .finished else { return }
            if index < runs.count, piece.isContinued(by: runs[index]) {
                piece.end = remove(at: index).end
            }
            if index > 0, runs[index - 1].isContinued(by: piece) {
                runs[index - 1].end = piece.end
            } else {
                insert(piece, at: index)
            }
        }

        private func continuesNeighbour(_ piece: RecordRun, at index: Int) -> Bool {
            (index > 0 && runs[index - 1].isContinued(by: piece))
                || (index + 1 < runs.count && piece.isContinued(by: runs[index + 1]))
        }

        /// Returns the index of the first run that ends after `offset`, if a scan from `start`
        /// finds it in this block.
        func scan(for offset: Int64, from start: Int) -> Int? {
            guard start < runs.count, runs[start].start <= offset, offset < end else { return nil }
            var index = start
            while runs[index].end <= offset { index += 1 }
            return index
        }

        /// Appends the offsets whose timers have expired to `due`, and disregards those timers.
        mutating func takeDue(by nowMs: Int64, into due: inout [Range<Int64>]) {
            var earliest = Int64.max
            for run in runs where run.hasTimer {
                if run.timeMs <= nowMs {
                    due.append(run.offsets)
                } else {
                    earliest = min(earliest, run.timeMs)
                }
            }
            earliestMs = earliest
        }
    }

    private static let maxBlockRuns = 64
    private var blocks: [Block]
    /// The position before the last change. Changes mostly ascend, so searches try it first.
    private var hint = (block: 0, index: 0)
    private var totals = SIMD8<Int64>()
    /// The number of runs.
    private(set) var count = 1
    /// The number of stretches of finished offsets between the runs.
    private(set) var gapCount: Int64 = 0
    /// The number of offsets that have been delivered at least once.
    private(set) var deliveredCount: Int64 = 0
    /// A lower bound on the next time at which a run's timer is due; `Int64.max` for none.
    private(set) var earliestMs = Int64.max

    /// Creates a table in which all offsets from `start` are ready.
    init(start: Int64) {
        let all = RecordRun(start: start, end: .max)
        blocks = [Block([all])]
        totals[Int(all.state.rawValue)] = all.count
    }

    /// The run with the lowest offsets.
    var first: RecordRun { blocks[0].runs[0] }

    /// Returns the number of offsets in `state`.
    func total(_ state: RecordRun.State) -> Int64 { totals[Int(state.rawValue)] }

    private func locate(_ offset: Int64) -> (block: Int, index: Int) {
        if hint.block < blocks.count,
            let index = blocks[hint.block].scan(for: offset, from: hint.index)
        {
            return (hint.block, index)
        }
        let block = blocks.partitionPoint { $0.end <= offset }
        return (block, blocks[block].runs.partitionPoint { $0.end <= offset })
    }

    /// Returns the run that contains `offset`, or else the next one. `offset` must be below
    /// `Int64.max`.
    func run(atOrAfter offset: Int64) -> RecordRun {
        let (block, index) = locate(offset)
        return blocks[block].runs[index]
    }

    /// Returns the offset after the last unfinished one below `offset`, or `nil` if there is none.
    func end(before offset: Int64) -> Int64? {
        let (block, index) = locate(offset)
        if blocks[block].runs[index].start < offset { return offset }
        if index > 0 { return blocks[block].runs[index - 1].end }
        return block > 0 ? blocks[block - 1].end : nil
    }

    /// Returns how many of the two offsets next to `offsets` are unfinished.
    func unfinishedNeighbours(of offsets: Range<Int64>) -> Int64 {
        let low = offsets.lowerBound
        let high = offsets.upperBound
        return (end(before: low) == low ? 1 : 0)
            + (high == .max || run(atOrAfter: high).start <= high ? 1 : 0)
    }

    /// Calls `body` with the runs in `states`, in offset order, until it returns `false`.
    func visit(_ states: RecordRun.States, _ body: (RecordRun) -> Bool) {
        for index in blocks.indices where blocks[index].states & states.bits != 0 {
            for run in blocks[index].runs where states.contains(run.state) {
                guard body(run) else { return }
            }
        }
    }

    /// Applies `change` to the parts of runs that lie in `offsets` and are in `states`. It must not
    /// alter their offsets.
    mutating func update(
        _ offsets: Range<Int64>, in states: RecordRun.States, _ change: (inout RecordRun) -> Void
    ) {
        var next = offsets.lowerBound
        while next < offsets.upperBound {
            let (block, index) = locate(next)
            hint = (block, max(0, index - 1))
            var piece = blocks[block].runs[index]
            guard piece.start < offsets.upperBound else { return }
            piece.start = max(piece.start, next)
            piece.end = min(piece.end, offsets.upperBound)
            next = piece.end
            guard states.contains(piece.state) else { continue }
            totals[Int(piece.state.rawValue)] -= piece.count
            if piece.deliveryCount > 0 { deliveredCount -= piece.count }
            change(&piece)
            if piece.state == .finished {
                gapCount += unfinishedNeighbours(of: piece.offsets) - 1
            } else if piece.deliveryCount > 0 {
                deliveredCount += piece.count
            }
            totals[Int(piece.state.rawValue)] += piece.count
            if piece.hasTimer { earliestMs = min(earliestMs, piece.timeMs) }
            count -= blocks[block].runs.count
            blocks[block].replace(at: index, with: piece)
            count += blocks[block].runs.count
            rebalance(block)
        }
    }

    /// Returns the offsets whose timers are due. The caller must change their state.
    mutating func takeDue(by nowMs: Int64) -> [Range<Int64>] {
        var due: [Range<Int64>] = []
        var earliest = Int64.max
        for index in blocks.indices {
            if blocks[index].earliestMs <= nowMs { blocks[index].takeDue(by: nowMs, into: &due) }
            earliest = min(earliest, blocks[index].earliestMs)
        }
        earliestMs = earliest
        return due
    }

    private mutating func rebalance(_ index: Int) {
        let size = blocks[index].runs.count
        let half = Self.maxBlockRuns / 2
        if size > Self.maxBlockRuns {
            let runs = blocks[index].runs
            blocks[index] = Block(runs[..<half])
            blocks.insert(Block(runs[half...]), at: index + 1)
        } else if size == 0 {
            blocks.remove(at: index)
        } else if index > 0, blocks[index - 1].runs.count + size <= half {
            join(index - 1)
        } else if index + 1 < blocks.count, blocks[index + 1].runs.count + size <= half {
            join(index)
        }
    }

    private mutating func join(_ index: Int) {
        for run in blocks.remove(at: index + 1).runs {
            blocks[index].insert(run, at: blocks[index].runs.count)
        }
    }
}
