package import API
package import AuditRecords
internal import NIOCore
package import State

/// Asks the regions that share the accounts whether a revocation holds there too, and waits briefly for them.
package struct RevocationQuery: Codable, Sendable {
    /// Selects a person as `EndSignInSessions` does.
    package struct Person: Codable, Sendable {
        package let subject: String?
        package let name: String?

        package init(subject: String?, name: String?) {
            self.subject = subject
            self.name = name
        }
    }

    /// Nil for all shared accounts.
    package var account: String?
    /// If set, the regions end this person's sessions. Otherwise they confirm that they have the accounts' changes.
    package var endedPerson: Person?
    /// The verified names of somebody who must have no session and no open request left in the regions.
    package var offboardedNames: [String]?
    /// The ID of an access key of ``account`` that must not be active in the regions. They may have it without
    /// following this region: a root key can be deactivated outside the home, and a region that leaves keeps the keys.
    package var accessKey: String?

    package init(
        account: String? = nil, accessKey: String? = nil, endedPerson: Person? = nil, offboardedNames: [String]? = nil
    ) {
        self.account = account
        self.accessKey = accessKey
        self.endedPerson = endedPerson
        self.offboardedNames = offboardedNames
    }

    package func answer(on node: NodeContext) async throws -> RegionConfirmation {
        try await node.capability((any RevocationConfirming).self).confirm(self)
    }

    /// Asks for the caller's account. The revocation is done already, so a failure only leaves it unconfirmed.
    ///
    /// A command that finds nothing to revoke may be a repeat, or mistyped. To tell them apart, the call's audit record
    /// names a target that a region has not confirmed.
    ///
    /// - Parameter target: Names the grant or the person, in the same way on each run.
    /// - Parameter isFound: Whether this run has revoked the target here.
    package func answer(for call: Call, target: String?, isFound: Bool) -> Reply<RegionConfirmation> {
        let node = call.services.state.component(AdminQueryContext.self).node
        let query = Self(
            account: call.account.description, accessKey: accessKey, endedPerson: endedPerson,
            offboardedNames: offboardedNames)
        let targetDetail = target.map { "unconfirmed=\($0)" }
        let answer = call.eventLoop.makeFutureWithTask {
            var confirmation: RegionConfirmation
            do { confirmation = try await query.answer(on: node) } catch { confirmation = .init(failure: error) }
            if let targetDetail, !isFound, confirmation.endedSessions == 0, !confirmation.isEmpty {
                let regions = try? node.capability((any RevocationConfirming).self)
                confirmation.isRepeat = (try? await regions?.hasRecord(with: targetDetail, in: call.account)) == true
            }
            return confirmation
        }
        return .later(
            answer.map { confirmation in
                call.state.audit?.add { fields in
                    for region in confirmation.unconfirmed.compactMap(\.region) {
                        fields.add(.detail, "unconfirmedRegion=\(region)")
                    }
                    if !confirmation.unconfirmed.isEmpty, isFound || confirmation.endedSessions > 0 {
                        fields.add(.detail, targetDetail)
                    }
                }
                return confirmation
            })
    }
}

/// The last step of a command that revokes access on a node. See ``RevocationQuery`` for its members.
package struct ConfirmRevocationRequest: AdminRequest {
    var account: String?
    var accessKey: String?
    var offboardedNames: [String]?

    package static let path = ["confirmRevocation"]
    package static let impact = AdminImpact.harmless
    package var auditFields: AuditFields? { nil }

    package func answer(on node: NodeContext) async throws -> RegionConfirmation {
        try await RevocationQuery(account: account, accessKey: accessKey, offboardedNames: offboardedNames).answer(
            on: node)
    }
}

/// The capability that knows the regions with which the accounts are shared.
package protocol RevocationConfirming: Sendable {
    /// Returns at once if no region shares the accounts.
    func confirm(_ query: RevocationQuery) async throws -> RegionConfirmation

    /// Whether the account's audit trail has a call about a revocation with this detail.
    func hasRecord(with detail: String, in account: AccountID) async throws -> Bool
}
