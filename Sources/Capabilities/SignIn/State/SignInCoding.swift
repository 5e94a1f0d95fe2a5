import Access
package import ByteCodec
package import State

extension StoredSignInSettings: SingleRow {
    static let table = TableDescription.signIn
    static let prefix: [UInt8] = [1]
    private static let format: UInt8 = 1

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        for text in [settings.issuer, settings.clientId, settings.publicUrl, settings.groupsClaim] { bytes.write(text) }
        for texts in [settings.scopes, settings.mfaAmr, settings.mfaAcr] { bytes.write(list: texts) }
        bytes.write(optional: settings.nameClaim)
        bytes.write(settings.asksUserinfo)
        bytes.write(UInt32(clamping: settings.sessionSeconds))
        bytes.write(optional: wrappedSecret) { $0.write(field: $1) }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        settings = SignInSettings(issuer: try reader.text(), clientId: try reader.text(), publicUrl: try reader.text())
        settings.groupsClaim = try reader.text()
        settings.scopes = try reader.texts()
        settings.mfaAmr = try reader.texts()
        settings.mfaAcr = try reader.texts()
        settings.nameClaim = try reader.optionalText(max: .max)
        settings.asksUserinfo = try reader.flag()
        settings.sessionSeconds = Int(try reader.number(UInt32.self))
        wrappedSecret = try reader.optional { reader throws(DecodingFailure) in try reader.field() }
    }
}

extension Person: ByteCodable {
    /// Encodes the person, for a stored session or for a message that ``TicketCipher`` seals.
    package func write(to bytes: inout [UInt8]) {
        bytes.write(raw: attemptID)
        bytes.write(verifiedAt)
        for text in [issuer, audience, subject, name] { bytes.write(text) }
        bytes.write(hasSecondFactor)
        bytes.write(optional: listedRoles) { $0.write(list: $1) }
        bytes.write(list: claims.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }) { bytes, claim in
            bytes.write(claim.key)
            switch claim.value {
            case .single(let text):
                bytes.write(false)
                bytes.write(text)
            case .list(let texts):
                bytes.write(true)
                bytes.write(list: texts)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        attemptID = try reader.bytes(Self.attemptIDByteCount)
        verifiedAt = try reader.timestamp()
        issuer = try reader.text()
        audience = try reader.text()
        subject = try reader.text()
        name = try reader.text()
        hasSecondFactor = try reader.flag()
        listedRoles = try reader.optional { reader throws(DecodingFailure) in try reader.texts() }
        let list = try reader.list { reader throws(DecodingFailure) -> (String, Claims.Value) in
            (try reader.text(), try reader.flag() ? .list(try reader.texts()) : .single(try reader.text()))
        }
        claims = Dictionary(list) { first, _ in first }
    }
}

extension SignInSession: StateRow {
    package static let table = TableDescription.signIn
    package static let prefix: [UInt8] = [2]
    private static let format: UInt8 = 1

    /// - Parameter id: A session's ``id`` or, for a scan, its first bytes.
    static func key(_ id: [UInt8]) -> RowKey<Self> { makeKey { $0 += id } }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        person.write(to: &bytes)
        bytes.write(role.account)
        for text in [role.id, role.name, role.arn, client] { bytes.write(text) }
        bytes.write(optional: address)
        bytes.write(keyNumber)
        bytes.write(optional: binding)
        bytes.write(startedAt)
        bytes.write(endsAt)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            person: try Person(from: &reader),
            role: SignInRole(
                account: try reader.account(), id: try reader.text(), name: try reader.text(), arn: try reader.text()),
            client: try reader.text(), address: try reader.optionalText(max: .max), keyNumber: try reader.number(),
            binding: try reader.optionalText(max: .max), startedAt: try reader.timestamp(),
            endsAt: try reader.timestamp())
    }
}

extension ByteReader {
    fileprivate mutating func texts() throws(DecodingFailure) -> [String] { try texts(max: .max, bytesMax: .max) }
}
