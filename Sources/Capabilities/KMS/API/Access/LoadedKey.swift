package import API
internal import Crypto
package import Keyring
package import Policies
package import State
internal import Synchronization

/// A KMS key, ready for authorization and use. Data that few calls need is loaded lazily.
package final class LoadedKey: Sendable {
    package let record: KeyRecord
    /// The account revision at which the key was read. A write that depends on this key includes it as a precondition.
    package let basis: AuthorizationRevision
    package let name: ResourceName
    package let policy: Policy
    let appliedIndex: UInt64
    private let inventory: KeyInventory
    /// Indexed by generation number.
    private let materials: [LazyMaterial]
    private let lazyPrivateKey = AtomicLazyReference<SigningKey>()
    private let lazyMACKey = AtomicLazyReference<SecretBytes>()

    private final class LazyMaterial: Sendable {
        let material = AtomicLazyReference<KeyMaterial>()
    }

    /// - Parameter record: The key's current record, or a proposed one that is not stored yet.
    init(_ record: KeyRecord, basis: AuthorizationRevision, appliedIndex: UInt64 = 0, in inventory: KeyInventory)
        throws(APIError)
    {
        guard let name = ResourceName(arn: record.id.arn(in: inventory.store.scope)),
            let policy = try? Policy(stored: record.policy, for: .key)
        else { throw .internalFailure }
        self.record = record
        self.basis = basis
        self.appliedIndex = appliedIndex
        self.inventory = inventory
        self.name = name
        self.policy = policy
        materials = (0...record.newestGeneration.number).map { _ in LazyMaterial() }
    }

    convenience init(_ storedKey: KeyReadResult, in inventory: KeyInventory) throws(APIError) {
        try self.init(storedKey.record, basis: storedKey.basis, appliedIndex: storedKey.appliedIndex, in: inventory)
    }

    private var store: StateStore { inventory.store }
    package var id: KeyID { record.id }
    package var arn: String { name.text }
    /// Why the key cannot encrypt or decrypt; nil if it can.
    package var failure: KeyFailure? { record.failure(in: store.scope) }

    func requireEnabled() throws(APIError) {
        if let failure = record.stateFailure(in: store.scope) { throw APIError(key: failure) }
    }
    func requireUsable(for usage: KeyUsage, in call: Call) throws(APIError) {
        if let failure = record.failure(for: usage, operation: call.endpoint.operation.name, in: store.scope) {
            throw APIError(key: failure)
        }
    }
    func requireNotPendingDeletion() throws(APIError) {
        if case .pendingDeletion = record.state { try requireEnabled() }
    }

    /// - Parameter generation: Nil selects the newest generation.
    /// - Throws: If the key has a ``failure``.
    package func material(_ generation: KeyGeneration? = nil) throws(APIError) -> KeyMaterial {
        if let failure { throw APIError(key: failure) }
        let generation = generation ?? record.newestGeneration
        let slot = materials.indices.contains(generation.number) ? materials[generation.number] : nil
        if let cachedMaterial = slot?.material.load() { return cachedMaterial }
        guard let material = try store.runQuery({ try $0.kms.material(generation) }) else { throw .invalidCiphertext }
        return slot?.material.storeIfNil(material) ?? material
    }

    var cachedPrivateKey: SigningKey? { lazyPrivateKey.load() }

    /// Parses the private key of a signing key unless it is cached, which is too slow for an event loop.
    func privateKey() throws -> SigningKey {
        if let cachedPrivateKey { return cachedPrivateKey }
        let key = try SigningKey(pem: try signingMaterial())
        return SigningKey.hasRoomForCaching ? lazyPrivateKey.storeIfNil(key) : key
    }

    func macKey() throws(APIError) -> SecretBytes {
        if let cachedKey = lazyMACKey.load() { return cachedKey }
        return lazyMACKey.storeIfNil(try signingMaterial().forCaching())
    }

    private func signingMaterial() throws(APIError) -> SecretBytes {
        guard let material = try store.runQuery({ try $0.kms.signingMaterial(of: id) }) else {
            throw APIError(key: KeyName.key(id).notFound(in: store.scope))
        }
        return material
    }

    func aliases() throws(APIError) -> [String] { try inventory.aliases(of: id, basis) }
    func grantCount() throws(APIError) -> Int { try inventory.grantCount(on: id, basis) }
    func grants(for caller: Caller) throws(APIError) -> [GrantIndex.Grantee] {
        try inventory.grants(on: id, for: caller, basis)
    }
    func grant(_ grantID: String) throws(APIError) -> KeyGrant? {
        try store.runQuery { try $0.kms.grant(grantID, on: id) }
    }
}
