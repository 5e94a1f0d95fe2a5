package import NIOCore
internal import NIOHTTP1

extension HTTPSConnection {
    /// Like ``post(_:headers:body:)``, but with the PATCH method.
    package func patch(_ uri: String, headers: [(name: String, value: String)], body: ByteBuffer)
        async throws(ClientFailure) -> ClientResponse
    {
        try await send(.PATCH, uri, headers: headers, body: body)
    }
}
