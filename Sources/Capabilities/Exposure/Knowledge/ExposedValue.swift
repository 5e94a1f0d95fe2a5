internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

/// A secret or a parameter of which somebody knows a value that may still work. In doubt, a value counts as working.
struct ExposedValue: Sendable {
    /// Ordered from the most certain to the least.
    enum State: String, Codable, CaseIterable, Comparable, Sendable {
        /// The current version has the known value, or has nothing confidential beside it.
        case current
        /// A version with a label that programs can ask for has the known value, such as AWSPENDING.
        case labelled
        /// The database still accepts the previous login: with alternating users, and on Valkey.
        case previousLogin = "previous-login"
        /// The known version is gone, and the value has not changed in the versions that are left.
        case unknown
        /// The current version shares some confidential parts with a known one.
        case partlyChanged = "partly-changed"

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
    /// - Returns: Nil if nothing that was seen still works.
    init?(_ sighting: Sighting, of history: ValueHistory) {
        let readable = history.versions.filter { $0.value != nil }
        var known = readable.filter { version in
            sighting.versionIDs.contains(version.id) || sighting.anyVersionUntil.map { version.createdAt <= $0 } == true
        }.map { (version: $0, isStandIn: false) }
        // The nearest version stands in for one that is gone: what has changed since then is not known either.
        if known.isEmpty || !sighting.versionIDs.isSubset(of: readable.map(\.id)),
            let standIn = readable.last(where: { $0.createdAt <= sighting.lastSeenAt }) ?? readable.first
        {
            known.append((standIn, true))
        }
        let working = WorkingValues(of: history)
        let states = known.compactMap { version, isStandIn in
            working.state(of: version).map { (id: version.id, state: isStandIn && $0 == .current ? .unknown : $0) }
        }
        guard let state = states.map(\.state).min() else { return nil }
        self.init(
            arn: history.arn, account: history.account, name: history.name, state: state, versionIDs: states.map(\.id))
    }
}

/// The versions of a secret or a parameter whose values work.
private struct WorkingValues {
    private let current: ValueContent?
    private let labelled: [ValueContent]
    private let previousLogins: [ValueContent]

    init(of history: ValueHistory) {
        let previousLabel = StagingLabel.previous.rawValue
        let current = history.versions.first(where: \.isCurrent).flatMap(ValueContent.init)
        self.current = current
        labelled = history.versions.filter { !$0.isCurrent && $0.labels.contains { $0 != previousLabel } }
            .compactMap(ValueContent.init)
        guard let current, current.password != nil else {
            previousLogins = []
            return
        }
        let previous = history.versions.first { $0.labels.contains(previousLabel) }.flatMap(ValueContent.init)
        // Somebody may have written a version by hand since the last change of the alternate user's password.
        let alternate = history.versions.reversed().lazy.compactMap(ValueContent.init).first(where: current.alternates)
        previousLogins = [previous, alternate].compactMap { $0 }.filter {
            current.keepsPreviousPassword || $0.username != current.username
        }
    }

    func state(of version: ValueHistory.Version) -> ExposedValue.State? {
        guard let known = ValueContent(version) else { return nil }
        if current?.isRevealed(by: known) == true { return .current }
        if labelled.contains(where: { $0.isRevealed(by: known) }) { return .labelled }
        if known.password != nil, previousLogins.contains(where: { $0.password == known.password }) {
            return .previousLogin
        }
        let sharesParts = ([current].compactMap { $0 } + labelled).contains { !$0.parts.isDisjoint(with: known.parts) }
        return sharesParts ? .partlyChanged : nil
    }
}

extension StateStore {
    /// Compares what was seen with what the resource holds now. A secret is found by its name, since one that was
    /// created again may have the old value.
    ///
    /// - Returns: Nil if nothing that was seen still works, or the resource does not exist in this region.
    func exposedValue(_ arn: String, _ sighting: Sighting) throws -> ExposedValue? {
        let history: ValueHistory? = try environment.read { txn in
            if let key = secretKey(of: arn) {
                guard let record = try record(key, in: txn) else { return nil }
                return try ValueHistory(record, in: self, txn)
            }
            guard let id = parameterID(of: arn), let parameter = try decryptedParameter(id, in: txn) else { return nil }
            return ValueHistory(parameter, in: scope)
        }
        return history.flatMap { ExposedValue(sighting, of: $0) }
    }

    func secretKey(of arn: String) -> SecretKey? {
        if case .arn(let secret) = SecretIdentifier(arn, in: scope) { secret.secretKey } else { nil }
    }

    private func parameterID(of arn: String) -> ParameterID? {
        let fields = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard fields.count == 6, fields[2] == "ssm", let account = AccountID(String(fields[4])),
            let name = try? ParameterName(String(fields[5].trimmingPrefix("parameter")))
        else { return nil }
        return ParameterID(account: account, name: name)
    }
}
