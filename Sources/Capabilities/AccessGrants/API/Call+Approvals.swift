internal import API
internal import AuditRecords
internal import IAM
internal import Identities
internal import SignIn
internal import State

extension [ApprovalBypass] {
    /// The name of the error that the member `AcceptBypass` overrides.
    static let consentErrorName = "ApprovalBypassException"
    private static let namedCountMax = 5

    /// One for each of the first bypasses, and one that counts the rest.
    var sentences: [String] {
        let restCount = count - Self.namedCountMax
        return prefix(Self.namedCountMax).map(\.sentence)
            + (restCount > 0 ? ["the same goes for \(restCount) more"] : [])
    }

    /// Returns nil if the change may be stored.
    func refusal(isAccepted: Bool) -> APIError? {
        let refused = filter(\.isRefused)
        if let first = refused.first {
            return APIError(
                .invalidRequest,
                "Nothing was changed, since an approval could be bypassed: "
                    + "\(refused.sentences.joined(separator: "; ")). \(first.advice)")
        }
        guard !isEmpty, !isAccepted else { return nil }
        return APIError(
            .service(ServiceErrorCode(service: "conclave", name: Self.consentErrorName)),
            "This grant needs consent, since an approval can then be bypassed: \(sentences.joined(separator: "; ")).")
    }
}

extension Call {
    /// Refuses a change that bypasses an approval, unless it may pass with consent and has that. Call it before the
    /// change is proposed, so that the audit record names the approvals.
    ///
    /// - Returns: The ``ApprovalBypass/sentence`` of the accepted bypasses.
    func checkApprovals(from before: AccountIdentities, to after: AccountIdentities, acceptsBypass: Bool)
        throws(APIError) -> [String]
    {
        let issuer = try store.runQuery { try $0.signIn.settings() }?.issuerName
        let bypasses: [ApprovalBypass]
        do { bypasses = try ApprovalCheck.bypasses(from: before, to: after, issuer: issuer, at: epochSeconds) } catch {
            throw APIError(.invalidRequest, error.description)
        }
        if let refusal = bypasses.refusal(isAccepted: acceptsBypass) { throw refusal }
        guard let first = bypasses.first else { return [] }
        let others = bypasses.count == 1 ? "" : " and \(bypasses.count - 1) more"
        let detail = "bypasses=the approval of \(first.approval.label)\(others)"
        state.audit?.add { if !$0.values(.detail).contains(detail) { $0.add(.detail, detail) } }
        return bypasses.sentences
    }
}

/// Refuses a sign-in to a role whose grants would defeat an approval. IAM's call has no member for consent, so an
/// exception inside the approval's pattern passes, and is recorded.
final class SignInApprovalCheck: TrustPolicyCheck {
    func everySecond() {}

    func check(from before: AccountIdentities, to after: AccountIdentities, _ call: Call) throws(IdentityFailure) {
        do { _ = try call.checkApprovals(from: before, to: after, acceptsBypass: true) } catch {
            throw IdentityFailure(error.code == .invalidRequest ? .invalidInput : .serviceFailure, error.message)
        }
    }
}
