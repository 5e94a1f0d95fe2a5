package import Access
internal import Crypto
internal import Identities
internal import Keyring
package import Logging
internal import State
internal import Threads

/// Looks up access keys for signature verification. Root and user keys come from the replicated state, with their
/// secrets unwrapped; session keys come from their tokens.
///
/// Results are cached until permissions change (``Applier/accountChangeIndex``), so deactivating a key takes effect
/// immediately. Misses are cached too, and a miss costs about as much as unwrapping a secret, so that response times do
/// not reveal which keys exist (threat model N31). Thread-safe.
package final class AccessKeyCache: Sendable {
    /// The maximum number of cached unknown IDs.
    private static let missCountMax = 1_024

    private struct Entry {
        /// Nil if no key has this ID.
        var key: AccessKey?
        var accountChangeIndex: UInt64
    }

    private let services: Services
    private let logger: Logger
    private let keyCache = SharedCache<String, Entry>(countMax: Principal.cachedCountMax)
    /// Misses have a separate cache, so that made-up IDs cannot evict real keys.
    private let missCache = SharedCache<String, Entry>(countMax: missCountMax)
    /// A dummy secret that is unwrapped on a miss, to equalize timing. It has its own keyring, because the cluster's
    /// keys get rotated.
    private let decoy: [UInt8]
    private let dummyKeyring = Keyring.forTesting()
    private static let dummyKeyID = "decoy"
    private static let dummyAccount = "000000000000"

    private var store: StateStore { services.state.store }

    /// - Parameter logger: Reports keys that cannot be read or unwrapped.
    package init(_ services: Services, logger: Logger) {
        self.services = services
        self.logger = logger
        decoy = dummyKeyring.wrapCredential(
            SecretBytes.random(count: 40), accessKeyID: Self.dummyKeyID, account: Self.dummyAccount)
    }

    /// Returns the key with this ID, active or not; `nil` if it does not exist or cannot be read now.
    ///
    /// - Parameter sessionToken: The request's session token, which a temporary key requires.
    package func find(_ id: String, sessionToken: String? = nil) -> AccessKey? {
        if id.hasPrefix(AccessKey.temporaryPrefix) { return sessionToken.flatMap { findTemporary(id, token: $0) } }
        let accountChangeIndex = services.state.applier.accountChangeIndex
        func isCurrent(_ entry: Entry) -> Bool { entry.accountChangeIndex == accountChangeIndex }
        if let entry = keyCache.value(for: id, where: isCurrent) ?? missCache.value(for: id, where: isCurrent) {
            return entry.key
        }
        do {
            let (key, appliedIndex) = try read(id)
            // An applied change may not be committed yet. The key was then read from the older state, so do not cache
            // it.
            guard appliedIndex >= accountChangeIndex else { return key }
            (key == nil ? keyCache : missCache).removeValue(for: id)
            (key == nil ? missCache : keyCache).insert(Entry(key: key, accountChangeIndex: accountChangeIndex), for: id)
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

    /// - Returns: The key, and the applied index of the state that it was read from.
    private func read(_ id: String) throws -> (key: AccessKey?, appliedIndex: UInt64) {
        let (rootKey, appliedIndex) = try store.currentAccessKey(id)
        if let rootKey {
            let principal = Principal(
                rootOf: rootKey.account.description, accessKeyID: id, partition: store.scope.partition)
            let account = try services.identities.account(rootKey.account)
            let isActive = rootKey.isActive && account?.identities.isDisabled != true
            return (
                try unwrap(rootKey.wrappedSecret, of: principal, isActive: isActive),
                min(appliedIndex, account?.appliedIndex ?? appliedIndex)
            )
        }
        if let account = AccessKeyID.account(of: id).flatMap({ AccountID($0) }),
            let cachedAccount = try services.identities.account(account),
            let key = cachedAccount.identities.signingKey(id)
        {
            let user = Principal.User(id: key.user.id, name: key.user.name, path: key.user.path)
            let principal = Principal(
                .user(user), in: account.description, accessKeyID: id, partition: store.scope.partition)
            let isActive = key.isActive && !cachedAccount.identities.isDisabled
            return (
                try unwrap(key.wrappedSecret, of: principal, isActive: isActive),
                min(appliedIndex, cachedAccount.appliedIndex)
            )
        }
        let decoy = decoy
        _ = try dummyKeyring.unwrapCredential(
            decoy.span.bytes, accessKeyID: Self.dummyKeyID, account: Self.dummyAccount)
        return (nil, appliedIndex)
    }

    private func unwrap(_ wrapped: [UInt8], of principal: Principal, isActive: Bool) throws(KeyringError) -> AccessKey {
        let secret = try store.keyring.unwrapCredential(
            wrapped.span.bytes, accessKeyID: principal.accessKeyID, account: principal.account
        ).forCaching()
        // Wrapping is salted, so the hash changes whenever a secret is stored, even the same one again. A generation
        // therefore never repeats.
        let state = wrapped + [isActive ? 1 : 0] + principal.arn.utf8
        let generation = SHA256.hash(state.span.bytes).bytes.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return AccessKey(secret: secret, of: principal, isActive: isActive, generation: generation)
    }
}
