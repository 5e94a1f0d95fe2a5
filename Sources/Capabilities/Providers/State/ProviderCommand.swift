internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import LMDB
internal import State

/// Changes an issuer's stored rule or keys. Each case names the issuer by ``ProviderRule/canonicalName(of:)``. The mutation's
/// account is ignored.
///
/// `basis` is the ``ProviderRecord/revision`` from before the fetch. If the revision has changed, the command is
/// rejected as expired, so that a slow fetch neither restores a withdrawn key nor stores keys fetched under an outdated
/// rule.
enum ProviderCommand: Equatable, Sendable {
    /// Sets the rule. Keys fetched under an earlier rule are kept unless new ones are supplied.
    case allow(String, ProviderRule, PublishedDocuments?)
    /// Removes the rule and the issuer's keys.
    case remove(String)
    case storeDocuments(String, basis: UInt64, PublishedDocuments)
    /// Records a fetch that failed or found no change.
    case recordAttempt(String, basis: UInt64, failure: String?)
    /// Sets ``ProviderRule/managedBy`` of an existing rule.
    case setManagedBy(String, [String])
}

extension ProviderCommand: StateCommand {
    static let tags = [35]

    /// The byte after the tag. Numbers are never reused.
    private enum Kind: UInt8 {
        case allow = 1
        case remove = 2
        case storeDocuments = 3
        case recordAttempt = 4
        case setManagedBy = 5
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        guard let kind = Kind(rawValue: try reader.number()) else { throw .unknownValue }
        let name = try reader.issuer()
        switch kind {
        case .allow: self = .allow(name, try reader.read(), try reader.read())
        case .setManagedBy: self = .setManagedBy(name, try reader.managedBy())
        case .remove: self = .remove(name)
        case .storeDocuments: self = .storeDocuments(name, basis: try reader.number(), try reader.read())
        case .recordAttempt:
            self = .recordAttempt(name, basis: try reader.number(), failure: try reader.providerFailure())
        }
    }

    func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Kind, _ name: String) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            bytes.write(name)
        }
        switch self {
        case .allow(let name, let rule, let published):
            writeHeader(.allow, name)
            bytes.write(rule)
            bytes.write(published)
        case .setManagedBy(let name, let files):
            writeHeader(.setManagedBy, name)
            bytes.write(list: files)
        case .remove(let name): writeHeader(.remove, name)
        case .storeDocuments(let name, let basis, let published):
            writeHeader(.storeDocuments, name)
            bytes.write(basis)
            bytes.write(published)
        case .recordAttempt(let name, let basis, let failure):
            writeHeader(.recordAttempt, name)
            bytes.write(basis)
            bytes.write(optional: failure)
        }
    }

    func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }

    var lowDiskExemption: Revocation? {
        switch self {
        case .remove: .credential
        case .storeDocuments: .policy
        case .allow, .recordAttempt, .setManagedBy: nil
        }
    }

    var requiresConfirmedTime: Bool { true }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        guard case .allow(let name, _, _) = self else { return nil }
        return transition.fingerprint(ofTerms: try transition.store.get(ProviderRule.key(name), in: txn)?.encoded)
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .allow(let name, let rule, let published): try transition.allowProvider(name, rule, published, in: &txn)
        case .setManagedBy(let name, let files):
            guard var rule = try transition.store.get(ProviderRule.key(name), in: txn) else {
                throw StoreFailure.expired
            }
            rule.managedBy = files
            try transition.put(rule, at: ProviderRule.key(name), in: &txn)
        case .remove(let name):
            try transition.delete(ProviderRule.key(name), in: &txn)
            try transition.delete(ProviderRecord.key(name), in: &txn)
        case .storeDocuments(let name, let basis, let published):
            var record = try transition.requireProviderRecord(name, at: basis, in: txn)
            if record.published?.keySet != published.keySet {
                transition.recordSystemEvent(ProvidersAuditAction.providerKeysChanged, ["issuer": record.issuer])
            }
            record.revision = transition.index
            record.published = published
            record.fetchedAt = transition.mutation.at
            record.failure = nil
            try transition.put(record, at: ProviderRecord.key(name), in: &txn)
        case .recordAttempt(let name, let basis, let failure):
            var record = try transition.requireProviderRecord(name, at: basis, in: txn)
            record.failure = failure
            if failure == nil { record.fetchedAt = transition.mutation.at }
            try transition.put(record, at: ProviderRecord.key(name), in: &txn)
        }
        return .done
    }

    /// Records nothing here: only `apply` knows whether the keys changed, so it records that system event itself.
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension Transition {
    fileprivate mutating func allowProvider(
        _ name: String, _ rule: ProviderRule, _ published: PublishedDocuments?, in txn: inout WriteTransaction
    ) throws {
        let existingRecord = try store.get(ProviderRecord.key(name), in: txn)
        guard try existingRecord != nil || store.count(ProviderRecord.all, in: txn) < ProviderRule.countMax else {
            throw StoreFailure.expired
        }
        try put(rule, at: ProviderRule.key(name), in: &txn)
        let record = ProviderRecord(
            issuer: rule.issuer, refreshSeconds: rule.refreshSeconds, revision: index,
            published: published ?? existingRecord?.published,
            fetchedAt: published == nil ? existingRecord?.fetchedAt : mutation.at,
            failure: published == nil ? existingRecord?.failure : nil)
        try put(record, at: ProviderRecord.key(name), in: &txn)
    }

    fileprivate func requireProviderRecord(_ name: String, at basis: UInt64, in txn: borrowing WriteTransaction) throws
        -> ProviderRecord
    {
        guard let record = try store.get(ProviderRecord.key(name), in: txn), record.revision == basis else {
            throw StoreFailure.expired
        }
        return record
    }
}
