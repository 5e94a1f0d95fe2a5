internal import CommandLine
package import LMDB
internal import API
internal import Processes
package import Secrets
package import State

/// Marks a rotation that was enabled at the former primary when another region took the secret over. The rotation is
/// disabled, and keeps the ARN of the former primary's function, until it is resumed. Since level `.v0_10`.
package struct Dormancy: Equatable, Sendable {
    package enum Role: UInt8, Sendable {
        /// The secret's primary is here, so the rotation can be resumed.
        case primary = 0
        /// The secret is a replica, which mirrors its primary's dormancy.
        case replica = 1
        /// Another region has taken the secret over. Records that it was rotated, in case its primary returns here.
        case takenOver = 2
    }

    var account: AccountID
    /// Names the secret, since a dormant rotation has neither an alarm nor an invocation.
    var secret: SecretReference
    var role: Role
    var since: Timestamp
}

extension Dormancy {
    init(of record: SecretRecord, role: Role, since: Timestamp) {
        self.init(account: record.account, secret: record.reference, role: role, since: since)
    }
}

extension SecretRotation {
    package var isEnabledOrDormant: Bool { settings?.isEnabled == true || dormancy != nil }

    /// False for a secret that was taken over, since its new primary may have resumed the rotation.
    package var isDormant: Bool { dormancy != nil && dormancy?.role != .takenOver }
}

extension Transition {
    /// Marks the stopped rotation of a secret whose primary has just moved.
    package mutating func markRotationDormant(
        of record: SecretRecord, as role: Dormancy.Role, in txn: inout WriteTransaction
    ) throws {
        let originalRotation = try store.rotations.rotation(of: record, in: txn)
        var rotation = originalRotation
        rotation.dormancy = Dormancy(of: record, role: role, since: mutation.at)
        try save(rotation, of: record, replacing: originalRotation, in: &txn)
    }

    /// Resumes the rotation of a secret that a switch-over has just moved here. No rotation was under way or held,
    /// so the check of its login holds none here. It only finds a lockout again, which no delivery carries.
    package mutating func resumeSwitchedRotation(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        let originalRotation = try store.rotations.rotation(of: record, in: txn)
        var rotation = originalRotation
        var record = record
        rotation.dormancy = Dormancy(of: record, role: .primary, since: mutation.at)
        try resumeDormant(&rotation, of: &record, checksLogin: false, prefersOwnFunction: false, in: &txn)
        if try store.rotations.watchesLogin(of: rotation, at: mutation.level, in: txn) {
            rotation.recordWrite(to: record.reference, replacing: nil, at: mutation.at)
        }
        try save(rotation, of: record, replacing: originalRotation, in: &txn)
    }

    /// Applies ``RotationCommand/resumeDormant(checksLogin:prefersOwnFunction:)``.
    mutating func resumeDormant(
        _ rotation: inout SecretRotation, of record: inout SecretRecord, checksLogin: Bool, prefersOwnFunction: Bool,
        in txn: inout WriteTransaction
    ) throws {
        guard rotation.dormancy?.role == .primary, let source = rotation.functionSource,
            source.key.account == record.account,
            try activateFunction(source, prefersOwnFunction: prefersOwnFunction, in: &txn)
        else { return }
        let function = FunctionARN(source.key, in: store.scope).description
        rotation.dormancy = nil
        rotation.settings?.function = function
        rotation.settings?.isEnabled = true
        rotation.continueSchedule(valueWrittenAt: record.version(labelled: .current)?.createdAt, at: mutation.at)
        if checksLogin { try requestLoginCheck(&rotation, of: record, in: txn) }
        // Finishes an interrupted rotation, since the database may already have its password.
        if rotation.run == nil, let token = record.unfinishedVersion {
            rotation.beginRotation(token, by: function, of: &record, at: mutation.at)
        }
    }
}

extension RotationQueries {
    /// Returns the rotations of a kind of ``RotationGroup``, except those of secrets that are scheduled for deletion.
    func dormant(_ kind: RotationGroup.Kind = .dormant) throws -> [(arn: SecretARN, rotation: SecretRotation)] {
        // Copies the entries, so that the scan does not hold the lock of the table's indexes.
        let groups = try store.withIndex(RotationGroup.self) { index, _ in index.entries.filter { $0.key.kind == kind }
        }
        return try store.environment.read { txn in
            var rotations: [(arn: SecretARN, rotation: SecretRotation)] = []
            for (group, entries) in groups {
                for entry in entries {
                    guard let (rotation, arn) = try rotationWithARN(row: entry.key, of: group.account, in: txn),
                        try store.secrets.record(SecretKey(account: arn.account, name: arn.reference.name), in: txn)?
                            .deletion == nil
                    else { continue }
                    rotations.append((arn, rotation))
                }
            }
            return rotations
        }
    }
}

/// The result of ``StateHandle/resumeDormantRotations(prefersOwnFunctions:)``.
package struct DormancyReport {
    /// A rotation that is still dormant.
    package struct Problem: Codable, Sendable {
        package let arn: String
        package let detail: String
    }

    /// A function that resumed rotations run.
    package struct Function: Codable, Sendable {
        package let arn: String
        package let role: String
        package let handler: String
        package let codeSha256: String
    }

    package var resumedCount = 0
    package var functions: [Function] = []
    package var problems: [Problem] = []
}

extension StateHandle {
    /// Enables every dormant rotation that has a function here, and requests a check of its login. Safe to repeat.
    ///
    /// - Returns: Nil if no rotation was dormant.
    package func resumeDormantRotations(prefersOwnFunctions: Bool) async throws -> DormancyReport? {
        let (rotations, reasons) = try await runBlocking { [store] in
            let rotations = try store.rotations.dormant()
            var reasons: [RegionalFunctionKey?: String] = [nil: "Its function's ARN is not valid."]
            for source in Set(rotations.compactMap(\.rotation.functionSource)) {
                reasons[source] = try store.rotations.reasonCannotResume(
                    with: source, prefersOwnFunction: prefersOwnFunctions)
            }
            return (rotations, reasons)
        }
        guard !rotations.isEmpty else { return nil }
        let resumable = rotations.filter { reasons[$0.rotation.functionSource] == nil }
        let command = RotationCommand.resumeDormant(checksLogin: true, prefersOwnFunction: prefersOwnFunctions)
        guard await propose(command, for: resumable.map(\.arn)) else {
            throw CommandFailure(
                "the cluster did not resume every rotation; see 'conclave status', and run this command again")
        }
        await waitUntilVisible()
        return try await runBlocking { [store] in
            var report = DormancyReport()
            report.problems = try store.rotations.dormant().map {
                let reason = reasons[$0.rotation.functionSource] ?? "The secret or its function has just changed."
                return .init(arn: "\($0.arn)", detail: reason)
            }.sorted { $0.arn < $1.arn }
            let remaining = Set(report.problems.map(\.arn))
            let resumed = resumable.filter { !remaining.contains("\($0.arn)") }
            report.resumedCount = resumed.count
            for key in Set(resumed.compactMap(\.rotation.functionSource?.key)).sorted() {
                guard let function = try store.functions.function(FunctionARN(key, in: store.scope)) else { continue }
                report.functions.append(
                    .init(
                        arn: function.arn.description, role: function.content.role, handler: function.content.handler,
                        codeSha256: function.content.codeHash))
            }
            return report
        }
    }
}
