package import LMDB
internal import Processes
package import Secrets
package import State

/// Marks a rotation that was enabled at the former primary when another region took the secret over. The rotation is
/// disabled, and keeps the ARN of the former primary's function, until it is resumed. Since level `.v0_10`.
struct Dormancy: Equatable, Sendable {
    var account: AccountID
    /// Names the secret, since a dormant rotation has neither an alarm nor an invocation.
    var secret: SecretReference
    /// Whether the secret is a replica, which only mirrors its primary's dormancy.
    var isReplica: Bool
    var since: Timestamp
}

extension Dormancy {
    init(of record: SecretRecord, isReplica: Bool, since: Timestamp) {
        self.init(account: record.account, secret: record.reference, isReplica: isReplica, since: since)
    }
}

extension SecretRotation {
    package var isEnabledOrDormant: Bool { settings?.isEnabled == true || dormancy != nil }
}

extension Transition {
    /// Marks the stopped rotation of a secret that this region has just taken over.
    package mutating func markRotationDormant(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        let originalRotation = try store.rotation(of: record, in: txn)
        var rotation = originalRotation
        rotation.dormancy = Dormancy(of: record, isReplica: false, since: mutation.at)
        try save(rotation, of: record, replacing: originalRotation, in: &txn)
    }

    /// Resumes the rotation of a secret that a switch-over has just moved here. Its login needs no check, since no
    /// rotation was under way or held.
    package mutating func resumeSwitchedRotation(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        let originalRotation = try store.rotation(of: record, in: txn)
        var rotation = originalRotation
        var record = record
        try resumeDormant(&rotation, of: &record, checksLogin: false, in: &txn)
        try save(rotation, of: record, replacing: originalRotation, in: &txn)
    }

    /// Applies ``RotationCommand/resumeDormant(checksLogin:)``.
    mutating func resumeDormant(
        _ rotation: inout SecretRotation, of record: inout SecretRecord, checksLogin: Bool,
        in txn: inout WriteTransaction
    ) throws {
        guard rotation.dormancy?.isReplica == false, let source = rotation.functionSource,
            source.key.account == record.account, try activateFunction(source, in: &txn)
        else { return }
        let function = FunctionARN(source.key, in: store.scope).description
        rotation.dormancy = nil
        rotation.settings?.function = function
        rotation.settings?.isEnabled = true
        // Continues the former primary's schedule, so that repeated takeovers do not postpone the rotation.
        var scheduleStart = rotation.lastRotatedAt ?? mutation.at
        if rotation.settings?.schedule?.isRateInDays == true, let current = record.version(labelled: .current) {
            scheduleStart = max(scheduleStart, current.createdAt)
        }
        rotation.scheduleNextWindow(after: scheduleStart)
        if checksLogin { try requestLoginCheck(&rotation, of: record, in: txn) }
        // Finishes an interrupted rotation, since the database may already have its password.
        if rotation.run == nil, let token = record.unfinishedVersion {
            rotation.beginRotation(token, by: function, of: &record, at: mutation.at)
        }
    }
}

extension StateStore {
    /// Returns the dormant rotations of the secrets whose primary is here.
    func dormantRotations() throws -> [(arn: SecretARN, function: FunctionSource?)] {
        try withIndex(RotationGroup.self) { index, txn in
            var rotations: [(arn: SecretARN, function: FunctionSource?)] = []
            for (group, entries) in index.entries where group.kind == .dormant {
                for entry in entries {
                    if let (rotation, arn) = try rotationWithARN(row: entry.key, of: group.account, in: txn) {
                        rotations.append((arn, rotation.functionSource))
                    }
                }
            }
            return rotations
        }
    }

    /// Says why a dormant rotation cannot be resumed; nil if it can.
    func resumeObstacle(for source: FunctionSource?, in txn: borrowing ReadTransaction) throws -> String? {
        guard let source else { return "Its function's ARN is not valid." }
        guard try function(source.key, in: txn) == nil else { return nil }
        guard let copy = try functionCopy(source, in: txn) else {
            return "This region has no function '\(source.key.name)', and no copy of it. Create the function."
        }
        return copy.content.missingKeyName.map {
            "The copy of the function '\(source.key.name)' lacks its variables, which need the KMS key \($0). Create the function."
        }
    }
}

extension StateHandle {
    /// Enables every dormant rotation whose function, or a copy of it, is in this region. Safe to repeat.
    ///
    /// - Parameter checkingLogins: Whether each rotation waits until its login is known to work.
    /// - Returns: The number of dormant rotations that were found, or nil if the cluster did not accept every command.
    @discardableResult
    package func resumeDormantRotations(checkingLogins: Bool) async throws -> Int? {
        try await catchUp()
        let secrets = try await runBlocking { [store] in try store.dormantRotations().map(\.arn) }
        guard await propose(.resumeDormant(checksLogin: checkingLogins), for: secrets) else { return nil }
        await waitUntilVisible()
        return secrets.count
    }
}
