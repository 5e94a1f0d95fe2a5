package import NIOCore
internal import NIOHTTP1

extension HTTPSConnection {
    /// As ``post(_:headers:body:)``, with the method PATCH.
    package func patch(_ uri: String, headers: [(name: String, value: String)], body: ByteBuffer) async throws(ClientFailure) -> ClusterAnswer {
        try await send(.PATCH, uri, headers: headers, body: body)
    }
}
