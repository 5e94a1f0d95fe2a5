package import State

/// A KMS key's metadata, stored as one sealed row. Its material, aliases and grants are stored separately.
package struct KeyRecord: Equatable, Sendable {
    package enum State: Equatable, Sendable {
        case enabled
        case disabled
        case pendingDeletion(Timestamp)
    }

    /// The schedule on which the leader rotates the key.
    package struct Schedule: Equatable, Sendable {
        package var days: UInt16
        /// When rotation was enabled, or when the last scheduled rotation ran.
        package var periodStart: Timestamp

        package init(days: UInt16, periodStart: Timestamp) {
            self.days = days
            self.periodStart = periodStart
        }

        package var nextRotationAt: Timestamp { periodStart.adding(days: Int(days)) }
    }

    package struct Rotation: Equatable, Sendable {
        package let at: Timestamp
        package let isOnDemand: Bool
    }

    package let id: KeyID
    package let spec: KeySpec
    package let createdAt: Timestamp
    /// The key policy, with users and roles replaced by their unique IDs.
    package var policy: String
    package var state = State.enabled
    package var description = ""
    package var tags: [Tag] = []
    package var schedule: Schedule?
    /// One entry for each generation after the first.
    package var rotations: [Rotation] = []

    package init(id: KeyID, spec: KeySpec = .symmetric, createdAt: Timestamp, policy: String) {
        self.id = id
        self.spec = spec
        self.createdAt = createdAt
        self.policy = policy
    }

    /// The generation used for encryption.
    package var newestGeneration: KeyGeneration { KeyGeneration(key: id, number: rotations.count + 1) }
    /// Empty for a signing or HMAC key, whose material is stored under ``KeyID/signingReference``.
    package var generations: [KeyGeneration] {
        spec == .symmetric ? (1...newestGeneration.number).map { KeyGeneration(key: id, number: $0) } : []
    }
    /// The references under which the key's material is stored.
    var materialReferences: [String] { spec == .symmetric ? generations.map(\.reference) : [id.signingReference] }

    /// Why the key cannot encrypt or decrypt; nil if it is usable.
    package func failure(in scope: ARNScope) -> KeyFailure? {
        failure(for: .encryption, operation: "Encrypt", in: scope)
    }

    /// Why the key cannot serve an operation that needs `usage`; nil if it can.
    package func failure(for usage: KeyUsage, operation: @autoclosure () -> String, in scope: ARNScope) -> KeyFailure? {
        guard spec.usage == usage else {
            return .wrongUsage(arn: id.arn(in: scope), spec.usage, operation: operation())
        }
        return stateFailure(in: scope)
    }

    /// Nil if the key is enabled.
    func stateFailure(in scope: ARNScope) -> KeyFailure? {
        switch state {
        case .enabled: nil
        case .disabled: .disabled(arn: id.arn(in: scope))
        case .pendingDeletion: .pendingDeletion(arn: id.arn(in: scope))
        }
    }
}

/// Another name for a key of the same account.
package struct KeyAlias: Equatable, Sendable {
    package static let nameBytesMax = 256

    /// Includes the `alias/` prefix.
    package let name: String
    package let key: KeyID
    package let createdAt: Timestamp
    package let changedAt: Timestamp

    package init(name: String, key: KeyID, createdAt: Timestamp, changedAt: Timestamp) {
        self.name = name
        self.key = key
        self.createdAt = createdAt
        self.changedAt = changedAt
    }
}

/// The key-value pairs that a ciphertext is bound to. Their order does not matter, but they are compared byte for byte.
package struct EncryptionContext: Equatable, Sendable {
    /// Sorted by name.
    package let pairs: [Tag]

    package init(_ pairs: [Tag] = []) { self.pairs = pairs.sorted { $0.key < $1.key } }

    package var flattenedPairs: [String] { pairs.flatMap { [$0.key.rawValue, $0.value] } }
}

/// Allows a principal to use a key, in addition to what the key policy allows (kms-api.md section 9).
package struct KeyGrant: Equatable, Sendable {
    static let idBytesMax = 64

    /// The pairs that a request's encryption context must contain.
    package struct Constraint: Equatable, Sendable {
        package let context: EncryptionContext
        /// Whether the context must contain no other pairs.
        package let isExact: Bool

        package init(_ context: EncryptionContext, isExact: Bool) {
            self.context = context
            self.isExact = isExact
        }

        /// As in AWS, names are case-insensitive here (see `GrantConstraints` in the API model).
        package func isSatisfied(_ other: EncryptionContext) -> Bool {
            func folded(_ pair: Tag) -> Tag { Tag(key: TagKey(pair.key.rawValue.lowercased()), value: pair.value) }
            let requiredPairs = context.pairs.map(folded)
            let requestPairs = other.pairs.map(folded)
            return requiredPairs.allSatisfy { requestPairs.contains($0) }
                && (!isExact || requestPairs.allSatisfy { requiredPairs.contains($0) })
        }
    }

    /// What a grant allows.
    package struct Scope: Equatable, Sendable {
        /// Operation names without the `kms:` prefix.
        package let operations: [String]
        package let constraint: Constraint?

        package init(operations: [String], constraint: Constraint?) {
            self.operations = operations
            self.constraint = constraint
        }

        /// Whether this scope allows everything that `other` allows.
        package func covers(_ other: Scope) -> Bool {
            guard other.operations.allSatisfy({ operations.contains($0) }) else { return false }
            guard let constraint else { return true }
            guard let otherConstraint = other.constraint else { return false }
            return constraint.isSatisfied(otherConstraint.context) && (otherConstraint.isExact || !constraint.isExact)
        }
    }

    package let key: KeyID
    /// The account of the caller that created the grant.
    package let issuer: AccountID
    package let createdAt: Timestamp
    /// A principal in the form that stored policies use. ``retiringPrincipal`` has the same form.
    package let grantee: String
    package let scope: Scope
    /// 64 hexadecimal digits.
    package var id = ""
    package var name: String?
    package var retiringPrincipal: String?

    package init(key: KeyID, issuer: AccountID, createdAt: Timestamp, grantee: String, scope: Scope) {
        self.key = key
        self.issuer = issuer
        self.createdAt = createdAt
        self.grantee = grantee
        self.scope = scope
    }
}
