internal import API
internal import Access
internal import Crypto
internal import Encodings
internal import LMDB
internal import ParameterStore
internal import Policies
internal import Secrets
internal import State
internal import Synchronization

/// One call of ``HoldSecrets``. It keeps the call, so that the caller's rights can be checked again.
final class HoldStatement: Sendable {
    /// The holds that have been found to be readable in one pass.
    struct Allowed: Hashable {
        let owner: String
        let versions: [Hold.Version]
    }

    /// Derived from the owner and the hold's ID, so that no caller reaches another's hold.
    let key: UInt128
    /// The user, role or person. It stays the same when a session is renewed.
    let owner: String
    /// Has only the versions that the caller could read. Without any, the statement is a release.
    let hold: Hold
    let time = ContinuousClock.now
    let call: Call
    /// The readable versions, and the log index as of which they were found.
    private let lastCheck: Mutex<(index: UInt64, versions: [Hold.Version])>

    init(_ input: HoldSecrets.Input, _ call: Call) throws(APIError) {
        let principal = call.principal
        let session = principal.session
        owner = "\(principal.ownerID) \(session?.signIn?.personName ?? "")"
        key = Self.key(id: input.id, owner: owner)
        var call = call
        // Checking a right is no read.
        call.state.audit = nil
        self.call = call
        let index = call.services.state.applier.visibleIndex
        let permissions = try call.services.authorizer.permissions(of: call)
        // A rotation function's session ends with its step, which only the leader knows.
        let versions = principal.runnerClaim == nil ? try call.readable(input.versions, by: permissions) : []
        lastCheck = Mutex((index, versions))
        hold = Hold(
            host: input.host, program: input.program, caller: principal.arn,
            callerKind: principal.isSignedIn ? .person : session?.job != nil ? .job : .application,
            followsAtOnce: input.followsAtOnce, versions: versions)
    }

    /// Stands for all statements of one owner that a limit has refused, since their programs run all the same.
    ///
    /// - Parameter earlier: Returns the statement that has done so until now.
    init(refused: HoldStatement, earlier: (_ key: UInt128) -> HoldStatement?) {
        (owner, call) = (refused.owner, refused.call)
        key = Self.key(id: "refused", owner: owner)
        let stated = Set(refused.hold.versions)
        let others = earlier(key)?.hold.versions.filter { !stated.contains($0) } ?? []
        hold = Hold(
            host: Hold.otherHosts, program: "(programs past the limit of holds)", caller: refused.hold.caller,
            callerKind: refused.hold.callerKind, followsAtOnce: false,
            versions: Array((refused.hold.versions + others).prefix(HoldSecrets.versionsMax)))
        lastCheck = Mutex((0, []))
    }

    private static func key(id: String, owner: String) -> UInt128 {
        SHA256.hash(Array((id + owner).utf8).span.bytes).withUnsafeBytes { $0.loadUnaligned(as: UInt128.self) }
    }

    /// Returns the versions that the caller may still read.
    ///
    /// - Parameter allowed: Lets one evaluation of a secret's or key's policy stand for all replicas until they renew.
    ///   After a change of any account, each is evaluated.
    /// - Throws: A failure of this node, which says nothing about the caller.
    func currentVersions(allowed: inout Set<Allowed>) throws(APIError) -> [Hold.Version] {
        let applier = call.services.state.applier
        let index = applier.visibleIndex
        let last = lastCheck.withLock { $0 }
        let call = call.withCurrentTime()
        guard !hold.versions.isEmpty, call.sessionMillisecondsLeft != 0 else { return [] }
        guard last.index < index else { return last.versions }
        var versions = hold.versions
        let whole = Allowed(owner: owner, versions: versions)
        do throws(APIError) {
            try call.requireValidSession()
            if last.index < applier.accountChangeIndex || last.versions != versions || !allowed.contains(whole) {
                versions = try call.readable(versions, by: try call.services.authorizer.permissions(of: call))
                if versions == hold.versions { allowed.insert(whole) }
            }
        } catch {
            guard error.code == APIError.unrecognizedClient.code else { throw error }
            versions = []
        }
        lastCheck.withLock { $0 = (index, versions) }
        return versions
    }
}

extension Call {
    /// Keeps the versions of the items that the caller may read, under their ARNs in this region.
    ///
    /// It asks about the item as it is now. A holder that may read only the current version must go on holding that
    /// version when it has become the previous one. A program outlives a deleted item too, for which the right to read
    /// its name decides.
    fileprivate func readable(_ versions: [Hold.Version], by permissions: CallerPermissions) throws(APIError)
        -> [Hold.Version]
    {
        var readable: [Hold.Version] = []
        for version in versions {
            let call = try addressing(version.arn)
            var arn = version.arn
            if let failover = call.failover, let parsed = ARN(arn), parsed.region == failover.region.name {
                arn = parsed.inRegion(region)
            }
            if try call.mayRead(arn, by: permissions) { readable.append(Hold.Version(arn: arn, id: version.id)) }
        }
        return readable
    }

    private func mayRead(_ arn: String, by permissions: CallerPermissions) throws(APIError) -> Bool {
        if let id = ParameterID(arn: arn) {
            guard id.account == account, id.arn(in: services.scope) == arn,
                try items.includes(ItemSelector(.parameter, id.resource))
            else { return false }
            return try mayReadCurrentValue(of: id, by: permissions)
        }
        guard let address = (try? target(arn))?.address, let row = WatchedSecrets.key(of: address.key.resource) else {
            return false
        }
        let secret = try store.runQuery { store in
            try store.environment.read { txn in try WatchedSecrets.change(at: row, in: store, txn) }
        }
        guard let secret, secret.arn.description == arn else {
            guard address.key.account == account, let suffix = address.suffix,
                services.scope.arn(account: account, SecretReference(name: address.key.name, suffix: suffix))
                    .description == arn, try items.includes(ItemSelector(.secret, address.key.resource))
            else { return false }
            return try AccessCheck(self, permissions, on: .secret(.missing(address), id: arn)) { _ in nil }
                .isAllowed(.getSecretValue)
        }
        guard try items.includes(change: secret) else { return false }
        return try secret.filterReadable(by: permissions, self) != nil
    }

    func item(of version: Hold.Version) -> ItemSelector? {
        ParameterID(arn: version.arn).map { ItemSelector(.parameter, $0.resource) }
            ?? key(ofSecret: version.arn).map { ItemSelector(.secret, $0) }
    }
}
