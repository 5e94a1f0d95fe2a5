internal import Policies

/// The statements that give a principal a permission, and the conditions under which they do.
struct AccessReasons {
    /// The maximum number of statements in one list, and of bytes in all conditions of one decision. They keep a role's
    /// entry within one answer.
    private static let statementsMax = 20
    private static let conditionBytesMax = 4_000

    var statements: [SecretAccess.Statement] = []
    /// Conditions that must all hold.
    var requiredConditions: [String] = []
    /// The conditions that a Deny or the resource's own policy sets, without their places, so that they can be compared.
    var restrictions: Set<[String]> = []

    mutating func add(_ other: AccessReasons) {
        restrictions.formUnion(other.restrictions)
        let existingStatements = Set(statements)
        let existingConditions = Set(requiredConditions)
        statements += other.statements.filter { !existingStatements.contains($0) }
        requiredConditions += other.requiredConditions.filter { !existingConditions.contains($0) }
    }
}

extension AccessReasons {
    init(_ evaluation: ConditionalAccess, _ locator: StatementLocator) {
        // Omit the identity policy of a placeholder principal, such as one in another account: it is synthetic and has
        // no source.
        let grants = evaluation.grants.filter {
            $0.kind == .resource || $0.kind == .identity && !locator.sources.isEmpty
        }.prefix(Self.statementsMax)
        statements = grants.map {
            SecretAccess.Statement(place: locator.location(of: $0), policyArn: $0.policyARN, sid: $0.sid)
        }
        let resourceAllows = evaluation.requiredAllows.filter { $0.allSatisfy { $0.statement.kind == .resource } }
        restrictions = Set(evaluation.denials.map(\.conditions) + resourceAllows.map { $0.flatMap(\.conditions) })
        var remainingByteCount = Self.conditionBytesMax
        var isTruncated = false
        for (alternatives, separator) in evaluation.requiredAllows.map({ ($0, " and ") })
            + evaluation.denials.map({ ([$0], " or ") })
        {
            let text = alternatives.map {
                "\($0.conditions.joined(separator: separator)) (\(locator.location(of: $0.statement)))"
            }.joined(separator: ", or ")
            remainingByteCount -= text.utf8.count
            if remainingByteCount < 0 || alternatives.isEmpty {
                isTruncated = true
            } else {
                requiredConditions.append(text)
            }
        }
        if isTruncated {
            requiredConditions.append(
                "more conditions hold than can be listed; 'conclave access explain' decides one call")
        }
    }
}
