/// The wake-up timer of a component in a node's process. The earliest requested time wins, and
/// superseded timers do not fire.
final class NodeTimer {
    private var instant = Int64.max

    /// Schedules `action` at `next`, in the node's monotonic ns, unless the timer is set to fire
    /// earlier. `nil` changes nothing.
    func set(
        _ next: Int64?, on node: SimulatedNode, _ generation: Int, _ action: @escaping () -> Void
    ) {
        guard let next, next < instant else { return }
        instant = next
        node.after(node.timeUntil(next), generation) { [self] in
            guard instant == next else { return }
            instant = .max
            action()
        }
    }
}
