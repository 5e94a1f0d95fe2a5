/// The words with which each kind of advice begins.
enum AdviceText {
    static let exclusion = "Exclude only this "
    static let grant = "Grant it: "
    static let request = "They can request it: "
    static let furtherStep = "Besides: "

    static func changes(of steps: [String]) -> [String] { steps.prefix(1) + steps.dropFirst().map { furtherStep + $0 } }
}

extension AccessAnswer {
    /// The changes that together allow a refused call. In ``changes`` they follow the remarks on near misses, and all
    /// but the first begin with ``AdviceText/furtherStep``.
    var steps: [String] {
        allowed ? [] : changes[firstStepIndex...].map { String($0.trimmingPrefix(AdviceText.furtherStep)) }
    }

    private var firstStepIndex: Int { changes.lastIndex { !$0.hasPrefix(AdviceText.furtherStep) } ?? 0 }

    /// The refusal with the advice for an action that needs no Allow.
    var keepingOnlyExclusions: AccessAnswer {
        var answer = self
        answer.changes = AdviceText.changes(of: steps.filter { $0.hasPrefix(AdviceText.exclusion) })
        return answer
    }

    /// Returns a refusal that also lists the steps for another permission of the same call.
    func addingSteps(_ otherSteps: [String]) -> AccessAnswer {
        // A refusal without advice, such as one for too costly policies, would remain after any other step.
        guard !steps.isEmpty else { return self }
        var answer = self
        for step in otherSteps where !answer.steps.contains(step) {
            answer.changes.append(AdviceText.furtherStep + step)
        }
        return answer
    }

    /// Like ``addingSteps(_:)`` for a KMS key, which a grant on the secret or parameter already covers.
    func addingKeySteps(_ keySteps: [String]) -> AccessAnswer {
        func isByGrant(_ step: String) -> Bool {
            [AdviceText.grant, AdviceText.request].contains(where: step.hasPrefix)
        }
        return addingSteps(steps.contains(where: isByGrant) ? keySteps.filter { !isByGrant($0) } : keySteps)
    }
}
