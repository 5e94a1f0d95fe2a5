internal import AccessRequests
internal import API
internal import Identities
internal import Rotation
internal import Secrets
internal import State

/// Keeps a personal login from being deleted while an approved access to it may be open. Only the secret's rotation
/// can end that access, and only the secret shows that it has not.
final class PersonalLoginGuard: DeletionGuard, PersonalLoginRegistry {
    let list: PersonalLoginList

    init(list: PersonalLoginList) { self.list = list }

    func hasLogin(matching pattern: SecretPattern, in account: AccountID) throws -> Bool {
        try list.logins(in: account).contains { pattern.matches($0.name) }
    }

    func applies(to record: SecretRecord, in store: StateStore) throws -> Bool {
        try store.exposure.loginKind(of: store.secrets.arn(of: record).description) == .personal
    }

    func refusal(toDelete record: SecretRecord, in store: StateStore) throws -> DeletionRefusal? {
        let arn = store.secrets.arn(of: record).description
        guard try applies(to: record, in: store), let obstacle = try obstacle(to: record, arn: arn, in: store)
        else { return nil }
        return DeletionRefusal { _ in
            "The personal login is not deleted, because its database user would keep the password and the open "
                + "sessions. \(obstacle) If the database is gone for good, first run 'conclave function delete NAME --force'."
        }
    }

    /// Checks the stages of an access in their order, so that one which advances meanwhile is still found.
    private func obstacle(to record: SecretRecord, arn: String, in store: StateStore) throws -> String? {
        // An administrator's approval covers every secret, and may be the only way to delete one.
        func counts(_ request: AccessRequestRecord) -> Bool {
            request.approvedAt != nil && request.covers(arn) && (request.right != .admin || request.rotatesAfter)
        }
        let approval = try store.accessRequests.open(in: record.account).first(where: counts)
        if let approval { return "An approval covers it: run 'conclave access end \(approval.id)' first." }
        if let ended = try store.accessRequests.awaitingRotation().first(where: counts) {
            return "The request \(ended.id) has ended: wait until 'conclave access requests \(ended.id)' no longer "
                + "shows its rotation as pending."
        }
        guard let row = try store.get(UnrotatedValue.key(of: arn)), row.replacedAt == nil,
            try store.exposure.openPersonalLogin(arn, row.accessed) != nil
        else { return nil }
        return "No rotation has ended \(row.requestID.isEmpty ? "a revoked access" : "the request \(row.requestID)"): "
            + (record.deletion == nil ? "" : "restore the secret, and ")
            + "run 'conclave secret rotate \(record.name.rawValue)' first."
    }

    func everySecond() {}
}
