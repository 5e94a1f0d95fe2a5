internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Providers
internal import State

/// A chat channel or webhook that gets the region's notifications.
struct Receiver: Equatable, Sendable {
    typealias Kind = ReceiverSettings.Kind

    static let countMax = 16
    static let nameByteCountMax = 64
    static let urlByteCountMax = 4_096
    static let caByteCountMax = 64 << 10
    private static let format: UInt8 = 1
    /// The format that ends with ``managedBy``, from feature level 10 on.
    private static let managedFormat: UInt8 = 2
    private static let signingKeyByteCount = 32

    let name: String
    /// Random, so that a receiver inherits nothing from a removed one of the same name.
    let id: String
    let kind: Kind
    /// The URL's host and port, which are not secret.
    let host: String
    /// The trusted CAs in PEM format; nil for the system's.
    let caCertificates: String?
    let addedAt: Timestamp
    /// The signing key followed by the URL, wrapped like the secret of an access key.
    var wrappedSecrets: [UInt8]
    /// The names of the files of `conclave apply` that declare the receiver. Nil in a new one.
    var managedBy: [String]?

    /// The ID under which the secrets are wrapped. No real access key has it.
    var secretID: String { "notifications/\(id)" }

    static func isValid(name: String) -> Bool {
        (1...nameByteCountMax).contains(name.utf8.count)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    }

    static func newID() -> String { Keyring.randomIdentifier() }

    /// Stores the URL together with a new signing key.
    mutating func wrap(url: String, with keyring: Keyring) {
        let secrets = SecretBytes("", .random(count: Self.signingKeyByteCount), url)
        wrappedSecrets = keyring.wrapCredential(secrets, accessKeyID: secretID, account: "")
    }

    func unwrap(with keyring: Keyring) throws -> (url: String, signingKey: SecretBytes) {
        try keyring.unwrapCredential(wrappedSecrets.span.bytes, accessKeyID: secretID, account: "").withUnsafeBytes {
            (
                String(decoding: $0.dropFirst(Self.signingKeyByteCount), as: UTF8.self),
                SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0.prefix(Self.signingKeyByteCount)))
            )
        }
    }
}

extension Receiver: StateRow {
    static let table = TableDescription.notifications
    static let prefix: [UInt8] = [1]

    static func key(_ name: String) -> RowKey<Self> { makeKey { $0 += name.utf8 } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format: UInt8 = try reader.number()
        guard format == Self.format || format == Self.managedFormat else { throw .unknownValue }
        name = try reader.receiverName()
        id = try reader.text()
        guard let kind = Kind(rawValue: try reader.text()) else { throw .unknownValue }
        self.kind = kind
        host = try reader.text()
        caCertificates = try reader.optionalText(max: Self.caByteCountMax)
        addedAt = try reader.timestamp()
        wrappedSecrets = try reader.field()
        managedBy = format == Self.format ? nil : try reader.managedBy()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(managedBy == nil ? Self.format : Self.managedFormat)
        for text in [name, id, kind.rawValue, host] { bytes.write(text) }
        bytes.write(optional: caCertificates)
        bytes.write(addedAt)
        bytes.write(field: wrappedSecrets)
        if let managedBy { bytes.write(list: managedBy) }
    }
}

extension ByteReader {
    mutating func receiverName() throws(DecodingFailure) -> String { try text(max: Receiver.nameByteCountMax) }
}
