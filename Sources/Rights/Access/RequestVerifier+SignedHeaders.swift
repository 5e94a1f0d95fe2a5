import Crypto
import Encodings

/// Checks the signed headers and builds the canonical request that a signature covers.
extension RequestVerifier {
    /// Like AWS, matches `host` case-insensitively; the check that names are lower-case comes later.
    static func isHostSigned(_ names: Range<Int>, in text: RawSpan) -> Bool {
        let host: StaticString = "host"
        var matchedByteCount = 0 // leading bytes of the current name that match `host`
        var nameByteCount = 0
        for i in names {
            let byte = ASCII.lowerCased(text.byte(at: i))
            if byte == ASCII.semicolon {
                if matchedByteCount == 4 && nameByteCount == 4 { return true }
                matchedByteCount = 0
                nameByteCount = 0
            } else {
                if matchedByteCount == nameByteCount && matchedByteCount < 4 && byte == host.utf8Start[matchedByteCount]
                {
                    matchedByteCount += 1
                }
                nameByteCount += 1
            }
        }
        return matchedByteCount == 4 && nameByteCount == 4
    }

    static func canonicalRequest(
        _ signatureFields: SignatureClaim, in text: RawSpan, _ request: Received, _ bytes: RawSpan
    ) throws(AuthenticationFailure) -> CanonicalRequest {
        // Reserve space for everything but the body, plus the hash and the growth of the canonical query.
        var canonical = CanonicalRequest(reservingCapacity: 256 + max(0, bytes.byteCount - request.layout.body.count))
        canonical.appendRequestLine(
            request.layout, in: bytes, query: request.query, leavingOut: signatureFields.signatureParameter)
        let signedFields = try appendSignedHeaders(
            signatureFields.signedHeaders, in: text, request.layout.fields, bytes, to: &canonical)

        if let unsignedIndex = request.headers.steering.first(notIn: signedFields) {
            throw .refused(.unsignedHeader(CallerText.escaped(request.layout.fields[unsignedIndex].name, of: bytes)))
        }
        let bodyHash =
            request.layout.bodyHash.map { Digest(bytes32: $0.span.bytes) }
            ?? SHA256.hash(bytes.extracting(request.layout.body))
        if let digestRange = request.headers.contentDigest, Digest(hex: bytes.extracting(digestRange)) != bodyHash {
            throw .refused(.wrongContentDigest)
        }
        canonical.appendEnd(signedHeaders: signatureFields.signedHeaders, of: text, bodyHash: bodyHash)
        return canonical
    }

    private static func appendSignedHeaders(
        _ names: Range<Int>, in text: RawSpan, _ fields: [RequestLayout.Field], _ bytes: RawSpan,
        to canonical: inout CanonicalRequest
    ) throws(AuthenticationFailure) -> FieldSet {
        var signedFields = FieldSet()
        var previousName: Range<Int>?
        var nameCount = 0
        var start = names.lowerBound
        while start <= names.upperBound {
            let end = text.firstOffset(of: ASCII.semicolon, in: start..<names.upperBound) ?? names.upperBound
            let name = start..<end
            nameCount += 1
            guard nameCount <= signedHeaderCountMax else { throw .refused(.tooManySignedHeaders) }
            guard isLowerCase(name, in: text), previousName.map({ text.isOrdered($0, before: name) }) ?? true else {
                throw .refused(.malformedSignedHeaders)
            }
            let matchedFields = canonical.appendHeader(name, of: text, fields, in: bytes)
            guard !matchedFields.isEmpty else {
                throw .refused(.absentSignedHeader(CallerText.escaped(name, of: text)))
            }
            signedFields.formUnion(matchedFields)
            previousName = name
            start = end + 1
        }
        return signedFields
    }

    private static func isLowerCase(_ name: Range<Int>, in text: RawSpan) -> Bool {
        for i in name where ASCII.isUpperCase(text.byte(at: i)) { return false }
        return !name.isEmpty
    }
}
