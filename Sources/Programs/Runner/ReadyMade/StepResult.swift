internal import RotationClient

/// What a successful step of a built-in function has done. A string literal is a step with nothing to report.
struct StepResult: ExpressibleByStringLiteral, Sendable {
    /// For people, without the notes.
    var summary: String
    var report = StepReport()

    var message: String { summary + report.notes.text }

    /// - Parameter note: Without a final full stop.
    func adding(note: String?) -> StepResult {
        var result = self
        if let note { result.report.notes.others.append(note) }
        return result
    }
}

extension StepResult {
    init(stringLiteral summary: String) { self.summary = summary }
}
