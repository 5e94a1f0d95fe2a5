internal import API
internal import Access
internal import Policies

/// Describes why a trust policy refuses a verified token. Only the audit record gets the text, never the caller.
///
/// The cause is recorded at once because the token is not kept, so the call cannot be decided again later.
struct TrustRefusal {
    private static let statementsMax = 3
    private static let valueLengthMax = 100

    let explanation: Explanation
    let action: String
    let session: SessionRequest

    var text: String {
        let deny = explanation.statements.first {
            if case .applies = $0.applicability { !$0.isAllow } else { false }
        }
        if let deny { return "Statement \(deny.reference.position.statementIndex + 1) of the trust policy denies it." }
        // The statement with the most fulfilled conditions is most likely the one meant for this token.
        let mismatches = explanation.statements.compactMap(mismatch).sorted { $0.fulfilled > $1.fulfilled }
        guard !mismatches.isEmpty else { return "No statement of the trust policy allows \(action) to this provider." }
        return mismatches.prefix(Self.statementsMax).map(\.text).joined(separator: " ")
    }

    private func mismatch(_ statement: Explanation.Statement) -> (fulfilled: Int, text: String)? {
        guard statement.isAllow, case .failedCondition(let index) = statement.applicability else { return nil }
        let requirement =
            "Statement \(statement.reference.position.statementIndex + 1) of the trust policy requires that "
            + "\(statement.describeCondition(at: index))."
        guard let claim = session.webIdentity?.claim(referencedBy: ConditionKey(statement.conditionKeys[index])) else {
            return (index, requirement)
        }
        let actual =
            switch session.claims?[claim] {
            case .single(let text): "'\(text.prefix(Self.valueLengthMax))'"
            case .list(let texts): "[\(texts.joined(separator: ", ").prefix(Self.valueLengthMax))]"
            case nil: "missing"
            }
        return (index, "The token's claim \(claim) is \(actual). \(requirement)")
    }
}
