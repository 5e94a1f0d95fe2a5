internal import Crypto
package import HTTPClient
internal import Keyring

/// The cache file of one session, shared with the AWS CLI and SDKs. It stores the refresh token and its key in
/// plaintext, as they require.
///
/// Those programs take no lock. That is safe because every writer replaces the whole file, and an old refresh token
/// stays valid.
package struct LoginCache: Sendable {
    private static let readAttemptsMax = 3

    /// The ARN in `login_session`.
    package let sessionARN: String
    package let directory: String

    package init(sessionARN: String, directory: String) {
        self.sessionARN = sessionARN
        self.directory = directory
    }

    package var path: String { "\(directory)/\(SHA256.hash(sessionARN.utf8.span.bytes).hex).json" }

    /// - Returns: Nil if there is no file.
    package func read(advice: String) async throws(ClientFailure) -> LoginToken? {
        for _ in 1...Self.readAttemptsMax {
            do throws(KeyringError) {
                if let token = LoginToken(cached: try PrivateFile.read(path)) { return token }
            } catch {
                guard PrivateFile.exists(path) else { return nil }
                throw ClientFailure("\(error)")
            }
            // Retry, since some SDKs write the file in place and it may be incomplete.
            try? await Task.sleep(for: .milliseconds(50))
        }
        throw ClientFailure("the cached session in '\(path)' is damaged; \(advice)")
    }

    package func write(_ token: LoginToken) async throws {
        try SharedFolder.create(directory)
        try await SharedFolder.withLock(directory) { try PrivateFile.write(token.cacheFileContent.bytes, to: path) }
    }

    /// Writes a renewed token, unless the user has signed out or signed in again meanwhile.
    func update(_ token: LoginToken) async throws {
        try await SharedFolder.withLock(directory) {
            guard LoginToken(cached: try PrivateFile.read(path))?.key.x == token.key.x else { return }
            try PrivateFile.write(token.cacheFileContent.bytes, to: path)
        }
    }

    package func remove() async throws { try await SharedFolder.withLock(directory) { try PrivateFile.remove(path) } }
}
