internal import ClusterIdentity
internal import CommandLine
package import Keyring

extension SealKeyProvider {
    /// Opens a node's keyring with its file seals. A failure names the files that may be damaged.
    package func openAtStart(_ sealedKeyring: SealedKeyring, from keyringFile: String) async throws -> Keyring? {
        do { return try await openWithFileSeals(sealedKeyring) } catch {
            let keyFiles = sealedKeyring.labels.compactMap { try? keyFile(of: $0) }
            guard let readableKeyFile = keyFiles.first(where: { (try? SealKey(keyFile: $0)) != nil }) else {
                throw error
            }
            throw CommandFailure(
                "\(error). If '\(readableKeyFile)' is the right file, it or '\(keyringFile)' is damaged: "
                    + "put back a copy, or \(NodeIdentity.replacementAdvice)")
        }
    }
}
