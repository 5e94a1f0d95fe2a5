import Crypto
package import Encodings

/// Checks the SigV4 signature of requests to one service in one region, on the bytes that were received.
///
/// It answers who signed, or the error that AWS gives. It does not parse the body and believes nothing in the request before the
/// signature is right. Safe from any thread; nothing in it waits.
///
/// Source: AWS General Reference, "Signature Version 4 signing process"; the order of the checks is that of AWS's JSON services.
package final class RequestVerifier: Sendable {
    /// Longest `Authorization` header, in bytes.
    package static let authorizationByteCountMax = 4 * 1024
    /// Most names in `SignedHeaders`. Clients send up to a dozen.
    package static let signedHeaderCountMax = 64
    /// Most header lines of a request. The HTTP parser stops earlier.
    package static let fieldCountMax = FieldSet.fieldCountMax
    /// Longest access key id that is looked up, in characters (`AccessKeyId` of the IAM API).
    static let keyIDByteCountMax = AccessKey.idCharacterCounts.upperBound

    private let region: [UInt8]
    private let service: [UInt8]
    private let serviceName: String
    /// How far the clocks of client and server may differ, each way, in seconds; the limit itself is still accepted. AWS's values: 15 minutes
    /// for IAM and STS, 5 for Secrets Manager.
    package let windowSeconds: Int64
    private let acceptsPresigned: Bool
    private let keys: KeyLookup
    /// Derived keys; tests count in it.
    let cache: SigningKeyCache
    /// Stands in for keys that do not exist, so that they cost as much as those that do.
    private let impostor: AccessKey

    /// Finds the access key of an id. A long-term key is found by that alone, and the request's session token, if there is one, is left to the
    /// verifier; a temporary key is found by its token. Nil when there is no such key, or the token is not that of the key.
    package typealias KeyLookup = @Sendable (_ id: String, _ sessionToken: String?) -> AccessKey?

    /// - Parameters:
    ///   - region: The only region that credentials may be scoped to.
    ///   - service: The signing name of the service, `secretsmanager`.
    ///   - acceptsPresigned: Whether the signature may be in the query. Such a request is good for at most ``windowSeconds``,
    ///     whatever its `X-Amz-Expires` says. When false, a presigned request counts as not signed.
    ///   - keys: Called at every request, on the caller's thread.
    package init(region: String, service: String, acceptsPresigned: Bool = false, keys: @escaping KeyLookup) {
        self.region = Array(region.utf8)
        self.service = Array(service.utf8)
        serviceName = service
        windowSeconds = ["iam", "sts"].contains(service) ? 900 : 300
        self.acceptsPresigned = acceptsPresigned
        self.keys = keys
        cache = SigningKeyCache()
        impostor = AccessKey(
            secret: AccessKey.randomSecret(), of: Principal(rootOf: "000000000000", accessKeyID: ""), isActive: false, generation: 0)
    }

    /// Returns a verifier of the same service and keys for another region.
    package func inRegion(_ region: String) -> RequestVerifier {
        RequestVerifier(region: region, service: serviceName, acceptsPresigned: acceptsPresigned, keys: keys)
    }

    /// Checks one request.
    ///
    /// - Parameters:
    ///   - layout: Where the parts of the request lie in `bytes`.
    ///   - millisecondsSince1970: The server's wall clock.
    /// - Returns: Who signed it.
    /// - Throws: The answer to give, first fault first.
    package func verify(
        _ layout: RequestLayout, in bytes: RawSpan, now millisecondsSince1970: Int64
    ) throws(AuthenticationFailure) -> Principal {
        let headers = try HeaderIndex(layout, in: bytes)
        let query = try QueryString(layout.query, of: bytes)
        let now = SigningTime(millisecondsSince1970: millisecondsSince1970)
        let header = headers.authorization.flatMap { $0.isEmpty ? nil : $0 }
        let isPresigned = query.index(of: "X-Amz-Algorithm") != nil

        switch (header, isPresigned) {
        case (.some, true):
            throw .bothCarriers
        case (.some(let header), false):
            guard header.count <= Self.authorizationByteCountMax else { throw .refused(.authorizationTooLong) }
            let claim = try SignatureClaim(header: header, headers, in: bytes)
            return try verify(claim, in: bytes, Received(layout: layout, headers: headers, query: query), bytes, now)
        case (nil, true) where acceptsPresigned:
            let text = query.decoded.span.bytes
            var claim = try SignatureClaim(query, in: text, headers, in: bytes)
            // A token that tells who somebody is (GetCallerIdentity). AWS takes it for the whole window, and those who send it count on that.
            if serviceName == "sts", bytes.isEqual(layout.method, to: "GET") { claim.expiresSeconds = nil }
            return try verify(claim, in: text, Received(layout: layout, headers: headers, query: query), bytes, now)
        case (nil, _):
            throw .missingToken
        }
    }

    /// A request, read as far as the headers and the query.
    struct Received {
        let layout: RequestLayout
        let headers: HeaderIndex
        let query: QueryString
    }

    private func verify(
        _ claim: SignatureClaim, in text: RawSpan, _ request: Received, _ bytes: RawSpan, _ now: SigningTime
    ) throws(AuthenticationFailure) -> Principal {
        try checkDate(claim, in: text, now)
        guard Self.isHostSigned(claim.signedHeaders, in: text) else { throw .hostNotSigned }
        guard text.isEqual(claim.algorithm, to: SigV4.algorithm) else {
            throw .unsupportedAlgorithm(CallerText.escaped(claim.algorithm, of: text))
        }
        let credential = try checkCredential(claim, in: text)

        // A signature of another form cannot be right: nothing is hashed and no key is looked up for it.
        guard let signature = Digest(hex: text.extracting(claim.signature)) else { throw .signatureMismatch }
        // All but Lambda lives at the root. In Lambda's paths, `.` and `..` could change the route without changing the signature.
        guard request.layout.isRootPath(in: bytes) || serviceName == "lambda" && CanonicalPath.isPlain(request.layout.path, of: bytes) else {
            throw .refused(.wrongPath)
        }
        var canonical = try Self.canonicalRequest(claim, in: text, request, bytes)
        canonical.becomeStringToSign(date: claim.date, scope: credential.scope, of: text)
        return try decide(claim, credential, in: text, signature: signature, stringToSign: canonical.text.span.bytes, now)
    }

    // MARK: Time

    private var windowText: String { "\(windowSeconds / 60) min." }

    private func checkDate(_ claim: SignatureClaim, in text: RawSpan, _ now: SigningTime) throws(AuthenticationFailure) {
        guard let signed = SigningTime(claim.date, of: text) else { throw .malformedDate(CallerText.escaped(claim.date, of: text)) }
        let validSeconds = min(claim.expiresSeconds ?? windowSeconds, windowSeconds)
        let oldest = now.adding(seconds: -validSeconds)
        let newest = now.adding(seconds: windowSeconds)
        if signed.secondsSince1970 < oldest.secondsSince1970 {
            let window = validSeconds == windowSeconds ? windowText : "\(validSeconds) sec."
            throw .expired(signed: signed.text, oldest: oldest.text, now: now.text, window: window)
        }
        if signed.secondsSince1970 > newest.secondsSince1970 {
            throw .notYetCurrent(signed: signed.text, newest: newest.text, now: now.text, window: windowText)
        }
    }

    // MARK: Credential

    /// The fields of a credential, as ranges.
    private struct Credential {
        let keyID: Range<Int>
        let date: Range<Int>
        /// Date, region, service and terminator together.
        let scope: Range<Int>
    }

    /// Compares every field of the scope with what it must be. Region and service are part of the key derivation as well; the
    /// terminator is not, since the server puts in its own.
    private func checkCredential(_ claim: SignatureClaim, in text: RawSpan) throws(AuthenticationFailure) -> Credential {
        guard let fields = Self.fiveFields(of: claim.credential, in: text) else {
            throw .malformedCredential(CallerText.escaped(claim.credential, of: text))
        }
        let signedDate = claim.date.prefix(SigningTime.dateByteCount)

        var faults = AuthenticationFailure.ScopeFaults()
        faults.isRegionWrong = !text.isEqual(fields.2, to: region)
        if !text.isEqual(fields.3, to: service) { faults.expectedService = serviceName }
        if !text.isEqual(fields.4, to: SigV4.terminator) { faults.terminator = CallerText.escaped(fields.4, of: text) }
        if !text.isEqual(fields.1, to: signedDate, of: text) {
            faults.date = (CallerText.escaped(fields.1, of: text), CallerText.escaped(claim.date, of: text))
        }
        guard faults == AuthenticationFailure.ScopeFaults() else { throw .wrongScope(faults) }
        return Credential(keyID: fields.0, date: fields.1, scope: fields.1.lowerBound..<claim.credential.upperBound)
    }

    private typealias Fields = (Range<Int>, Range<Int>, Range<Int>, Range<Int>, Range<Int>)

    /// What stands between slashes, if there are exactly four of them.
    private static func fiveFields(of range: Range<Int>, in text: RawSpan) -> Fields? {
        var start = range.lowerBound
        func next() -> Range<Int>? {
            guard let end = text.firstOffset(of: ASCII.slash, in: start..<range.upperBound) else { return nil }
            defer { start = end + 1 }
            return start..<end
        }
        guard let a = next(), let b = next(), let c = next(), let d = next(), next() == nil else { return nil }
        return (a, b, c, d, start..<range.upperBound)
    }

    // MARK: The decision

    /// Finds the key and compares the signatures. Whether the key exists shows in the answer only: both ways go through the same
    /// cache, one HMAC and one comparison. (The first use of an existing key on a day derives it, four HMACs more.)
    private func decide(
        _ claim: SignatureClaim, _ credential: Credential, in text: RawSpan, signature: Digest, stringToSign: RawSpan, _ now: SigningTime
    ) throws(AuthenticationFailure) -> Principal {
        let id = keyID(credential.keyID, in: text)
        // An empty token is none. Some SDKs send one with a long-term key that they got from a credentials endpoint.
        let token = claim.sessionToken.flatMap { $0.isEmpty ? nil : $0 }
        let candidate = id.flatMap { keys($0, token) }
        let found = candidate.flatMap { $0.isActive && $0.id == id ? $0 : nil }
        let key = found ?? impostor
        let signingKey = cache.signingKey(of: key, day: Self.day(credential.date, in: text), evicting: found == nil ? id : nil) {
            SigningKey.derive(secret: key.secret, date: text.extracting(credential.date), region: region, service: service)
        }
        let isRight = signingKey.authenticate(stringToSign).isEqualInConstantTime(to: signature)

        guard let found else {
            // A token that opened, but whose role or user is gone, belongs to an unknown key.
            let isTokenBad = candidate == nil && token != nil && id?.hasPrefix(AccessKey.temporaryPrefix) ?? false
            throw isTokenBad ? .invalidSessionToken : .unknownAccessKey
        }
        guard isRight else { throw .signatureMismatch }
        guard case .session(let session) = found.principal.kind else {
            guard token == nil else { throw .invalidSessionToken }
            return found.principal
        }
        guard token != nil else { throw .invalidSessionToken }
        guard now.secondsSince1970 < session.expiresAt else { throw .expiredSessionToken }
        return found.principal
    }

    /// The key id, if it has a form that is worth a lookup.
    private func keyID(_ range: Range<Int>, in text: RawSpan) -> String? {
        guard 1...Self.keyIDByteCountMax ~= range.count else { return nil }
        for i in range where !AccessKey.isIDCharacter(text.byte(at: i)) { return nil }
        return text.string(range)
    }

    /// The 8 characters of a date as one number, which sorts as they do.
    private static func day(_ date: Range<Int>, in text: RawSpan) -> UInt64 {
        var day: UInt64 = 0
        for i in date { day = day << 8 | UInt64(text.byte(at: i)) }
        return day
    }
}
