package import API
package import AWSClient
internal import Access
package import Crypto
internal import Keyring
internal import State

extension LoginRule {
    /// - Parameter rules: Those that the operation takes.
    package init?(reading members: inout Members, oneOf rules: [LoginRule] = allCases) {
        var shape = StringShape(oneOf: rules.map(\.rawValue))
        shape.isSensitive = true
        guard let text = members.optional("Login", shape) else { return nil }
        self.init(rawValue: text)
    }
}

/// Puts writes that have the member `Login` before the ``ValueGuard``.
extension Call {
    /// What a write would make current.
    package enum NextValue: Sendable {
        /// A new version; `id` is the request's token.
        case new(SecretBytes, id: String?)
        /// An existing version, provided that `replacing` is current.
        case version(VersionID, replacing: VersionID?)
    }

    package func isGuarded(_ record: SecretRecord) throws(APIError) -> Bool { try valueGuard(of: record) != nil }

    /// Returns the call that must make the write, and the value to store instead, if there is one.
    ///
    /// From level `.v0_14` on, `apply` refuses that call's write once another version is current than the one that was
    /// compared. The whole call then runs again.
    package func guarding(_ next: NextValue, by rule: LoginRule, for target: SecretTarget) throws(APIError) -> Reply<
        (call: Call, replacement: SecretBytes?)
    > {
        try whenCurrent().flatMap { call throws(APIError) in
            try call.find(target).map { record throws(APIError) in
                // The write itself refuses a secret that is missing, deleted or a replica.
                guard let record, record.deletion == nil, record.primaryRegion == nil,
                    let current = record.version(labelled: .current)?.id,
                    let valueGuard = try call.valueGuard(of: record)
                else { return (call, nil) }
                let pinned = try call.pinning(current, of: record)
                switch next {
                case .new(let bytes, let id):
                    // A repeated request must yield its first value, although that no longer differs from the current one.
                    let isRepeated = rule == .keep && id == current.rawValue
                    let value = isRepeated ? try call.storedValue(current, of: record) : bytes
                    let replacement = try valueGuard.check({ value }, by: rule, for: record, call)
                    return (pinned, isRepeated ? value : replacement)
                case .version(let id, let replaced):
                    // `apply` ignores a move to the current version, and refuses one from another.
                    guard id != current, replaced == current else { return (pinned, nil) }
                    _ = try valueGuard.check(
                        { () throws(APIError) in try call.storedValue(id, of: record) }, by: rule, for: record, call)
                    return (pinned, nil)
                }
            }
        }
    }

    /// Returns a value for a guard to compare with; nil if the caller may not read it, since a comparison would let them
    /// test guesses. The caller does not receive the value, so the audit trail records no read.
    package func comparableValue(_ selector: VersionSelector, of record: SecretRecord) throws(APIError) -> SecretBytes?
    {
        var call = self
        call.state.audit = nil
        let permissions = try services.authorizer.permissions(of: call)
        do throws(APIError) {
            return try call.value(ofSecret: arn(of: record).description, selector, permissions).bytes
        } catch {
            guard error.code.jsonForm.status < 500 else { throw error }
            return nil
        }
    }

    private func valueGuard(of record: SecretRecord) throws(APIError) -> (any ValueGuard)? {
        let guards = services.state.components(of: (any ValueGuard).self)
        return try store.runQuery { store in try guards.first { try $0.applies(to: record, in: store) } }
    }

    /// Needs only the version's key, since whoever may move the label can make the version current anyway.
    private func storedValue(_ id: VersionID, of record: SecretRecord) throws(APIError) -> SecretBytes {
        let address = SecretAddress(key: record.key, suffix: record.suffix)
        guard
            case .success(let stored) = try store.runQuery({
                try $0.secrets.value(at: address, VersionSelector(id: id))
            })
        else { throw APIError(StoreFailure.versionNotFound(id)) }
        let material = try material(of: stored.version)
        return try store.runQuery { try $0.secrets.valueCipher.plaintext(of: stored, under: material) }
    }

    private func pinning(_ current: VersionID, of record: SecretRecord) throws(APIError) -> Call {
        guard try store.runQuery({ try $0.level() }) >= .v0_14 else { return self }
        let address = SecretAddress(key: record.key, suffix: record.suffix)
        guard let fingerprint = try store.runQuery({ try $0.secrets.accessAttributes(of: address) })?.fingerprint,
            state.permit?.resourceFingerprint ?? fingerprint == fingerprint
        else { throw .accessChanged }
        // A root may have no permit yet. One without account revisions would mark a restoration.
        let basis = try services.authorizer.permissions(of: self).basis
        var call = self
        call.state.permit = Permit(
            accountRevisions: state.permit?.accountRevisions ?? [basis],
            resourceFingerprint: fingerprint.including(currentVersion: current))
        return call
    }
}
