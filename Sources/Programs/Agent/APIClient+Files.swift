internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import HTTPClient
internal import SecretReader

extension APIClient {
    /// Error codes that a mistyped name can cause. A caller whose access is limited to certain names gets
    /// AccessDeniedException.
    private static let codesOfMistypedNames = ["ResourceNotFoundException", "AccessDeniedException"]

    /// Fetches the secrets, builds the contents from them, and closes the connection. For commands that read only once.
    ///
    /// - Parameter make: Builds the contents; it must use the references in order.
    /// - Throws: ``ClientFailure``, which suggests a similar name if a secret is missing or access is denied.
    func readOnce<Contents>(
        _ references: [ValueReference], _ make: (FetchedVersions) throws(ClientFailure) -> Contents
    ) async throws(ClientFailure) -> (contents: Contents, readings: FetchedVersions) {
        var fetchedVersions = FetchedVersions()
        do throws(ClientFailure) {
            fetchedVersions = try await read(references)
            let contents = try make(fetchedVersions)
            try fetchedVersions.requireUsers(of: references, among: references)
            await close()
            return (contents, fetchedVersions)
        } catch {
            if let summary = await summary(of: error, among: fetchedVersions, width: LineWrapping.errorWidth) {
                await close()
                throw summary
            }
            var suggestion: String?
            let failedReference = references.first { (try? fetchedVersions.version(of: $0)) == nil }
            if Self.codesOfMistypedNames.contains(error.code ?? ""), let failedReference,
                failedReference.source.kind == .secret
            {
                suggestion = await self.suggestion(for: failedReference.source.id)
            }
            await close()
            throw suggestion.map { ClientFailure("\(error)\n\($0)") } ?? error
        }
    }
}
