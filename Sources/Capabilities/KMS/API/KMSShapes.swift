internal import API
internal import Crypto
internal import JSON
internal import State

/// Input constraints from botocore's `kms/2014-11-01` model.
enum KMSShapes {
    static let keyID = StringShape(1...2048)
    static let description = StringShape(0...8192)
    static let policy = StringShape(1...131_072)
    static let policyName = StringShape(1...128)
    /// The name of an alias or a grant.
    static let name = StringShape(
        1...256,
        pattern: ShapePattern("^[a-zA-Z0-9:/_-]+$", of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + ":/_-")))
    static let principal = StringShape(
        1...256,
        pattern: ShapePattern(#"^[\w+=,.@:/-]+$"#, of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "_+=,.@:/-"))
    )
    static let grantID = StringShape(1...128)
    static let grantToken = StringShape(1...8192, isSensitive: true)
    static let plaintext = SecretBlobShape(length: 1...4096)
    static let ciphertext = SecretBlobShape(length: 1...6144)
    static let byteCount = IntegerShape(range: 1...1024)

    static let symmetricDefault = KeySpec.symmetric.name
    static let algorithm = oneOf("SYMMETRIC_DEFAULT RSAES_OAEP_SHA_1 RSAES_OAEP_SHA_256 SM2PKE")
    static let keyUsage = oneOf("SIGN_VERIFY ENCRYPT_DECRYPT GENERATE_VERIFY_MAC KEY_AGREEMENT ENCAPSULATE_DECAPSULATE")
    static let keySpec = oneOf(
        """
        RSA_2048 RSA_3072 RSA_4096 ECC_NIST_P256 ECC_NIST_P384 ECC_NIST_P521 ECC_SECG_P256K1 SYMMETRIC_DEFAULT HMAC_224 HMAC_256 HMAC_384 HMAC_512
        SM2 ML_DSA_44 ML_DSA_65 ML_DSA_87 ECC_NIST_EDWARDS25519 ML_KEM_512 ML_KEM_768 ML_KEM_1024
        """)
    static let signingAlgorithm = oneOf(
        """
        RSASSA_PSS_SHA_256 RSASSA_PSS_SHA_384 RSASSA_PSS_SHA_512 RSASSA_PKCS1_V1_5_SHA_256 RSASSA_PKCS1_V1_5_SHA_384
        RSASSA_PKCS1_V1_5_SHA_512 ECDSA_SHA_256 ECDSA_SHA_384 ECDSA_SHA_512 SM2DSA ML_DSA_SHAKE_256 ED25519_SHA_512
        ED25519_PH_SHA_512
        """)
    static let messageType = oneOf("RAW DIGEST EXTERNAL_MU")
    static let macAlgorithm = oneOf("HMAC_SHA_224 HMAC_SHA_256 HMAC_SHA_384 HMAC_SHA_512")
    /// The grant operations that are valid for some type of key here.
    static let grantOperation = oneOf(
        """
        Decrypt Encrypt GenerateDataKey GenerateDataKeyWithoutPlaintext ReEncryptFrom ReEncryptTo CreateGrant RetireGrant DescribeKey
        GenerateDataKeyPair GenerateDataKeyPairWithoutPlaintext Sign Verify GetPublicKey GenerateMac VerifyMac
        """)

    static func oneOf(_ words: String) -> StringShape {
        StringShape(oneOf: words.split(whereSeparator: \.isWhitespace).map { String($0) })
    }
}

/// A string map whose keys are compared byte by byte. `String` keys would treat different Unicode encodings of one
/// character as equal.
struct EncryptionContextShape: Shape {
    var placeholder: EncryptionContext { EncryptionContext() }

    func read(_ object: JSONValue, at path: MemberPath, _ problems: inout Problems) -> EncryptionContext? {
        guard case .object(let members) = object else {
            problems.wrongType(TypeMismatch.structure(object))
            return nil
        }
        var values: [TagKey: String] = [:]
        for member in members {
            // The parser marks a value as secret if its key happens to match the name of a secret member.
            if case .secret(let bytes) = member.value {
                values[TagKey(member.name)] = bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            } else {
                values[TagKey(member.name)] = StringShape().read(member.value, at: path, &problems)
            }
        }
        return EncryptionContext(values.map { Tag(key: $0.key, value: $0.value) })
    }
}

extension EncryptionContext {
    /// Maximum total size of the names and values (kms-api.md 6.4).
    static let byteCountMax = 8_150

    func validate() throws(APIError) {
        let counts = flattenedPairs.map(\.utf8.count)
        guard !counts.contains(0), counts.reduce(0, +) <= Self.byteCountMax else {
            throw APIError(.validation, "Invalid EncryptionContext")
        }
    }
}

/// An input that contains only `KeyId`.
struct KeyInput: InputStructure {
    let keyID: String

    init(reading members: inout Members) { keyID = members.required("KeyId", KMSShapes.keyID) }
}

/// The input of an operation that lists items belonging to one key.
struct KeyListInput: InputStructure {
    let keyID: String
    let paging: KMSPaging

    init(reading members: inout Members) {
        keyID = members.required("KeyId", KMSShapes.keyID)
        paging = KMSPaging(reading: &members)
    }
}

/// `Limit` and `Marker` (kms-api.md 5.4).
struct KMSPaging: InputStructure {
    private let limit: Int64?
    private let marker: String?

    init(reading members: inout Members) {
        limit = members.optional("Limit", IntegerShape(range: 1...1000))
        marker = members.optional("Marker", StringShape(1...1024))
    }

    /// The range to read from a long list to build one page: the items after the cursor, up to one more than the page
    /// holds.
    func window(of listID: String, defaultLimit count: Int, _ call: Call) throws(APIError) -> (
        after: String, limit: Int
    ) {
        (String(decoding: try cursor(of: listID, call) ?? [], as: UTF8.self), (limit.map { Int($0) } ?? count) + 1)
    }

    private func cursor(of listID: String, _ call: Call) throws(APIError) -> [UInt8]? {
        guard let marker else { return nil }
        guard let last = try? call.services.pageTokens.cursor(in: marker, call.pageScope([listID]), now: call.now)
        else {
            throw APIError(.kms(.invalidMarker), nil)
        }
        return last
    }

    /// Builds one page of a list response.
    ///
    /// - Parameter listID: Identifies what is listed, such as a key's ARN. A marker is valid only for the same list.
    /// - Parameter sortKey: An item's sort key. `items` must already be in that order.
    func page<Item: Sendable>(
        _ name: StaticString, _ items: [Item], of listID: String, defaultLimit count: Int, _ call: Call,
        sortKey: (Item) -> String,
        write: @escaping @Sendable (inout JSONWriter, Item) -> Void
    ) throws(APIError) -> ClosureOutput {
        let scope = call.pageScope([listID])
        let tokens = call.services.pageTokens
        var remainingItems = items[...]
        if let last = try cursor(of: listID, call) {
            remainingItems = remainingItems.drop { !last.lexicographicallyPrecedes(sortKey($0).utf8) }
        }
        let page = Array(remainingItems.prefix(limit.map { Int($0) } ?? count))
        let nextMarker =
            page.count < remainingItems.count
            ? page.last.map { tokens.token(cursor: Array(sortKey($0).utf8), scope, now: call.now) } : nil
        return ClosureOutput { json in
            json.array(name, page) { json, item in json.object { write(&$0, item) } }
            json.member("NextMarker", ifPresent: nextMarker)
            json.member("Truncated", nextMarker != nil)
        }
    }

    /// A sort key that orders numbers correctly as strings.
    static func sortKey(_ number: Int) -> String { String(1_000_000 + number) }
}
