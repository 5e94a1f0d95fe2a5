internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// A secret or a parameter with a value that a person knows and that may still work. Uncertain cases are included.
struct ExposedValue: Sendable {
    /// Ordered from the most certain to the least.
    enum State: String, Codable, CaseIterable, Comparable, Sendable {
        /// The current version has the known value, or has nothing confidential beside it.
        case current
        /// A version with a label that programs can ask for has the known value, such as AWSPENDING.
        case labelled
        /// The database still accepts the previous login: with alternating users, on Valkey, and for a
        /// personal login that no rotation has ended.
        case previousLogin = "previous-login"
        /// The known version is gone, and the value has not changed in the versions that are left.
        case unknown
        /// The current version shares text with a known one, and that text is not known to be harmless.
        case partlyChanged = "partly-changed"
        /// The known version is neither current nor labelled, and the viewer may not have values compared.
        case notCompared = "not-compared"

        static func < (left: Self, right: Self) -> Bool { allCases.prefix { $0 != right }.contains(left) }
    }

    let arn: String
    let account: AccountID
    let name: String
    let state: State
    /// The known versions that cause the exposure.
    let versionIDs: [String]
}

extension ExposedValue {
    /// - Parameter comparesValues: If false, only version IDs and labels decide, so the result reveals nothing about
    ///   the values.
    /// - Returns: Nil if none of the accessed values still works.
    init?(_ accessed: AccessedVersions, of history: ValueHistory, comparesValues: Bool = true) {
        let readable = history.versions.filter { $0.value != nil }
        var known = readable.filter { version in
            accessed.versionIDs.contains(version.id) || accessed.anyVersionUntil.map { version.createdAt <= $0 } == true
        }.map { (version: $0, isSubstitute: false) }
        // The nearest version substitutes for a deleted one, since the person knows no later change either.
        if known.isEmpty || !accessed.versionIDs.isSubset(of: readable.map(\.id)),
            let substitute = readable.last(where: { $0.createdAt <= accessed.lastAccessedAt }) ?? readable.first
        {
            known.append((substitute, true))
        }
        let stateOf = comparesValues ? WorkingValues(of: history).state(of:) : Self.stateByLabels(of:)
        let states = known.compactMap { version, isSubstitute in
            stateOf(version).map { (id: version.id, state: isSubstitute && $0 == .current ? .unknown : $0) }
        }
        guard let state = states.map(\.state).min() else { return nil }
        self.init(
            arn: history.arn, account: history.account, name: history.name, state: state, versionIDs: states.map(\.id))
    }

    private static func stateByLabels(of version: ValueHistory.Version) -> State? {
        if version.isCurrent { return .current }
        return version.labels.contains { $0 != StagingLabel.previous.rawValue } ? .labelled : .notCompared
    }
}

/// The versions of a secret or a parameter whose values work.
private struct WorkingValues {
    private let history: ValueHistory
    private let current: ValueContent?
    private let labelled: [ValueContent]
    private let previousLogins: [ValueLogin]
    /// The versions before a JSON login that still work. Each counts whole, since it may have had any format.
    private let previousVersions: [ValueContent]

    init(of history: ValueHistory) {
        func content(_ version: ValueHistory.Version) -> ValueContent? { ValueContent(version, of: history) }
        let current = history.versions.first(where: \.isCurrent).flatMap(content)
        self.history = history
        self.current = current
        labelled = history.versions
            .filter { !$0.isCurrent && $0.labels.contains { $0 != StagingLabel.previous.rawValue } }.compactMap(content)
        previousLogins = ValueLogin.previous(to: current?.logins ?? [], in: history)
        guard let current, current.password != nil else {
            previousVersions = []
            return
        }
        let previous = history.versions.first(where: \.isPrevious).flatMap(content)
        // Somebody may have written a version by hand since the last change of the alternate user's password.
        let alternate = history.versions.reversed().lazy.compactMap { ValueContent($0, of: history) }.first(
            where: current.alternates)
        previousVersions = [previous, alternate].compactMap { $0 }.filter {
            current.keepsPreviousPassword || $0.username != current.username
        }
    }

    func state(of version: ValueHistory.Version) -> ExposedValue.State? {
        guard let known = ValueContent(version, of: history) else { return nil }
        if current?.isRevealed(by: known) == true { return .current }
        if labelled.contains(where: { $0.isRevealed(by: known) }) { return .labelled }
        if previousLogins.contains(where: known.hasPassword) { return .previousLogin }
        if previousVersions.contains(where: {
            known.password == nil ? known.survives(in: $0) : $0.hasSamePassword(as: known)
        }
        ) {
            return .previousLogin
        }
        return ([current].compactMap { $0 } + labelled).contains(where: known.survives) ? .partlyChanged : nil
    }
}

extension ExposureQueries {
    /// Compares the accessed versions with the resource's current ones. A secret is found by its name, since a
    /// recreated one may have the old value.
    ///
    /// - Returns: Nil if none of the accessed values still works, or the resource does not exist in this region.
    func exposedValue(_ arn: String, _ accessed: AccessedVersions, comparesValues: Bool = true) throws -> ExposedValue?
    {
        // The login is read first: if a rotation ends in between, the result errs on the side of exposure.
        let login = try openPersonalLogin(arn, accessed)
        var history = try valueHistory(of: arn)
        if let key = secretKey(of: arn) { history?.logins = try store.rotations.loginHistory(of: key) }
        if let own = history, let owner = try owner(ofFollower: arn) {
            history = try self.history(own, following: owner)
        }
        var value = history.flatMap { ExposedValue(accessed, of: $0, comparesValues: comparesValues) }
        // The first version of a personal login has only its user name, which every later one repeats.
        if value?.state == .partlyChanged, accessed.versionIDs.isEmpty, try loginKind(of: arn) == .personal {
            value = nil
        }
        return [value, login].compactMap { $0 }.min { $0.state < $1.state }
    }

    func valueHistory(of arn: String) throws -> ValueHistory? {
        try store.environment.read { txn in
            if let key = secretKey(of: arn) {
                guard let record = try store.secrets.record(key, in: txn) else { return nil }
                return try ValueHistory(record, in: store, txn)
            }
            guard let id = ParameterID(arn: arn), let parameter = try store.parameters.decryptedParameter(id, in: txn)
            else { return nil }
            return ValueHistory(parameter, in: store.scope)
        }
    }

    /// Calls ``exposedValue(_:_:comparesValues:)`` for each ARN. One that cannot be read does not stop the others.
    func exposedValues(_ accessed: [String: AccessedVersions], comparesValues: (String) -> Bool) -> (
        values: [String: ExposedValue], unreadableARNs: [String]
    ) {
        var values: [String: ExposedValue] = [:]
        var unreadableARNs: [String] = []
        for (arn, versions) in accessed {
            do { values[arn] = try exposedValue(arn, versions, comparesValues: comparesValues(arn)) } catch {
                unreadableARNs.append(arn)
            }
        }
        return (values, unreadableARNs.sorted())
    }

    func secretKey(of arn: String) -> SecretKey? {
        if case .arn(let secret) = SecretIdentifier(arn, in: store.scope) { secret.secretKey } else { nil }
    }
}
