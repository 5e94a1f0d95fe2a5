package import ByteCodec
internal import CommandLine
package import Crypto
package import State

/// One subject that differs between the state that a recovery keeps and the state that it discards. It never holds a
/// value or a policy's text.
package struct Difference: Codable, Equatable, Sendable {
    /// What leads from the kept state to the discarded one. Raw values are stored and printed.
    package enum Change: String, Codable, Sendable {
        case created, deleted, changed, activated, deactivated, rotated
        /// Deleted, and created again under the same name.
        case replaced
        /// A rotation had begun, and may have set its password.
        case rotating
    }

    /// What discarding the change does. Raw values are stored and printed.
    package enum Effect: String, CaseIterable, Codable, Sendable {
        case clusterRolledBack = "cluster-rolled-back"
        case valueLost = "value-lost"
        case passwordRotated = "password-rotated"
        case deletionReverted = "deletion-reverted"
        case accessMayWiden = "access-may-widen"
        case accessKeyRevived = "access-key-revived"
        case accessKeyStaysRevoked = "access-key-stays-revoked"
        case accessKeyLost = "access-key-lost"
        case accessKeyRevokedElsewhere = "access-key-revoked-elsewhere"
        case rootKeyStaysLocal = "root-key-stays-local"
        case noRootKey = "no-root-key"
        case kmsKeyMissing = "kms-key-missing"
        case kmsKeyDeleted = "kms-key-deleted"
        case settingReverted = "setting-reverted"
        case replicaOrphaned = "replica-orphaned"
        case primaryDiffers = "primary-differs"

        /// The effects that discard nothing.
        fileprivate static let notes: Set<Effect> = [
            .accessKeyStaysRevoked, .accessKeyRevokedElsewhere, .rootKeyStaysLocal, .noRootKey, .kmsKeyMissing,
            .primaryDiffers, .replicaOrphaned, .clusterRolledBack,
        ]

        fileprivate var title: String {
            switch self {
            case .clusterRolledBack:
                "This cluster's disks were rolled back. The other region is newer, and gets no changes until you decide"
            case .valueLost: "Values that stop being current"
            case .passwordRotated: "Secrets whose password a rotation changed"
            case .deletionReverted: "Deletions that are reverted"
            case .accessMayWiden: "Reverted changes that may give somebody access back"
            case .accessKeyRevived: "Access keys that work again"
            case .accessKeyStaysRevoked: "Access keys that stay revoked"
            case .accessKeyLost: "Access keys that no longer work"
            case .accessKeyRevokedElsewhere:
                "Access keys that work here, but are revoked in the other region, which does not follow their account"
            case .rootKeyStaysLocal: "Root keys that keep working outside the home, which lacks and cannot revoke them"
            case .kmsKeyMissing: "Items that cannot be taken until this cluster has an enabled KMS key with that name"
            case .noRootKey:
                "Accounts that keep no root key, until you run 'conclave operator account root-key ACCOUNT'"
            case .kmsKeyDeleted: "KMS keys whose deletion is not repeated"
            case .settingReverted: "Other changes that are reverted"
            case .replicaOrphaned: "Replicas without a primary"
            case .primaryDiffers: "Secrets and parameters for which the other region does not follow this one"
            }
        }
    }

    private enum CodingKeys: CodingKey { case type, name, owner, change, attributes, versions, effects }

    package var type: String
    /// An ARN in this region, or the ID of an access key or a grant.
    package var name: String
    /// The ARN of an access key's user, or of a grant's key.
    package var owner: String?
    package var change: Change
    /// The settings that differ.
    package var attributes: [String]?
    /// The versions that only the discarded state has.
    package var versions: [String]?
    /// Empty if the kept state is merely ahead.
    package var effects: [Effect]
    /// Between regions: the secret or parameter, as the other region identifies it if it has one.
    package var resource: ReplicatedResource?
    /// Between regions: the subject's account.
    package var account: AccountID?
    /// Between regions, for an identity or a user's key: the version of its account in the other region. A promotion
    /// omits this and ``position`` if this region has the data of a later takeover.
    package var accountVersion: AccountVersion?
    /// For an item in a resume or a promotion: the position that the other region's replica holds.
    package var position: TimelinePosition?

    package init(
        type: String, name: String, owner: String? = nil, change: Change, attributes: [String]? = nil,
        versions: [String]? = nil, effects: [Effect]
    ) {
        self.type = type
        self.name = name
        self.owner = owner
        self.change = change
        self.attributes = attributes
        self.versions = versions
        self.effects = effects
    }

    /// Whether discarding the change needs the operator's consent.
    package var isLoss: Bool { !effects.allSatisfy(Effect.notes.contains) }

    /// Equal for all differences about the same thing.
    package var subject: [String] { [type, name] }

    package var isOrphan: Bool { effects == [.replicaOrphaned] }

    package var text: String {
        let title = "\(type.replacing("-", with: " ")) \(name)" + (owner.map { " of \($0)" } ?? "")
        var details = attributes ?? []
        if let versions, let newest = versions.last {
            details.append("version \(newest)" + (versions.count > 1 ? " and \(versions.count - 1) more" : ""))
        }
        let suffix = details.isEmpty ? "" : " (\(details.joined(separator: ", ")))"
        return "\(title): \(change.rawValue)\(suffix)".asOneLine
    }
}

/// Counts differences, and keeps the first ones.
package struct DifferenceList: Encodable, Sendable {
    /// The number of items that a plan's text shows of each list.
    package static let textItemsMax = 20

    private let limit: Int
    private var items: [Difference] = []
    private var count = 0

    package init(limit: Int) { self.limit = limit }

    package mutating func append(_ item: Difference) {
        if count < limit { items.append(item) }
        count += 1
    }

    package func encode(to encoder: any Encoder) throws { try items.encode(to: encoder) }

    package func text(title: String, action: String? = nil) -> String {
        guard count > 0 else { return "" }
        let remainder = count > items.count ? "  and \(count - items.count) more, which --format json lists\n" : ""
        return "\n\(title) (\(count))\(action.map { ". \($0)" } ?? ":")\n" + items.map { "  \($0.text)\n" }.joined()
            + remainder
    }
}

extension [Difference] {
    /// Returns one titled list for each effect.
    package func text(itemsMax: Int = DifferenceList.textItemsMax) -> String {
        Difference.Effect.allCases.map { effect in
            var list = DifferenceList(limit: itemsMax)
            for difference in self where difference.effects.contains(effect) { list.append(difference) }
            return list.text(title: effect.title)
        }.joined()
    }

    /// Identifies a plan.
    package var digest: Digest {
        var hasher = SHA256Hasher()
        for difference in self {
            var bytes: [UInt8] = []
            difference.write(to: &bytes)
            hasher.update(bytes.span.bytes)
        }
        return hasher.finalize()
    }

    /// Extends a plan's digest by what is lost. It omits the details, which change with the other region's writes.
    package func digestOfLosses(extending planDigest: Digest) -> Digest {
        let losses = filter(\.isLoss).map {
            Difference(type: $0.type, name: $0.name, change: .changed, effects: $0.effects)
        }
        guard !losses.isEmpty else { return planDigest }
        var bytes: [UInt8] = []
        bytes.write(planDigest)
        bytes.write(losses.digest)
        return SHA256.hash(bytes.span.bytes)
    }
}

// MARK: Coding

extension Difference {
    package func write(to bytes: inout [UInt8]) {
        bytes.write(type)
        bytes.write(name)
        bytes.write(optional: owner) { $0.write($1) }
        bytes.write(change.rawValue)
        for texts in [attributes, versions] { bytes.write(optional: texts) { $0.write(list: $1) { $0.write($1) } } }
        bytes.write(list: effects) { $0.write($1.rawValue) }
        bytes.write(optionalResource: resource)
        bytes.write(optional: account) { $0.write($1) }
        bytes.write(accountVersion)
        bytes.write(optional: position) { $0.write($1) }
    }

    package init(reading reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            type: try reader.text(), name: try reader.text(), owner: try reader.optionalText(max: .max),
            change: try reader.namedCase(), attributes: try reader.optionalTexts(),
            versions: try reader.optionalTexts(),
            effects: try reader.list(max: Effect.allCases.count) { reader throws(DecodingFailure) in
                try reader.namedCase()
            })
        resource = try reader.optionalResource()
        account = try reader.flag() ? try reader.account() : nil
        accountVersion = try reader.read()
        position = try reader.flag() ? try reader.timelinePosition() : nil
    }
}

extension [UInt8] {
    mutating func write(optionalResource resource: ReplicatedResource?) {
        write(optional: resource) {
            $0.write($1.kind.rawValue)
            $0.write($1)
        }
    }
}

extension ByteReader {
    mutating func optionalResource() throws(DecodingFailure) -> ReplicatedResource? {
        try flag() ? try resource(of: try enumCase()) : nil
    }

    fileprivate mutating func namedCase<Choice: RawRepresentable<String>>() throws(DecodingFailure) -> Choice {
        guard let choice = Choice(rawValue: try text()) else { throw .unknownValue }
        return choice
    }

    fileprivate mutating func optionalTexts() throws(DecodingFailure) -> [String]? {
        try flag() ? try list(max: 1_000) { reader throws(DecodingFailure) in try reader.text() } : nil
    }
}
