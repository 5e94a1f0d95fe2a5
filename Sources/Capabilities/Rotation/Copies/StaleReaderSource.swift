package import API
internal import LMDB
internal import Processes
package import RotationClient
package import Secrets
package import State

/// Finds the programs that hold nothing, and have not read a new login yet. The module `Exposure` supplies it.
package protocol StaleReaderSource: Component {
    /// Returns the ARNs of their users and roles, and a phrase for the rest if the search is incomplete. Empty once the
    /// rotation is ten minutes old.
    func readers(after rotation: RecentRotation) async -> [String]
}

/// The last rotation of a secret whose previous login still works.
package struct RecentRotation: Sendable {
    /// The secret, and its followers.
    package let records: [SecretRecord]
    /// From the time at which the previous login became current, if that is known, to the rotation.
    package let period: ClosedRange<Timestamp>
    /// False for a user's own function, whose holders no gate counts.
    package let countsHolds: Bool
}

extension ReplicatedState {
    /// Returns the readers that the secret's next rotation would lock out.
    ///
    /// - Parameter time: If set, returns none unless that rotation is due, so that they delay no login check.
    func staleReaders(of secret: SecretKey, ifDueBy time: Timestamp? = nil) async throws -> [String] {
        guard let source = components(of: (any StaleReaderSource).self).first,
            let rotation = try await runBlocking({ [store] in
                try store.rotations.recentRotation(of: secret, ifDueBy: time)
            })
        else { return [] }
        return await source.readers(after: rotation)
    }

    /// Returns what keeps the scheduler from starting the secret's next rotation. It is for operators.
    package func obstacles(toRotationOf secret: SecretKey) async throws -> RotationObstacles {
        let holds = await holds()
        var use =
            try await runBlocking { [loginUses, store] in
                let login = try store.secrets.record(at: SecretAddress(key: secret)).map(store.rotations.rotatingLogin)
                return login?.shape == nil ? nil : try loginUses?.use(of: secret, planned: nil, holds: holds)
            } ?? LoginUse()
        use.readers = try await staleReaders(of: secret)
        return use.dependants(for: use.purpose).obstacles(namingHolders: true)
    }
}

extension LoginDependants {
    func obstacles(namingHolders: Bool) -> RotationObstacles {
        RotationObstacles(
            phrases: phrases(namingHolders: namingHolders),
            areOnlyReaders: !readers.isEmpty && copies.isEmpty && holders.isEmpty && isComplete)
    }
}

extension RotationQueries {
    /// A user's own function has no database kind, and a shared login.
    func functionKinds(of rotation: SecretRotation) throws -> (database: DatabaseFunctionKind?, login: LoginKind?) {
        try store.environment.read { txn in
            (try databaseFunctionKind(of: rotation, in: txn), try loginKind(of: rotation, in: txn))
        }
    }

    /// Returns nil unless the next rotation has yet to begin, and may end a previous login.
    fileprivate func recentRotation(of secret: SecretKey, ifDueBy time: Timestamp?) throws -> RecentRotation? {
        guard let record = try store.secrets.record(at: SecretAddress(key: secret)), record.unfinishedVersion == nil
        else { return nil }
        let rotation = try report(of: record).rotation
        let (kind, loginKind) = try functionKinds(of: rotation)
        guard let end = rotation.lastRotatedAt, rotation.run == nil, rotation.owedEnding?.isForced != true,
            rotation.login?.holdsRotation != true,
            time.map({ rotation.nextTryAt(secret: record.number) ?? $0.adding(days: 1) <= $0 }) != false,
            kind == .addsLogin || kind == nil && loginKind == .shared && rotation.owedEnding?.oldLogin == .previous
        else { return nil }
        let start = rotation.events.last { $0.kind == .succeeded && $0.at < end }?.at
        return RecentRotation(
            records: [record] + (try followers(of: record)), period: (start ?? end.adding(days: -30))...end,
            countsHolds: kind != nil)
    }
}
