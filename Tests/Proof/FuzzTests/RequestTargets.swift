import Access
import JSON
import NIOCore

@testable import API

@testable import Crypto

@testable import Encodings

@testable import HTTPServer
@testable import Secrets

/// Fuzz targets for input that any client of the API port can send.
extension FuzzTarget {
    private static let requests = [
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nExpect: 100-continue\r\nConnection: close\r\n\r\n{}",
        "POST /a/b?c=d HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\nA\r\n0123456789\r\n0\r\n\r\n",
        "GET /health HTTP/1.0\r\n\r\n",
    ]

    /// Feeds the input to the parser `step` bytes at a time.
    private static func parse(_ input: [UInt8], step: Int) -> (
        progress: HTTPRequestParser.Progress, layout: RequestLayout, bytes: [UInt8]
    ) {
        var parser = HTTPRequestParser()
        var bytes = input
        var count = 0
        var progress = HTTPRequestParser.Progress.incomplete
        while count < input.count, progress == .incomplete {
            count = min(count + step, input.count)
            progress = bytes.withUnsafeMutableBytes { bytes in
                parser.advance(over: UnsafeMutableRawBufferPointer(rebasing: bytes[..<count])) { path in
                    path.withUnsafeBytes { $0.starts(with: "/2015-03-31/functions".utf8) }
                }
            }
        }
        return (progress, parser.layout, bytes)
    }

    static let http = FuzzTarget("http", texts: requests) { input in
        let whole = parse(input, step: input.count)
        let split = parse(input, step: 1 + input.count % 7)
        precondition(whole.progress == split.progress, "the result must not depend on how the input is split")
        guard case .complete = whole.progress else { return false }
        precondition(whole.bytes[whole.layout.body] == split.bytes[split.layout.body])
        return true
    }

    static let proxyHeader = FuzzTarget(
        "proxy-header",
        texts: [
            "PROXY TCP4 192.0.2.1 192.0.2.2 1000 443\r\nrest", "PROXY TCP6 ::ffff:192.0.2.1 fd00::1 0 65535\r\n",
            "PROXY UNKNOWN\r\n", "\r\n\r\n\0\r\nQUIT\n\u{20}\0\0\0",
            "\r\n\r\n\0\r\nQUIT\n\u{21}\u{11}\0\u{0F}aaaabbbbccdd\u{04}\0\0rest",
            "\r\n\r\n\0\r\nQUIT\n\u{21}\u{21}\0\u{24}aaaaaaaaaaaaaaaabbbbbbbbbbbbbbbbccdd",
        ]
    ) { input in
        func parse(_ count: Int) -> ProxyHeader?? {
            do { return .some(try ProxyHeader.parse(ByteBuffer(bytes: input.prefix(count)))) } catch { return .none }
        }
        guard let result = parse(input.count) else { return false }
        guard let header = result else {
            precondition(input.count < HTTPLimits.proxyHeaderBytesMax, "the parser must not wait beyond the limit")
            return false
        }
        precondition(header.byteCount <= input.count)
        precondition(parse(header.byteCount) == header, "later bytes must not matter")
        for count in [header.byteCount - 1, input.count % header.byteCount] {
            precondition(parse(count) == .some(nil), "a fragment must be incomplete")
        }
        return true
    }

    static let json = FuzzTarget(
        "json",
        texts: [
            #"{"SecretString":"a\n\ud83d\udd11é","a":[1,-0.5e+3,true,false,null,{}],"b":{"c":"\u0000\/"}}"#,
            "[[[[0]]]]",
        ]
    ) { input in
        _ = try? JSONReader.readSecret(input.span.bytes)
        let request = try? ServiceProtocol.json(targetPrefix: "").read(
            input.span.bytes, secretMembers: Shapes.secretMembers)
        return request != nil || (try? JSONReader.read(input.span.bytes)) != nil
    }

    static let query = FuzzTarget(
        "query",
        texts: [
            "Action=TagUser&Version=2010-05-08&Tags.member.1.Key=a%20b&Tags.member.1.Value=%C3%A9+x&Tags.member.2.Key=c&TagKeys="
        ]
    ) { input in
        _ = QueryForm.value(of: "Action", in: input.span.bytes)
        _ = QueryForm.pairs(in: input.span.bytes)
        return QueryForm.parse(of: input.span.bytes) != nil
    }

    private static let signingTime: Int64 = 1_789_123_698_000
    private static let accessKey = AccessKey(
        secret: SecretBytes(count: 40) { $0.copyBytes(from: repeatElement(UInt8(ascii: "s"), count: 40)) },
        of: Principal(rootOf: "111122223333", accessKeyID: "AKIAFUZZFUZZFUZZFUZZ"), generation: 1)
    private static let verifier = RequestVerifier(region: "us-east-1", service: "sts", acceptsPresigned: true) {
        id, _ in
        id == accessKey.id ? accessKey : nil
    }

    private static var signedRequests: [String] {
        let signer = RequestSigner(
            accessKeyID: accessKey.id, secret: accessKey.secret, region: "us-east-1", service: "sts")
        let headers = [
            (name: "host", value: "a"), (name: "content-length", value: "2"), (name: "x-other", value: "b  c"),
        ]
        let signed = signer.sign(
            path: "/a/b", query: "x=%20&a=1", headers: headers, body: "{}".utf8.span.bytes, now: signingTime)
        let time = signed[0].value
        return [
            "POST /a/b?x=%20&a=1 HTTP/1.1\r\n" + (headers + signed).map { "\($0.name): \($0.value)\r\n" }.joined()
                + "\r\n{}",
            "GET /./a/../?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=\(accessKey.id)%2F\(time.prefix(8))%2Fus-east-1%2Fsts%2Faws4_request"
                + "&X-Amz-Date=\(time)&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Security-Token=a&X-Amz-Signature=00 HTTP/1.1\r\nHost: a\r\n\r\n",
        ]
    }

    static let sigv4 = FuzzTarget("sigv4", texts: signedRequests) { input in
        let (progress, layout, bytes) = parse(input, step: input.count)
        guard case .complete = progress else { return false }
        do throws(AuthenticationFailure) {
            _ = try verifier.verify(layout, in: bytes.span.bytes, now: signingTime)
            precondition(bytes[layout.body].elementsEqual("{}".utf8), "only the signed body may be accepted")
        } catch {
            _ = error.message
        }
        return true
    }
}
