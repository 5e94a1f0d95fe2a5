package import ByteCodec
internal import Crypto
internal import LMDB
package import ParameterStore
package import Secrets
package import State

/// Identifies a replicated secret or parameter in every region. The suffix distinguishes it from an earlier resource
/// of the same name. A parameter's ARN has no suffix, so only its replication rows store one.
package enum ReplicatedResource: Equatable, Sendable {
    /// The first byte of a ``ReplicationRow`` and a ``DeliveryRow``. Numbers are never reused.
    package enum Kind: UInt8, Sendable {
        case secret = 1
        /// Since ``FeatureLevel/v0_10``.
        case parameter = 2
    }

    case secret(SecretKey, ARNSuffix)
    case parameter(ParameterID, ARNSuffix)

    package var kind: Kind { if case .secret = self { .secret } else { .parameter } }

    package var account: AccountID {
        switch self {
        case .secret(let key, _): key.account
        case .parameter(let id, _): id.account
        }
    }

    /// The account and reference of a secret; nil for any other kind.
    package var secret: (key: SecretKey, reference: SecretReference)? {
        guard case .secret(let key, let suffix) = self else { return nil }
        return (key, SecretReference(name: key.name, suffix: suffix))
    }

    /// Identifies the resource in a row key, which is stored unencrypted.
    var digest: Digest {
        var identity = [kind.rawValue]
        identity.write(self)
        return SHA256.hash(identity.span.bytes)
    }

    package func arn(in scope: ARNScope) -> String {
        switch self {
        case .secret(let key, let suffix):
            scope.arn(account: key.account, SecretReference(name: key.name, suffix: suffix)).description
        case .parameter(let id, _): id.arn(in: scope)
        }
    }
}

/// A resource of this cluster, with the number that keys its rows in the tables `replication` and `deliveries`.
package struct LocalResource: Equatable, Sendable {
    package var number: UInt64
    package var id: ReplicatedResource

    package init(number: UInt64, id: ReplicatedResource) {
        self.number = number
        self.id = id
    }
}

extension SecretRecord {
    package var localResource: LocalResource { LocalResource(number: number, id: .secret(key, suffix)) }
}

extension [UInt8] {
    /// Writes `account | name | suffix`. The caller writes the kind.
    package mutating func write(_ resource: ReplicatedResource) {
        switch resource {
        case .secret(let key, let suffix):
            write(key.account)
            write(SecretReference(name: key.name, suffix: suffix))
        case .parameter(let id, let suffix):
            write(id)
            write(suffix)
        }
    }
}

extension ByteReader {
    package mutating func resource(of kind: ReplicatedResource.Kind) throws(DecodingFailure) -> ReplicatedResource {
        switch kind {
        case .secret:
            let account = try account()
            let secret = try reference()
            return .secret(SecretKey(account: account, name: secret.name), secret.suffix)
        case .parameter: return .parameter(try parameterID(), try suffix())
        }
    }

    /// Skips a resource without validating its name.
    mutating func skipResource(of kind: ReplicatedResource.Kind) throws(DecodingFailure) {
        _ = try account()
        try skipField(max: kind == .secret ? StateLimits.nameBytesMax : ParameterName.byteCountMax)
        try skipField(max: ARNSuffix.characterCount)
    }
}
