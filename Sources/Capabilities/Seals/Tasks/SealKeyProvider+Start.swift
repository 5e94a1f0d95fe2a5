internal import ClusterIdentity
package import CommandLine
internal import HTTPClient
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

    /// Tries the route to each KMS seal behind a proxy, and returns a clause for each that is up but that it does not lead to.
    ///
    /// - Parameter isOpen: Whether a file or shares have opened the keyring.
    /// - Throws: If that leaves the node no seal to wait for. A KMS that is down is no reason not to start.
    package func routeProblems(to labels: [SealLabel], isOpen: Bool) async throws(CommandFailure) -> [String] {
        var problems: [String] = []
        for label in labels {
            guard case .kms(let key, _) = label.source,
                let failure = await KMSSeal(key: key, clusterID: clusterID).proxyFailure()
            else { continue }
            problems.append("the seal '\(label.name)' answers only without the proxy: \(failure)")
        }
        let awaitedCount = labels.filter { !$0.isFileBased }.count
        if !isOpen, !problems.isEmpty, problems.count == awaitedCount {
            throw CommandFailure(problems.joined(separator: ". "))
        }
        return problems
    }
}
