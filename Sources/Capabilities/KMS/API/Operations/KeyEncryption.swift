internal import API
internal import AuditRecords
internal import Crypto
internal import JSON
internal import Keyring
internal import Policies
internal import State

/// Encrypt, Decrypt and ReEncrypt (kms-api.md section 6).
extension KMS {
    enum Encrypt: KMSQuery {
        struct Input: InputStructure {
            let cipher: CipherParameters
            let plaintext: SecretBytes
            let options: CipherOptions

            init(reading members: inout Members) {
                cipher = CipherParameters(reading: &members)
                plaintext = members.required("Plaintext", KMSShapes.plaintext)
                options = CipherOptions(reading: &members)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try input.cipher.encryptingKey(call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let blob = try input.cipher.encrypt(input.plaintext, under: key, call)
            return try input.options.output { json in
                json.member("KeyId", key.arn)
                json.member("CiphertextBlob", blob)
                json.member("EncryptionAlgorithm", KMSShapes.symmetricDefault)
            }
        }
    }

    enum Decrypt: KMSQuery {
        struct Input: InputStructure {
            let cipher: CipherParameters
            let blob: CiphertextInput
            let options: CipherOptions

            init(reading members: inout Members) {
                cipher = CipherParameters(reading: &members, needsKey: false)
                options = CipherOptions(reading: &members)
                blob = CiphertextInput(reading: &members, isDryRun: options.isDryRun)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try input.cipher.key(decrypting: input.blob, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let (generation, plaintext) = try input.cipher.decrypt(input.blob, under: key, call)
            return try input.options.output { json in
                json.member("KeyId", generation.key.arn(in: call.services.scope))
                json.member("Plaintext", base64: plaintext)
                json.member("EncryptionAlgorithm", KMSShapes.symmetricDefault)
                json.member("KeyMaterialId", generation.materialID)
            }
        }
    }

    enum ReEncrypt: KMSQuery {
        struct Input: InputStructure {
            let source: CipherParameters
            let destination: CipherParameters
            let blob: CiphertextInput
            let options: CipherOptions

            init(reading members: inout Members) {
                source = CipherParameters(reading: &members, prefix: "Source", needsKey: false)
                destination = CipherParameters(reading: &members, prefix: "Destination")
                options = CipherOptions(reading: &members)
                blob = CiphertextInput(reading: &members, isDryRun: options.isDryRun)
            }
        }

        /// The key that encrypted the ciphertext. The destination key is authorized after the ciphertext has been
        /// decrypted.
        struct Source: KMSTarget {
            let key: NamedKey
            /// Whether the destination is the same key. Policies see this as `kms:ReEncryptOnSameKey`.
            let isSameKey: Bool

            func resolveAndAuthorize(_ action: Action, _ call: Call, _ permissions: CallerPermissions) throws(APIError)
                -> (
                    key: LoadedKey, isDestination: Bool
                )
            {
                (try key.resolveAndAuthorize(.reEncryptFrom, call, permissions), isSameKey)
            }

            func relatedResource(_ call: Call) -> ResourceKey? { key.relatedResource(call) }
        }

        private static func conditionValues(onSameKey isSame: Bool) -> [String: ContextValue] {
            ["kms:reencryptonsamekey": .flag(isSame)]
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> Source {
            func id(of name: String?) throws(APIError) -> KeyID? {
                guard let name else { return nil }
                return try call.services.keys.key(try call.keyName(name))?.id
            }
            let sourceID = input.blob.isIgnored ? try id(of: input.source.keyID) : input.blob.generation?.key
            let isSame = try id(of: input.destination.keyID) == sourceID
            return Source(
                key: try input.source.key(
                    decrypting: input.blob, conditionValues: conditionValues(onSameKey: isSame), call),
                isSameKey: isSame)
        }

        static func answer(_ input: Input, on resolved: Source.Resolved, _ call: Call) throws(APIError) -> ClosureOutput
        {
            let (sourceGeneration, plaintext) = try input.source.decrypt(input.blob, under: resolved.key, call)
            let destination = try input.destination.encryptingKey(
                conditionValues: conditionValues(onSameKey: resolved.isDestination), call)
            let key = try call.authorize(Action("kms:ReEncryptTo"), on: destination)
            let blob = try input.destination.encrypt(plaintext, under: key, call)
            // An alias was repointed in the meantime, so policies were evaluated with an outdated
            // `kms:ReEncryptOnSameKey`.
            guard (key.id == sourceGeneration.key) == resolved.isDestination else { throw .accessChanged }
            return try input.options.output { json in
                json.member("KeyId", key.arn)
                json.member("CiphertextBlob", blob)
                json.member("SourceKeyId", sourceGeneration.key.arn(in: call.services.scope))
                json.member("SourceKeyMaterialId", sourceGeneration.materialID)
                json.member("SourceEncryptionAlgorithm", KMSShapes.symmetricDefault)
                json.member("DestinationKeyMaterialId", key.record.newestGeneration.materialID)
                json.member("DestinationEncryptionAlgorithm", KMSShapes.symmetricDefault)
            }
        }
    }
}

struct CiphertextInput: Sendable {
    private static let modifiersShape = StringListShape(element: StringShape(oneOf: ["IGNORE_CIPHERTEXT"]))

    let bytes: [UInt8]
    /// Whether the call is a dry run that checks everything but the ciphertext, which may then be absent.
    let isIgnored: Bool

    init(reading members: inout Members, isDryRun: Bool) {
        isIgnored = members.optional("DryRunModifiers", Self.modifiersShape)?.isEmpty == false && isDryRun
        bytes =
            isIgnored ? [] : members.required("CiphertextBlob", KMSShapes.ciphertext).withUnsafeBytes { [UInt8]($0) }
    }

    /// The key generation that produced the ciphertext; nil if the ciphertext is malformed.
    var generation: KeyGeneration? { KeyMaterial.reference(in: bytes).flatMap { KeyGeneration(reference: $0) } }
}

/// The key, context and algorithm of one encryption or decryption.
struct CipherParameters: Sendable {
    let keyID: String?
    private let context: EncryptionContext
    private let algorithm: String

    init(reading members: inout Members, prefix: String = "", needsKey: Bool = true) {
        keyID =
            needsKey
            ? members.required(prefix + "KeyId", KMSShapes.keyID) : members.optional(prefix + "KeyId", KMSShapes.keyID)
        context = members.optional(prefix + "EncryptionContext", EncryptionContextShape()) ?? EncryptionContext()
        algorithm = members.optional(prefix + "EncryptionAlgorithm", KMSShapes.algorithm) ?? KMSShapes.symmetricDefault
    }

    func encryptingKey(conditionValues: [String: ContextValue] = [:], _ call: Call) throws(APIError) -> NamedKey {
        try context.validate()
        return try NamedKey(
            keyID ?? "", use: KeyUse(directContext: context, conditionValues: conditionValues), allowsAlias: true, call)
    }

    /// The key that the caller names or, by default, the key recorded in the ciphertext.
    func key(decrypting blob: CiphertextInput, conditionValues: [String: ContextValue] = [:], _ call: Call)
        throws(APIError) -> NamedKey
    {
        try context.validate()
        guard keyID != nil || (algorithm == KMSShapes.symmetricDefault && !blob.isIgnored) else {
            throw APIError(.validation, "KeyId must not be null")
        }
        if blob.isIgnored { return try encryptingKey(conditionValues: conditionValues, call) }
        guard let generation = blob.generation else { throw .invalidCiphertext }
        let use = KeyUse(directContext: context, conditionValues: conditionValues)
        var key =
            if let keyID {
                try NamedKey(keyID, use: use, allowsAlias: true, call)
            } else {
                NamedKey(inCiphertext: generation.key, use)
            }
        key.ciphertext = blob.bytes
        return key
    }

    /// - Returns: The blob in base64.
    func encrypt(_ plaintext: SecretBytes, under key: LoadedKey, _ call: Call) throws(APIError) -> String {
        PageTokens.base64(
            try material(key.record.newestGeneration, of: key, call).encrypt(plaintext, context: context.flattenedPairs)
        )
    }

    func decrypt(_ blob: CiphertextInput, under key: LoadedKey, _ call: Call) throws(APIError) -> (
        generation: KeyGeneration, plaintext: SecretBytes
    ) {
        if blob.isIgnored {
            // The dummy plaintext lets a dry run go through its remaining checks. It is never returned.
            _ = try material(key.record.newestGeneration, of: key, call)
            return (key.record.newestGeneration, SecretBytes(count: 1) { $0[0] = 0 })
        }
        guard let generation = blob.generation else { throw .invalidCiphertext }
        guard key.id == generation.key else {
            throw APIError(
                .kms(.incorrectKey),
                "The key ID in the request does not identify a CMK that can perform this operation.")
        }
        let material = try material(generation, of: key, call)
        guard let plaintext = try? material.decrypt(blob.bytes, context: context.flattenedPairs) else {
            throw .invalidCiphertext
        }
        return (generation, plaintext)
    }

    private func material(_ generation: KeyGeneration, of key: LoadedKey, _ call: Call) throws(APIError) -> KeyMaterial
    {
        try key.requireUsable(for: .encryption, in: call)
        let material = try key.material(generation)
        guard algorithm == KMSShapes.symmetricDefault else { throw key.record.spec.incompatibility(with: algorithm) }
        call.state.audit?.add { $0.add(.key, material.reference) }
        return material
    }
}

/// Request options that prevent a cryptographic operation from returning its result: `DryRun` and `Recipient`.
struct CipherOptions: InputStructure {
    let isDryRun: Bool
    private let hasRecipient: Bool

    init(reading members: inout Members) {
        _ = members.optional("GrantTokens", StringListShape(count: 0...10, element: KMSShapes.grantToken))
        isDryRun = members.flag("DryRun")
        hasRecipient = members.isPresent("Recipient")
    }

    /// Returns the operation's result, or throws if the request has `Recipient` or `DryRun`.
    func output(_ members: @escaping @Sendable (inout JSONWriter) -> Void) throws(APIError) -> ClosureOutput {
        guard !hasRecipient else { throw .unsupportedByKMS("answers that are encrypted for a Recipient") }
        guard !isDryRun else { throw .dryRun }
        return ClosureOutput(writeMembers: members)
    }
}
