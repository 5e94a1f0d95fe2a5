package import API
internal import AWSClient
internal import Crypto
internal import LMDB
internal import RotationClient
package import Secrets
internal import State
internal import ValueScanning

/// Keeps Conclave's own commands from making another server, user or password current than the one that a rotation owns.
final class LoginGuard: ValueGuard {
    func everySecond() {}

    func applies(to record: SecretRecord, in store: StateStore) throws -> Bool {
        try store.rotations.ownedLogin(in: record) != nil
    }

    func check(_ value: () throws(APIError) -> SecretBytes, by rule: LoginRule, for record: SecretRecord, _ call: Call)
        throws(APIError) -> SecretBytes?
    {
        guard let login = try call.store.runQuery({ try $0.rotations.ownedLogin(in: record) }),
            try !call.isLockedOut(login.rotation)
        else { return nil }
        let subject =
            "the database login that "
            + (login.role == .owner ? "its rotation" : "the rotation of \(login.owner.name.rawValue)") + " owns"
        guard let ownerShape = login.shape else {
            throw refusal(
                "cannot be compared with \(subject), since the KMS key of the rotation's function is unusable")
        }
        guard let current = try call.comparableValue(VersionSelector(label: .current), of: record) else {
            throw refusal("cannot be compared with \(subject), since you may not read the secret or use its KMS key")
        }
        guard login.role != .sibling else {
            guard let change = ownerShape.change(ofSibling: record.name.rawValue, from: current, to: try value()) else {
                return nil
            }
            throw refusal("\(change.phrase) \(subject)")
        }
        let shape = login.role == .follower ? LoginShape(form: .url) : ownerShape
        // Without a login in the current value, any write may be its repair.
        guard shape.holdsLogin(current) else { return nil }
        let value = try value()
        let caughtUp = login.role == .follower ? try self.caughtUp(current, with: login, call) : nil
        guard let change = shape.loginChange(from: current, to: value) else {
            return rule == .keep ? caughtUp.map { shape.keepingLogin(of: $0, in: value) } : nil
        }
        let known = login.role == .owner ? try valueBeforeUncheckedWrite(to: login, call) : caughtUp
        if let known, shape.loginChange(from: known, to: value) == nil { return nil }
        if login.isBound(current) == false, login.isBound(value) == true { return nil }
        let cause = "\(change.phrase) \(subject)"
        guard rule == .keep else { throw refusal(cause) }
        let kept = shape.keepingLogin(of: caughtUp ?? current, in: value)
        guard !kept.hasSameBytes(as: current) else {
            throw refusal(cause + ", and changes nothing else that could be stored")
        }
        guard kept.count <= SecretValueInput.byteCountMax else {
            throw refusal(cause + ", and is too long to hold that login")
        }
        return kept
    }

    private func refusal(_ cause: String) -> APIError { APIError(.loginChange, "The value \(cause).") }

    /// Returns a follower's value with its owner's user and password, if the caller may read those.
    private func caughtUp(_ follower: SecretBytes, with login: OwnedLogin, _ call: Call) throws(APIError)
        -> SecretBytes?
    {
        guard !login.isFinishing, let url = try? DatabaseURL(follower),
            let owner = try call.comparableValue(VersionSelector(label: .current), of: login.owner),
            let ownerLogin = try? login.shape?.read(owner)
        else { return nil }
        return url.follower(of: ownerLogin)
    }

    /// A write that has not passed its check may be undone.
    private func valueBeforeUncheckedWrite(to login: OwnedLogin, _ call: Call) throws(APIError) -> SecretBytes? {
        guard !login.isFinishing, let version = login.rotation.login?.versionBeforeWrite else {
            return nil
        }
        return try call.comparableValue(VersionSelector(id: version), of: login.owner)
    }
}

extension Call {
    /// Whether ``LoginGuard`` lets any value pass for the secret, because its own login is locked out.
    package func isLockedOut(_ secret: SecretTarget) throws(APIError) -> Bool {
        let rotation = try store.runQuery { store in
            try secret.address.flatMap { try store.secrets.record(at: $0) }.flatMap {
                $0.rotation == nil ? nil : try store.rotations.report(of: $0).rotation
            }
        }
        guard let rotation else { return false }
        return try isLockedOut(rotation)
    }

    /// Any write may be the repair of a login that the database refuses.
    fileprivate func isLockedOut(_ rotation: SecretRotation) throws(APIError) -> Bool {
        guard rotation.login?.verdict != .refused else { return true }
        return try store.runQuery { store in
            try store.environment.read { txn in try store.rotations.lockoutCause(of: rotation, at: now, in: txn) }
        } != nil
    }
}

extension OwnedLogin {
    /// Whether a rotation may have written its login to a follower or to the owner, and has not ended yet.
    fileprivate var isFinishing: Bool { rotation.run?.step == .finishSecret }

    /// Whether an owner's value has the server and the user of the binding; nil if there is none.
    fileprivate func isBound(_ value: SecretBytes) -> Bool? {
        guard let bound = rotation.settings?.boundLogin, let function, var shape else { return nil }
        shape.tls = nil
        guard let found = BoundLogin(of: value, shape: shape, kind: function) else { return false }
        return Set(bound.differences(in: found)).isDisjoint(with: [.engine, .server, .user])
    }
}

extension LoginChange {
    fileprivate var phrase: String {
        switch self {
        case .unreadable: "no longer holds"
        case .server: "has another server than"
        case .user: "has another user than"
        case .password: "has another password than"
        case .database: "does not name the database of"
        }
    }
}
