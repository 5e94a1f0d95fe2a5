/// A sentence on what would change a decision. Only the sentence is encoded.
package struct Advice: Equatable, Sendable {
    enum Kind { case exclusion, grant, request, other }

    var kind = Kind.other
    var text: String
    /// Whether it is needed in addition to the advice before it.
    var isFurtherStep = false

    var sentence: String { isFurtherStep ? "Besides: " + text : text }

    static func changes(of steps: [Advice]) -> [Advice] {
        steps.enumerated().map { Advice(kind: $1.kind, text: $1.text, isFurtherStep: $0 > 0) }
    }
}

extension Advice: Codable {
    init(_ text: String) { self.init(text: text) }
    package init(from decoder: any Decoder) throws { self.init(try String(from: decoder)) }
    package func encode(to encoder: any Encoder) throws { try sentence.encode(to: encoder) }
}

extension AccessAnswer {
    /// The changes that together allow a refused call. In ``changes`` they follow the remarks on near misses.
    var steps: [Advice] { allowed ? [] : Array(changes[(changes.lastIndex { !$0.isFurtherStep } ?? 0)...]) }

    /// The refusal with the advice for an action that needs no Allow.
    var keepingOnlyExclusions: AccessAnswer {
        var answer = self
        answer.changes = Advice.changes(of: steps.filter { $0.kind == .exclusion })
        return answer
    }

    /// Returns a refusal that also lists the steps for another permission of the same call.
    func addingSteps(_ otherSteps: [Advice]) -> AccessAnswer {
        // A refusal without advice, such as one for too costly policies, would remain after any other step.
        guard !steps.isEmpty else { return self }
        var answer = self
        for step in otherSteps where !answer.steps.contains(where: { $0.text == step.text }) {
            answer.changes.append(Advice(kind: step.kind, text: step.text, isFurtherStep: true))
        }
        return answer
    }

    /// Like ``addingSteps(_:)`` for a KMS key, which a grant on the secret or parameter already covers.
    func addingKeySteps(_ keySteps: [Advice]) -> AccessAnswer {
        func isByGrant(_ step: Advice) -> Bool { step.kind == .grant || step.kind == .request }
        return addingSteps(steps.contains(where: isByGrant) ? keySteps.filter { !isByGrant($0) } : keySteps)
    }
}
