internal import Policies

/// The statements that give a principal a right, and the conditions under which they do.
struct AccessReasons {
    /// The maximum number of statements in one list, and of bytes in all conditions of one decision. They keep a role's
    /// entry within one answer.
    private static let listedMax = 20
    private static let conditionBytesMax = 4_000

    var statements: [SecretAccess.Statement] = []
    /// Conditions that must all hold.
    var onlyIf: [String] = []

    mutating func add(_ other: AccessReasons) {
        let places = Set(statements)
        let conditions = Set(onlyIf)
        statements += other.statements.filter { !places.contains($0) }
        onlyIf += other.onlyIf.filter { !conditions.contains($0) }
    }
}

extension AccessReasons {
    init(_ evaluation: ConditionalAccess, _ locator: StatementLocator) {
        // Omit a stand-in's identity policy: it is synthetic and has no source.
        let grants = evaluation.grants.filter {
            $0.kind == .resource || $0.kind == .identity && !locator.sources.isEmpty
        }.prefix(Self.listedMax)
        statements = grants.map {
            SecretAccess.Statement(place: locator.place(of: $0), policyArn: $0.policyARN, sid: $0.sid)
        }
        var remainingByteCount = Self.conditionBytesMax
        var isTruncated = false
        for (terms, separator) in evaluation.requiredAllows.map({ ($0, " and ") })
            + evaluation.denials.map({ ([$0], " or ") })
        {
            let text = terms.map {
                "\($0.conditions.joined(separator: separator)) (\(locator.place(of: $0.statement)))"
            }.joined(separator: ", or ")
            remainingByteCount -= text.utf8.count
            if remainingByteCount < 0 || terms.isEmpty { isTruncated = true } else { onlyIf.append(text) }
        }
        if isTruncated {
            onlyIf.append("more conditions hold than can be listed; 'conclave access explain' decides one call")
        }
    }
}
