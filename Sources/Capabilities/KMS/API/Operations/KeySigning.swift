internal import API
internal import Crypto
internal import JSON
internal import Policies
internal import State

/// Sign, Verify and GetPublicKey.
extension KMS {
    enum Sign: PrivateKeyOperation {
        // Others will trust a signature, so only the current rights and state of the key may decide.
        static let worksOnOutdatedData = false
        static let allowsStaleRead = false

        struct Input: InputStructure {
            let parameters: SigningParameters
            let options: CipherOptions

            init(reading members: inout Members) {
                parameters = SigningParameters(reading: &members)
                options = CipherOptions(reading: &members)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try input.parameters.key(call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            let (scheme, signedInput) = try input.parameters.validated(for: key, call)
            return try call.withPrivateKey(of: key) { try $0.sign(signedInput, with: scheme) }.map {
                signature throws(APIError) in
                try input.options.output { json in
                    json.member("KeyId", key.arn)
                    json.member("Signature", PageTokens.base64(signature))
                    json.member("SigningAlgorithm", input.parameters.algorithm)
                }
            }
        }
    }

    enum Verify: PrivateKeyOperation {
        struct Input: InputStructure {
            let parameters: SigningParameters
            let signature: [UInt8]
            let options: CipherOptions

            init(reading members: inout Members) {
                parameters = SigningParameters(reading: &members)
                signature = members.required("Signature", KMSShapes.ciphertext).withUnsafeBytes { [UInt8]($0) }
                options = CipherOptions(reading: &members)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try input.parameters.key(call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            let (scheme, signedInput) = try input.parameters.validated(for: key, call)
            return try call.withPrivateKey(of: key) {
                try $0.isValidSignature(input.signature, of: signedInput, with: scheme)
            }.map { isValid throws(APIError) in
                guard isValid else { throw APIError(.kms(.invalidSignature), nil) }
                return try input.options.output { json in
                    json.member("KeyId", key.arn)
                    json.member("SignatureValid", true)
                    json.member("SigningAlgorithm", input.parameters.algorithm)
                }
            }
        }
    }

    enum GetPublicKey: PrivateKeyOperation {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, allowsAlias: true, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            guard key.record.spec.usage == .signing else {
                throw APIError(.kms(.unsupported), "\(key.arn) is a symmetric key, which has no public key.")
            }
            try key.requireEnabled()
            return try call.withPrivateKey(of: key, isSlow: true) { try $0.publicKey() }.map { publicKey in
                ClosureOutput { json in
                    json.member("KeyId", key.arn)
                    json.member("PublicKey", PageTokens.base64(publicKey))
                    key.record.spec.write(to: &json)
                }
            }
        }
    }
}

/// A read that may run off the event loop.
protocol PrivateKeyOperation: KMSOperation {}

extension PrivateKeyOperation {
    static var isReadOnly: Bool { true }
    static var isAuditedAsRead: Bool { true }
    static var cost: CostClass { .query }
}

/// The key, message and algorithm of one signature.
struct SigningParameters: Sendable {
    private let keyID: String
    private let message: SecretBytes
    private let messageType: String
    let algorithm: String

    init(reading members: inout Members) {
        keyID = members.required("KeyId", KMSShapes.keyID)
        message = members.required("Message", KMSShapes.plaintext)
        messageType = members.optional("MessageType", KMSShapes.messageType) ?? "RAW"
        algorithm = members.required("SigningAlgorithm", KMSShapes.signingAlgorithm)
    }

    func key(_ call: Call) throws(APIError) -> NamedKey {
        let use = KeyUse(conditionValues: [
            "kms:signingalgorithm": .text(algorithm), "kms:messagetype": .text(messageType),
        ])
        return try NamedKey(keyID, use: use, allowsAlias: true, call)
    }

    /// Checks that the key can sign this message, and returns what ``SigningKey`` takes.
    func validated(for key: LoadedKey, _ call: Call) throws(APIError) -> (scheme: SigningKey.Scheme, input: [UInt8]) {
        try key.requireUsable(for: .signing, in: call)
        let scheme = try key.record.spec.signingScheme(named: algorithm)
        switch (messageType, scheme.hash) {
        case ("RAW", let hash?): return (scheme, hash.hash(message.bytes))
        case ("RAW", nil): break
        case ("DIGEST", let hash?):
            guard message.count == hash.digestByteCount else {
                throw APIError(.validation, "Digest is invalid length for algorithm \(algorithm).")
            }
        default: throw APIError(.validation, "MessageType \(messageType) is incompatible with algorithm \(algorithm).")
        }
        return (scheme, message.withUnsafeBytes { [UInt8]($0) })
    }
}

extension Call {
    /// Runs `body` on the event loop if that takes under about 0.1 ms, and otherwise under admission control.
    ///
    /// - Parameter isSlow: Whether `body` takes longer even with the fastest types of key.
    fileprivate func withPrivateKey<Value: Sendable>(
        of key: LoadedKey, isSlow: Bool = false, _ body: @escaping @Sendable (SigningKey) throws -> Value
    ) throws(APIError) -> Reply<Value> {
        if !isSlow, [.p256, .ed25519].contains(key.record.spec), let privateKey = key.cachedPrivateKey {
            do { return .now(try body(privateKey)) } catch { throw APIError(error) }
        }
        return try offload { try body(try key.privateKey()) }.map { value throws(APIError) in
            // The key may have been disabled while the job waited.
            try services.keys.key(.key(key.id))?.requireEnabled()
            return value
        }
    }
}
