internal import API
internal import Access
internal import AuditRecords
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import KMS
internal import Keyring
internal import Policies
internal import State

/// A function's KMS key (`KMSKeyArn`), and its environment variables encrypted under that key.
///
/// As in AWS, callers need `kms:Encrypt` to set the variables and `kms:Decrypt` to see them. The function needs no
/// permission of its own, but it cannot run if its role is explicitly denied or the key is not enabled.
struct EnvironmentKey: Codable, Sendable {
    /// The key's ARN, as the caller specified it.
    let arn: String
    /// A `CiphertextBlob` of the variables as JSON. Nil if there are none.
    private let ciphertext: Data?

    init(_ arn: String, encrypting variables: [String: String], of function: FunctionARN, _ call: Call) throws(APIError)
    {
        guard arn.hasPrefix("arn:"), let name = try? call.keyName(arn), name.account == function.key.account else {
            throw .invalidValue("KMSKeyArn must be the ARN of a KMS key of this account and region.")
        }
        let material: KeyMaterial
        do throws(APIError) {
            let key = try call.key(named: arn, in: name.account)
            material = try Self.auditingKeyUse(.encrypt, of: .key(key.id), for: function, call) { () throws(APIError) in
                try Self.require(.encrypt, on: key, alias: name.aliasName, for: function, call)
                return try key.material()
            }
        } catch {
            guard error.code.name(in: Service.kms.name) != nil else { throw error }
            throw .invalidValue("Lambda was unable to encrypt your environment variables: \(error.message ?? "")")
        }
        try self.init(arn, encrypting: variables, of: function, under: material)
    }

    /// Encrypts without checking any policy.
    init(_ arn: String, encrypting variables: [String: String], of function: FunctionARN, under material: KeyMaterial)
        throws(APIError)
    {
        guard let json = try? JSONEncoder().encode(variables) else { throw .internalFailure }
        let plaintext = json.withUnsafeBytes { SecretBytes(copying: $0) }
        self.arn = arn
        ciphertext =
            variables.isEmpty
            ? nil : Data(material.encrypt(plaintext, context: Self.context(of: function).flattenedPairs))
    }

    /// - Parameter isFunctionCaller: Whether the caller is the function itself, which only an explicit Deny stops.
    func decryptVariables(of function: FunctionARN, isFunctionCaller: Bool = false, _ call: Call) throws(APIError)
        -> [String: String]
    {
        guard let ciphertext else { return [:] }
        let blob = [UInt8](ciphertext)
        do throws(APIError) {
            guard let generation = keyGeneration else { throw .invalidCiphertext }
            let name = KeyName.key(generation.key)
            let material = try Self.auditingKeyUse(.decrypt, of: name, for: function, call) { () throws(APIError) in
                guard let key = try call.services.keys.key(name) else {
                    throw APIError(key: name.notFound(in: call.services.scope))
                }
                try Self.require(.decrypt, on: key, isFunctionCaller: isFunctionCaller, for: function, call)
                return try key.material(generation)
            }
            guard let plaintext = try? material.decrypt(blob, context: Self.context(of: function).flattenedPairs),
                let variables = try? JSONDecoder().decode(
                    [String: String].self, from: plaintext.withUnsafeBytes { Data($0) })
            else { throw .invalidCiphertext }
            return variables
        } catch {
            throw APIError(
                error.code,
                "Lambda was unable to decrypt the environment variables: \(error.message ?? error.code.jsonForm.type)")
        }
    }

    /// Decrypts without checking any policy, for the cluster's own use.
    ///
    /// - Returns: Nil if the key is not usable.
    func variables(of function: FunctionARN, in store: StateStore) throws -> [String: String]? {
        guard let ciphertext else { return [:] }
        let blob = [UInt8](ciphertext)
        guard let generation = keyGeneration, let key = try store.kms.key(.key(generation.key))?.record,
            key.failure(in: store.scope) == nil, let material = try store.kms.material(generation)
        else { return nil }
        let plaintext = try material.decrypt(blob, context: Self.context(of: function).flattenedPairs)
        return try JSONDecoder().decode([String: String].self, from: plaintext.withUnsafeBytes { Data($0) })
    }

    /// The last field of the ARN: `alias/NAME` or `key/ID`.
    var resourceName: String { ARN(arn)?.resource ?? arn }

    /// Nil if there are no variables.
    var keyGeneration: KeyGeneration? {
        ciphertext.flatMap { KeyMaterial.reference(in: [UInt8]($0)) }.flatMap { KeyGeneration(reference: $0) }
    }

    private static func context(of function: FunctionARN) -> EncryptionContext {
        EncryptionContext([Tag(key: TagKey("aws:lambda:FunctionArn"), value: function.description)])
    }

    /// Adds the use of a key, or its refusal, to the call's audit record. Refusals are recorded here because the call
    /// may succeed without the variables.
    private static func auditingKeyUse(
        _ action: Action, of key: KeyName, for function: FunctionARN, _ call: Call,
        _ use: () throws(APIError) -> KeyMaterial
    ) throws(APIError) -> KeyMaterial {
        // Add the function first, because a record's first resource is the target of the call.
        call.state.audit?.add { $0.add(.resource, function.description) }
        call.record(key: key)
        do throws(APIError) {
            let material = try use()
            call.state.audit?.add { $0.add(.key, material.reference) }
            return material
        } catch {
            call.state.audit?.add {
                $0.add(.detail, "keyRefused=\(action.name) on \(key.arn(in: call.services.scope))")
            }
            throw error
        }
    }

    private static func require(
        _ action: Action, on key: LoadedKey, alias: String? = nil, isFunctionCaller: Bool = false,
        for function: FunctionARN,
        _ call: Call
    ) throws(APIError) {
        var check = try call.keyCheck(key, KeyUse(context: context(of: function), alias: alias))
        check.conditionOverrides = [
            .other("kms:viaservice"): .text("lambda.\(call.services.scope.region).amazonaws.com"),
            .known(.viaAWSService): .flag(true),
        ]
        let decision = try check.decide(action).decision
        if isFunctionCaller, case .implicitlyDenied = decision { return }
        if let refusal = decision.refusal(of: action, to: call.principal.arn, on: key.arn) {
            throw APIError(.accessDenied, refusal)
        }
    }
}

extension LambdaFunction {
    /// The function as the caller may see it: with its variables, or with the reason why they cannot be decrypted.
    func withEnvironmentVisible(to call: Call) -> LambdaFunction {
        var function = self
        do throws(APIError) {
            let variables = try content.environmentKey?.decryptVariables(of: arn, call) ?? content.environment
            function.decryptedEnvironment = .success(loginVariables(variables, visibleTo: call))
        } catch {
            function.decryptedEnvironment = .failure(error)
        }
        return function
    }

    /// Sets the environment variables and their KMS key.
    ///
    /// - Parameter variables: Nil keeps the current variables.
    /// - Parameter keyARN: Nil keeps the key; an empty string removes it.
    mutating func setEnvironment(_ variables: [String: String]?, keyARN: String?, _ call: Call) throws(APIError) {
        let oldARN = content.environmentKey?.arn ?? ""
        let newARN = keyARN ?? oldARN
        guard variables != nil || newARN != oldARN else { return }
        var plaintextVariables = variables ?? content.environment
        if variables == nil, let oldKey = content.environmentKey {
            plaintextVariables = try oldKey.decryptVariables(of: arn, call)
        }
        content.environmentKey =
            newARN.isEmpty ? nil : try EnvironmentKey(newARN, encrypting: plaintextVariables, of: arn, call)
        content.environment = newARN.isEmpty ? plaintextVariables : [:]
    }
}
