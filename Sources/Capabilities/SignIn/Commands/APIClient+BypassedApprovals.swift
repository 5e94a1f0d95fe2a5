package import AWSClient
internal import CommandLine
package import Identities
internal import JSON

extension AccessGrant {
    /// How a warning names the role that bypasses an approval. Clients select warnings by this text.
    package static func bypassPhrase(role: String) -> String { "they can sign in to the role \(role)," }
}

extension APIClient {
    /// Prints the warnings of `conclave access list` that name a role, after a change to that role through IAM. Prints
    /// nothing if the caller may not list the grants.
    package func warnOfBypassedApprovals(inRole role: String) async {
        var token: String?
        repeat {
            guard let page = try? await callConclave("ListAccessGrants", ["NextToken": token]) else { return }
            for warning in page.list("Grants").flatMap({ $0.list("Warnings") }).compactMap(\.text)
            where warning.lowercased().contains(AccessGrant.bypassPhrase(role: role).lowercased()) {
                FileHandles.printToStandardError("Warning: \(warning.asOneLine)")
            }
            token = page["NextToken"]?.text
        } while token != nil
    }
}
