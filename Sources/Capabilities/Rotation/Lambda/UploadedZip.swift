internal import API
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPServer
internal import Synchronization

/// The base64 text of `ZipFile` inside a large request body. The text is split off without being parsed, so that the
/// caller is first authorized from the other members, and is then decoded in place. Thread-safe.
final class UploadedZip: UploadedMember {
    private static let quote = UInt8(ascii: "\"")
    private static let backslash = UInt8(ascii: "\\")

    private let upload: Upload
    private let base64Range: Range<Int>
    /// The length of the zip file, once it has overwritten the base64 text. Cached because a retried call must not
    /// decode twice.
    private let decodeResult = Mutex<Result<Int, APIError>?>(nil)

    private init(_ upload: Upload, base64Range: Range<Int>) {
        self.upload = upload
        self.base64Range = base64Range
    }

    /// - Returns: The zip file, and a copy of the body in which `ZipFile` is empty.
    /// - Throws: RequestEntityTooLargeException if that copy still exceeds the normal body limit.
    static func split(_ upload: Upload) throws(APIError) -> (member: UploadedZip, others: SecretBytes) {
        try upload.withBytes { body throws(APIError) in
            guard let base64Range = findBase64Range(in: UnsafeRawBufferPointer(body)),
                body.count - base64Range.count <= HTTPLimits.bodyBytesMax
            else {
                throw APIError(
                    .tooLarge, "The members other than ZipFile may have \(HTTPLimits.bodyBytesMax) bytes together.")
            }
            let remainingBody = SecretBytes(count: body.count - base64Range.count) { remainingBody in
                remainingBody.copyMemory(from: UnsafeRawBufferPointer(rebasing: body[..<base64Range.lowerBound]))
                UnsafeMutableRawBufferPointer(rebasing: remainingBody[base64Range.lowerBound...])
                    .copyMemory(from: UnsafeRawBufferPointer(rebasing: body[base64Range.upperBound...]))
            }
            return (UploadedZip(upload, base64Range: base64Range), remainingBody)
        }
    }

    /// Finds the range between the quotation marks of `ZipFile` or `Code.ZipFile`. The nesting matters, since a tag or
    /// a variable may have that name too. Base64 contains no quotation mark, so the next one ends the value.
    private static func findBase64Range(in body: UnsafeRawBufferPointer) -> Range<Int>? {
        let end = min(body.count, HTTPLimits.bodyBytesMax)
        var position = 0
        var depth = 0
        var isInCode = false
        func consume(_ byte: UInt8) -> Bool {
            while position < end, body[position] <= 0x20 { position += 1 }
            guard position < end, body[position] == byte else { return false }
            position += 1
            return true
        }
        while position < end {
            guard consume(quote) else {
                if position < end {
                    depth += body[position] == UInt8(ascii: "{") ? 1 : body[position] == UInt8(ascii: "}") ? -1 : 0
                }
                position += 1
                continue
            }
            let start = position
            while position < end, body[position] != quote { position += body[position] == backslash ? 2 : 1 }
            let name = body[start..<min(position, end)]
            if depth == 1 { isInCode = name.elementsEqual("Code".utf8) }
            let isZipFile = (depth == 1 || depth == 2 && isInCode) && name.elementsEqual("ZipFile".utf8)
            position += 1
            guard isZipFile, consume(UInt8(ascii: ":")), consume(quote), let base = body.baseAddress else { continue }
            return memchr(base + position, CInt(quote), body.count - position).map {
                position..<base.distance(to: UnsafeRawPointer($0))
            }
        }
        return nil
    }

    /// Decodes the base64 text in place. This can take 100 ms or more, so do not call it on an event loop.
    func decode() throws(APIError) -> ZipFile {
        let result = decodeResult.withLock { decodeResult -> Result<Int, APIError> in
            if let decodeResult { return decodeResult }
            let result = upload.withBytes { Self.decode(UnsafeMutableRawBufferPointer(rebasing: $0[base64Range])) }
            if case .success(let count) = result { upload.discard(after: base64Range.lowerBound + count) }
            decodeResult = result
            return result
        }
        return .uploaded(upload, base64Range.lowerBound..<base64Range.lowerBound + (try result.get()))
    }

    private static func decode(_ text: UnsafeMutableRawBufferPointer) -> Result<Int, APIError> {
        let count = unescape(text).flatMap {
            Base64.decodeInPlace(UnsafeMutableRawBufferPointer(rebasing: text[..<$0]))
        }
        return count.map { .success($0) } ?? .failure(APIError(.serialization, SecretBlobShape.notBase64))
    }

    /// Removes JSON escapes in place. Some JSON encoders escape base64 characters: PHP writes `\/`, and .NET writes
    /// `\u002B`.
    ///
    /// - Returns: The new length, or nil if an escape does not stand for an ASCII character.
    private static func unescape(_ text: UnsafeMutableRawBufferPointer) -> Int? {
        guard let base = text.baseAddress, memchr(base, CInt(backslash), text.count) != nil else { return text.count }
        var readIndex = 0
        var writeIndex = 0
        while readIndex < text.count {
            var byte = text[readIndex]
            if byte != backslash {
                readIndex += 1
            } else if text[readIndex...].starts(with: #"\/"#.utf8) {
                byte = UInt8(ascii: "/")
                readIndex += 2
            } else {
                guard text.count - readIndex >= 6, text[readIndex...].starts(with: #"\u00"#.utf8),
                    let high = PercentEncoding.value(of: text[readIndex + 4]),
                    let low = PercentEncoding.value(of: text[readIndex + 5])
                else { return nil }
                byte = high << 4 | low
                readIndex += 6
            }
            text[writeIndex] = byte
            writeIndex += 1
        }
        return writeIndex
    }
}

/// A function's zip file, held in memory that is wiped after use.
enum ZipFile: Sendable {
    case parsed(SecretBytes)
    case uploaded(Upload, Range<Int>)

    var count: Int { withUnsafeBytes { $0.count } }

    func withUnsafeBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        switch self {
        case .parsed(let bytes): bytes.withUnsafeBytes(body)
        case .uploaded(let upload, let range): upload.withBytes { body(UnsafeRawBufferPointer(rebasing: $0[range])) }
        }
    }
}
