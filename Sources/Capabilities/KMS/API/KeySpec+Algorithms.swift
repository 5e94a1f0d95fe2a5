internal import API
internal import Crypto
internal import JSON
internal import Policies

/// The names that AWS gives to the algorithms and operations of each type of key.
extension KeySpec {
    /// In AWS's order, since cosign uses the first.
    fileprivate var signingSchemes: KeyValuePairs<String, SigningKey.Scheme> {
        switch self {
        case .rsa2048, .rsa3072, .rsa4096:
            [
                "RSASSA_PKCS1_V1_5_SHA_256": .pkcs1(.sha256), "RSASSA_PKCS1_V1_5_SHA_384": .pkcs1(.sha384),
                "RSASSA_PKCS1_V1_5_SHA_512": .pkcs1(.sha512), "RSASSA_PSS_SHA_256": .pss(.sha256),
                "RSASSA_PSS_SHA_384": .pss(.sha384), "RSASSA_PSS_SHA_512": .pss(.sha512),
            ]
        case .p256: ["ECDSA_SHA_256": .ecdsa(.sha256)]
        case .p384: ["ECDSA_SHA_384": .ecdsa(.sha384)]
        case .p521: ["ECDSA_SHA_512": .ecdsa(.sha512)]
        case .ed25519: ["ED25519_SHA_512": .ed25519]
        case .symmetric, .hmac224, .hmac256, .hmac384, .hmac512: [:]
        }
    }

    func signingScheme(named algorithm: String) throws(APIError) -> SigningKey.Scheme {
        if let scheme = signingSchemes.first(where: { $0.key == algorithm }) { return scheme.value }
        if self == .ed25519, algorithm == "ED25519_PH_SHA_512" {
            throw .unsupportedByKMS("the algorithm \(algorithm). Use ED25519_SHA_512")
        }
        throw incompatibility(with: algorithm)
    }

    func macHash(named algorithm: String) throws(APIError) -> HashAlgorithm {
        guard case .hmac(let hash) = material, algorithm == hash.macAlgorithm else {
            throw incompatibility(with: algorithm)
        }
        return hash
    }

    func incompatibility(with algorithm: String) -> APIError {
        APIError(.kms(.invalidKeyUsage), "Algorithm \(algorithm) is incompatible with key spec \(name).")
    }

    /// Writes the members that describe the type in DescribeKey and GetPublicKey.
    func write(to json: inout JSONWriter) {
        json.member("KeySpec", name)
        json.member("CustomerMasterKeySpec", name)
        json.member("KeyUsage", usage.rawValue)
        switch material {
        case .aes: json.array("EncryptionAlgorithms", [name]) { $0.string($1) }
        case .privateKey: json.array("SigningAlgorithms", signingSchemes.map(\.key)) { $0.string($1) }
        case .hmac(let hash): json.array("MacAlgorithms", [hash.macAlgorithm]) { $0.string($1) }
        }
    }
}

extension KeyUse {
    /// Sets the algorithm of a signature or MAC if the key allows only one, for a query about a call that is not made.
    package mutating func assumeOnlyAlgorithm(of spec: KeySpec) {
        if case .hmac(let hash) = spec.material { conditionValues["kms:macalgorithm"] = .text(hash.macAlgorithm) }
        if spec.signingSchemes.count == 1 {
            conditionValues["kms:signingalgorithm"] = .text(spec.signingSchemes[0].key)
        }
    }
}

extension HashAlgorithm {
    fileprivate var macAlgorithm: String { "HMAC_SHA_\(8 * digestByteCount)" }
}

extension KeyUsage {
    /// The usage of the keys on which an operation works; nil if it works on all.
    package init?(requiredBy operation: String) {
        guard let usage = Self.allCases.first(where: { $0.operations.contains(operation) }) else { return nil }
        self = usage
    }

    /// The names that policies and grants have for the operations that need this usage.
    private var operations: [String] {
        switch self {
        case .encryption:
            [
                "Decrypt", "Encrypt", "GenerateDataKey", "GenerateDataKeyWithoutPlaintext", "ReEncryptFrom",
                "ReEncryptTo", "GenerateDataKeyPair", "GenerateDataKeyPairWithoutPlaintext",
            ]
        case .signing: ["Sign", "Verify", "GetPublicKey"]
        case .mac: ["GenerateMac", "VerifyMac"]
        }
    }
}
