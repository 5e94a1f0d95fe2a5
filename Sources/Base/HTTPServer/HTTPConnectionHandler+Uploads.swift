internal import Crypto
internal import Encodings
internal import NIOCore
internal import Telemetry

/// Receives request bodies that are too large for the input buffer.
extension HTTPConnectionHandler {
    /// A request whose body is an ``Upload``.
    struct UploadingRequest {
        let id: RequestID
        let head: SecretBytes
        let body: Upload
    }

    /// Sent through the pipeline, from any thread, when another connection has evicted this connection's share of an
    /// ``InputBudget``.
    struct EvictionEvent: Sendable {}

    /// Starts receiving the body of a request whose head has been parsed.
    func beginUpload(head: UnsafeRawBufferPointer, bodyByteCount: Int) {
        let id = ids.next()
        let request = HTTPRequest(
            id: id, layout: parser.layout, isKeepAlive: parser.isKeepAlive, remoteAddress: remoteAddress,
            client: client, connection: connection, bytes: head)
        let reservation = responder.reserveUpload(request, bodyByteCount: bodyByteCount)
        let body = Upload(
            byteCount: bodyByteCount, budget: uploadBudget,
            onEviction: reservation == nil ? input.share.onEviction : nil)
        body.reservation = reservation
        upload = UploadingRequest(id: id, head: SecretBytes(copying: head), body: body)
    }

    /// Passes a request to the responder once its body is complete.
    func finishUpload(_ upload: UploadingRequest) {
        self.upload = nil
        var layout = parser.layout
        layout.bodyHash = upload.body.finish().bytes
        upload.head.withUnsafeBytes { head in
            let request = HTTPRequest(
                id: upload.id, layout: layout, isKeepAlive: parser.isKeepAlive, remoteAddress: remoteAddress,
                client: client, connection: connection, bytes: head, upload.body)
            answer(request)
        }
    }

    /// Frees memory that a budget has reassigned to other connections.
    func handleEviction() {
        guard !anonymousOutput.isEvicted else { return drop(for: .memoryLimit) }
        upload?.body.dropIfEvicted()
        guard !isParsing, input.share.isEvicted else { return }
        refuseAsOverloaded()
        settle()
    }
}
