package import AWSClient
internal import CommandLine
internal import JSON

extension APIClient {
    /// Prints the warnings of `conclave access list` that name a role, after a change to that role. A node refuses the
    /// bypasses that grants prove, so these rest on hand-written policies, or on who is in which team. Prints nothing if
    /// the caller may not list the grants.
    package func warnOfBypassedApprovals(inRole role: String) async {
        var token: String?
        repeat {
            guard let page = try? await callConclave("ListAccessGrants", ["NextToken": token]) else { return }
            for bypass in page.list("Grants").flatMap({ $0.list("BypassingRoles") })
            where bypass["Role"]?.text?.lowercased() == role.lowercased() {
                guard let warning = bypass["Warning"]?.text else { continue }
                FileHandles.warn(warning.asOneLine)
            }
            token = page["NextToken"]?.text
        } while token != nil
    }
}
