package import Access
internal import Crypto
internal import Identities
internal import Keyring
package import Logging
internal import State
internal import Threads

/// Access keys for the verifier of requests: those of accounts and users from the replicated state, with their secrets unwrapped, and those of
/// sessions, which their tokens tell.
///
/// What was found is good until somebody changes who may do what (``Applier/accountIndex``), so a key that was deactivated ends at once. That
/// there is no key of an id is remembered, too, and finding it out costs about what unwrapping a secret does: the time of an answer shall not tell
/// which keys exist (threat model N31). Safe from any thread.
package final class AccessKeyDirectory: Sendable {
    /// Most entries kept; when there are more, all are dropped and looked up again.
    static let entriesMax = 1_024

    private struct Entry {
        /// nil: there is none.
        var key: AccessKey?
        var accountIndex: UInt64
    }

    private let services: Services
    private let logger: Logger
    private let known = SharedCache<String, Entry>(countMax: entriesMax)
    /// Apart, so that made-up ids push no real key out.
    private let absent = SharedCache<String, Entry>(countMax: entriesMax)
    /// Unwrapped in place of a secret that does not exist, with keys of its own: the cluster's come and go.
    private let decoy: [UInt8]
    private let decoyKeys = Keyring.forTesting()
    private static let decoyID = "decoy"
    private static let decoyAccount = "000000000000"

    private var store: StateStore { services.state.store }

    /// - Parameter logger: For a key that cannot be read or unwrapped.
    package init(_ services: Services, logger: Logger) {
        self.services = services
        self.logger = logger
        decoy = decoyKeys.wrapCredential(SecretBytes.random(count: 40), accessKeyID: Self.decoyID, account: Self.decoyAccount)
    }

    /// The key of that id, active or not; `nil` if there is none or it cannot be read now.
    ///
    /// - Parameter sessionToken: What the request brings along; a temporary key is nothing without it.
    package func find(_ id: String, sessionToken: String? = nil) -> AccessKey? {
        if id.hasPrefix(AccessKey.temporaryPrefix) { return sessionToken.flatMap { findTemporary(id, token: $0) } }
        let index = services.state.applier.accountIndex
        func isCurrent(_ entry: Entry) -> Bool { entry.accountIndex == index }
        if let entry = known.value(for: id, where: isCurrent) ?? absent.value(for: id, where: isCurrent) { return entry.key }
        do {
            let (key, appliedIndex) = try read(id)
            // What is applied may not be committed yet, and then this was read from before it.
            guard appliedIndex >= index else { return key }
            (key == nil ? known : absent).removeValue(for: id)
            (key == nil ? absent : known).insert(Entry(key: key, accountIndex: index), for: id)
            return key
        } catch {
            logger.error("an access key could not be read", metadata: ["error": "\(error)"])
            return nil
        }
    }

    private func findTemporary(_ id: String, token: String) -> AccessKey? {
        do { return try services.sessionKeys.tokens().open(token, of: id) } catch {
            logger.error("the keys of session tokens could not be read", metadata: ["error": "\(error)"])
            return nil
        }
    }

    /// - Returns: The key, and what the state that shows it has applied.
    private func read(_ id: String) throws -> (key: AccessKey?, appliedIndex: UInt64) {
        let (stored, appliedIndex) = try store.currentAccessKey(id)
        if let stored {
            let principal = Principal(rootOf: stored.account.description, accessKeyID: id, partition: store.scope.partition)
            let account = try services.identities.account(stored.account)
            let isActive = stored.isActive && account?.identities.isDisabled != true
            return (try unwrap(stored.wrappedSecret, of: principal, isActive: isActive), min(appliedIndex, account?.appliedIndex ?? appliedIndex))
        }
        if let account = AccessKeyID.account(of: id).flatMap({ AccountID($0) }), let known = try services.identities.account(account),
            let key = known.identities.signingKey(id)
        {
            let user = Principal.User(id: key.user.id, name: key.user.name, path: key.user.path)
            let principal = Principal(.user(user), in: account.description, accessKeyID: id, partition: store.scope.partition)
            let isActive = key.isActive && !known.identities.isDisabled
            return (try unwrap(key.wrappedSecret, of: principal, isActive: isActive), min(appliedIndex, known.appliedIndex))
        }
        let decoy = decoy
        _ = try decoyKeys.unwrapCredential(decoy.span.bytes, accessKeyID: Self.decoyID, account: Self.decoyAccount)
        return (nil, appliedIndex)
    }

    private func unwrap(_ wrapped: [UInt8], of principal: Principal, isActive: Bool) throws(KeyringError) -> AccessKey {
        let secret = try store.keyring.unwrapCredential(wrapped.span.bytes, accessKeyID: principal.accessKeyID, account: principal.account)
        // Wrapping is salted, so another secret, or the same one stored again, has another hash: a generation that never repeats.
        let state = wrapped + [isActive ? 1 : 0] + principal.arn.utf8
        let generation = SHA256.hash(state.span.bytes).bytes.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return AccessKey(secret: secret, of: principal, isActive: isActive, generation: generation)
    }
}
