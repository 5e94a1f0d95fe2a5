internal import API
internal import Crypto
internal import JSON
internal import Policies
internal import State

/// GenerateMac and VerifyMac.
extension KMS {
    enum GenerateMac: KMSQuery {
        // As for ``Sign``.
        static let worksOnOutdatedData = false
        static let allowsStaleRead = false

        struct Input: InputStructure {
            private let keyID: String
            private let message: SecretBytes
            let algorithm: String
            let options: CipherOptions

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                message = members.required("Message", KMSShapes.plaintext)
                algorithm = members.required("MacAlgorithm", KMSShapes.macAlgorithm)
                options = CipherOptions(reading: &members)
            }

            fileprivate func key(_ call: Call) throws(APIError) -> NamedKey {
                let use = KeyUse(conditionValues: ["kms:macalgorithm": .text(algorithm)])
                return try NamedKey(keyID, use: use, allowsAlias: true, call)
            }

            fileprivate func mac(under key: LoadedKey, _ call: Call) throws(APIError) -> [UInt8] {
                try key.requireUsable(for: .mac, in: call)
                return try key.record.spec.macHash(named: algorithm).authenticate(message.bytes, with: try key.macKey())
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey { try input.key(call) }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let mac = try input.mac(under: key, call)
            return try input.options.output { json in
                json.member("KeyId", key.arn)
                json.member("Mac", PageTokens.base64(mac))
                json.member("MacAlgorithm", input.algorithm)
            }
        }
    }

    enum VerifyMac: KMSQuery {
        struct Input: InputStructure {
            let parameters: GenerateMac.Input
            let mac: SecretBytes

            init(reading members: inout Members) {
                parameters = GenerateMac.Input(reading: &members)
                mac = members.required("Mac", KMSShapes.ciphertext)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try input.parameters.key(call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let expectedMAC = try input.parameters.mac(under: key, call)
            guard isEqualInConstantTime(expectedMAC.span.bytes, input.mac.bytes) else {
                throw APIError(.kms(.invalidMAC), nil)
            }
            return try input.parameters.options.output { json in
                json.member("KeyId", key.arn)
                json.member("MacValid", true)
                json.member("MacAlgorithm", input.parameters.algorithm)
            }
        }
    }
}
