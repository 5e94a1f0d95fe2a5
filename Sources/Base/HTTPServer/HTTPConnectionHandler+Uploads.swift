internal import Crypto
internal import Encodings
internal import NIOCore

/// The way in for a body that is too long for the input buffer.
extension HTTPConnectionHandler {
    /// A request whose body is an ``Upload``.
    struct UploadingRequest {
        let id: RequestID
        let head: SecretBytes
        let body: Upload
    }

    /// Sent through the pipeline, from any thread, when another connection has taken this one's part of a budget.
    struct Evicted: Sendable {}

    /// Goes on with a request whose head the parser has read.
    func beginUpload(head: UnsafeRawBufferPointer, bodyByteCount: Int) {
        let id = ids.next()
        let request = HTTPRequest(
            id: id, layout: parser.layout, isKeepAlive: parser.isKeepAlive, remoteAddress: remoteAddress, client: client, bytes: head)
        let reservation = responder.reserveUpload(request, bodyByteCount: bodyByteCount)
        let body = Upload(byteCount: bodyByteCount, budget: uploadBudget, whenEvicted: reservation == nil ? input.share.whenEvicted : nil)
        body.reservation = reservation
        upload = UploadingRequest(id: id, head: SecretBytes(copying: head), body: body)
    }

    /// Lets the responder answer a request whose body is complete.
    func finishUpload(_ upload: UploadingRequest) {
        self.upload = nil
        var layout = parser.layout
        layout.bodyHash = upload.body.finish().bytes
        upload.head.withUnsafeBytes { head in
            let request = HTTPRequest(
                id: upload.id, layout: layout, isKeepAlive: parser.isKeepAlive, remoteAddress: remoteAddress, client: client, bytes: head,
                upload.body)
            answer(request)
        }
    }

    /// Frees the memory that a budget has given to others.
    func evicted() {
        upload?.body.dropIfEvicted()
        guard !isParsing, input.share.isEvicted else { return }
        refuseForLackOfMemory()
        settle()
    }
}
