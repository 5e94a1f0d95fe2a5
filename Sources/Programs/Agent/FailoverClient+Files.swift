internal import AWSClient
internal import CommandLine

extension FailoverClient {
    /// A caller with rights to certain names only is denied a mistyped one.
    private static let codesOfMistypedNames = ["ResourceNotFoundException", "AccessDeniedException"]

    /// For a command that reads once: fetches the secrets, makes contents of them, and closes the connection.
    ///
    /// - Parameter make: Uses the references in their order.
    /// - Throws: ``ClientFailure``, with a similar name for a secret that is missing or refused.
    mutating func readOnce<Contents>(
        _ references: [Reference], _ make: (Readings) throws(ClientFailure) -> Contents
    ) async throws(ClientFailure) -> (contents: Contents, readings: Readings) {
        var readings = Readings()
        do throws(ClientFailure) {
            readings = try await read(references)
            let contents = try make(readings)
            await close()
            return (contents, readings)
        } catch {
            var suggestion: String?
            let failed = references.first { (try? readings.reading(of: $0)) == nil }
            if Self.codesOfMistypedNames.contains(error.code ?? ""), let failed, failed.source.kind == .secret {
                suggestion = await self.suggestion(for: failed.source.id)
            }
            await close()
            throw suggestion.map { ClientFailure("\(error)\n\($0)") } ?? error
        }
    }
}
