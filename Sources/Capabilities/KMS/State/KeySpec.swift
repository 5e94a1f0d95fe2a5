package import Crypto

/// What a KMS key is for. It never changes.
package enum KeyUsage: String, CaseIterable, Sendable {
    case encryption = "ENCRYPT_DECRYPT"
    case signing = "SIGN_VERIFY"
    case mac = "GENERATE_VERIFY_MAC"
}

/// The type of a KMS key. Here, unlike in AWS, it implies the usage. The raw values are stored.
package enum KeySpec: UInt8, CaseIterable, Sendable {
    case symmetric = 0
    case rsa2048, rsa3072, rsa4096
    case p256, p384, p521
    case ed25519
    case hmac224, hmac256, hmac384, hmac512

    /// What the key's material is.
    enum Material: Equatable {
        case aes
        case privateKey(SigningKey.Kind)
        case hmac(HashAlgorithm)
    }

    init?(name: String) {
        guard let spec = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = spec
    }

    /// AWS's `KeySpec`.
    package var name: String {
        switch self {
        case .symmetric: "SYMMETRIC_DEFAULT"
        case .rsa2048: "RSA_2048"
        case .rsa3072: "RSA_3072"
        case .rsa4096: "RSA_4096"
        case .p256: "ECC_NIST_P256"
        case .p384: "ECC_NIST_P384"
        case .p521: "ECC_NIST_P521"
        case .ed25519: "ECC_NIST_EDWARDS25519"
        case .hmac224: "HMAC_224"
        case .hmac256: "HMAC_256"
        case .hmac384: "HMAC_384"
        case .hmac512: "HMAC_512"
        }
    }

    var material: Material {
        switch self {
        case .symmetric: .aes
        case .rsa2048: .privateKey(.rsa(bitCount: 2_048))
        case .rsa3072: .privateKey(.rsa(bitCount: 3_072))
        case .rsa4096: .privateKey(.rsa(bitCount: 4_096))
        case .p256: .privateKey(.ecdsa(.p256))
        case .p384: .privateKey(.ecdsa(.p384))
        case .p521: .privateKey(.ecdsa(.p521))
        case .ed25519: .privateKey(.ed25519)
        case .hmac224: .hmac(.sha224)
        case .hmac256: .hmac(.sha256)
        case .hmac384: .hmac(.sha384)
        case .hmac512: .hmac(.sha512)
        }
    }

    package var usage: KeyUsage {
        switch material {
        case .aes: .encryption
        case .privateKey: .signing
        case .hmac: .mac
        }
    }

    /// Returns random material for a new key. RSA can take seconds.
    package func generateMaterial() throws -> SecretBytes {
        switch material {
        case .aes: .random(count: AESGCM.keyByteCount)
        case .privateKey(let kind): try SigningKey.generatePEM(kind)
        case .hmac(let hash): .random(count: hash.digestByteCount)
        }
    }
}
