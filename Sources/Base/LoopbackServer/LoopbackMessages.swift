package import NIOCore
package import NIOHTTP1

package struct LoopbackRequest {
    package let head: HTTPRequestHead
    package var body: [UInt8] = []
    package var trailers: HTTPHeaders?
}

package struct LoopbackResponse {
    let head: HTTPResponseHead
    let body: ByteBuffer
    /// Runs once the response is written, or writing it has failed.
    var completion: () -> Void = {}

    /// A response with exactly these headers.
    package init(_ status: HTTPResponseStatus, headers: HTTPHeaders, body: ByteBuffer) {
        head = HTTPResponseHead(version: .http1_1, status: status, headers: headers)
        self.body = body
    }

    /// A response that must not be cached.
    package init(_ status: HTTPResponseStatus, contentType: String, body: ByteBuffer, completion: @escaping () -> Void)
    {
        let headers: HTTPHeaders = [
            "content-type": contentType, "content-length": "\(body.readableBytes)", "cache-control": "no-store",
            "connection": "close",
        ]
        self.init(status, headers: headers, body: body)
        self.completion = completion
    }
}
