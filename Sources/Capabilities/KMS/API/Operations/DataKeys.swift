internal import API
internal import Crypto
internal import JSON

/// Operations that generate random bytes, with or without a copy encrypted under a key (kms-api.md section 6).
extension KMS {
    enum GenerateDataKey: KMSQuery {
        struct Input: InputStructure {
            let cipher: CipherParameters
            /// The data key's length in bytes, once for each of `KeySpec` and `NumberOfBytes` that is present. A valid
            /// request has exactly one.
            let requestedLengths: [Int64]
            let options: CipherOptions

            init(reading members: inout Members) {
                cipher = CipherParameters(reading: &members)
                let lengthFromSpec: Int64? = members.optional("KeySpec", StringShape(oneOf: ["AES_256", "AES_128"])).map
                {
                    $0 == "AES_128" ? 16 : 32
                }
                requestedLengths = [lengthFromSpec, members.optional("NumberOfBytes", KMSShapes.byteCount)].compactMap {
                    $0
                }
                options = CipherOptions(reading: &members)
            }

            fileprivate func key(_ call: Call) throws(APIError) -> NamedKey {
                guard requestedLengths.count == 1 else {
                    throw APIError(.validation, "Please specify either number of bytes or key spec.")
                }
                return try cipher.encryptingKey(call)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey { try input.key(call) }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            try KMS.dataKey(input, under: key, includesPlaintext: true, call)
        }
    }

    enum GenerateDataKeyWithoutPlaintext: KMSQuery {
        typealias Input = GenerateDataKey.Input

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey { try input.key(call) }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            try KMS.dataKey(input, under: key, includesPlaintext: false, call)
        }
    }

    private static func dataKey(
        _ input: GenerateDataKey.Input, under key: LoadedKey, includesPlaintext: Bool, _ call: Call
    ) throws(APIError) -> ClosureOutput {
        let plaintext = SecretBytes.random(count: Int(input.requestedLengths[0]))
        let blob = try input.cipher.encrypt(plaintext, under: key, call)
        return try input.options.output { json in
            json.member("KeyId", key.arn)
            json.member("KeyMaterialId", key.record.newestGeneration.materialID)
            json.member("CiphertextBlob", blob)
            if includesPlaintext { json.member("Plaintext", base64: plaintext) }
        }
    }

    enum GenerateRandom: KMSQuery {
        struct Input: InputStructure {
            let length: Int64?
            let hasCustomKeyStore: Bool
            let options: CipherOptions

            init(reading members: inout Members) {
                length = members.optional("NumberOfBytes", KMSShapes.byteCount)
                hasCustomKeyStore = members.isPresent("CustomKeyStoreId")
                options = CipherOptions(reading: &members)
            }
        }

        static func target(of input: Input, _ call: Call) -> AnyResource { AnyResource() }

        static func answer(_ input: Input, on _: Void, _ call: Call) throws(APIError) -> ClosureOutput {
            guard let length = input.length else { throw APIError(.validation, "NumberOfBytes is required.") }
            guard !input.hasCustomKeyStore else { throw .unsupportedByKMS("custom key stores") }
            return try input.options.output { $0.member("Plaintext", base64: .random(count: Int(length))) }
        }
    }
}
