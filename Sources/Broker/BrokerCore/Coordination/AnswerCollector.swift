/// Collects the responses to several requests that this loop issued, in request order.
final class AnswerCollector<Answer> {
    private var answers: [Answer?]
    private var missing: Int
    private let done: ([Answer]) -> Void

    /// Creates a collector that calls `done` once all responses have arrived, or immediately if
    /// `count` is 0.
    init(count: Int, done: @escaping ([Answer]) -> Void) {
        answers = Array(repeating: nil, count: count)
        missing = count
        self.done = done
        if count == 0 { done([]) }
    }

    /// Stores the response to request `index`. Call this once for each index.
    func set(_ index: Int, _ answer: Answer) {
        answers[index] = answer
        missing -= 1
        if missing == 0 { done(answers.compactMap { $0 }) }
    }
}
