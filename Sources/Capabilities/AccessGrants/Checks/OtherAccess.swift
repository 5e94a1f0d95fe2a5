internal import AWSClient
internal import AccessRequestClient
internal import CommandLine
internal import Exposure
internal import Identities
internal import JSON

/// A node's ``GranteeAccess``, and the personal logins that the grant has covered, as `conclave access revoke` reports
/// them after the change.
struct OtherAccess {
    private static let printedCountMax = 20
    private static let printedLoginCountMax = 5

    /// Nil if the node did not tell.
    private(set) var sources: [String]?
    /// Nil if the node did not tell.
    private(set) var personalLogins: [CoveredLogin]?
    private var failure = ""
    private let granteeLabel: String

    /// - Parameter pattern: The pattern of the revoked grant; nil if nothing was revoked, or its right takes none.
    init(kind: String, name: String, revoked pattern: SecretPattern?, asking client: APIClient) async {
        granteeLabel = "the \(kind) \(name)"
        do {
            let answer = try await client.callAccessAPI(ListAccessGrants.name) { json in
                json.member("GranteeKind", kind)
                json.member("GranteeName", name)
                json.member("Pattern", ifPresent: pattern?.text)
            }
            sources = answer.list("GranteeAccess").compactMap(\.text)
            if sources == [], !answer.isTrue("IncludesEverybody") {
                sources = nil
                failure = "a node of release 0.13.0 does not look at the policies for everybody"
            }
            personalLogins = answer.list("PersonalLogins").map {
                CoveredLogin(name: $0["Name"]?.text ?? "", sessionsMayRemain: $0["SessionsMayRemain"]?.text)
            }
        } catch { failure = "\(error)" }
    }

    func printNotes() {
        printSources()
        printPersonalLogins()
    }

    func printPersonalLogins() {
        guard let logins = personalLogins, !logins.isEmpty else { return }
        let named = logins.prefix(Self.printedLoginCountMax)
        let rest = logins.dropFirst(named.count)
        let lines = named.map(\.name) + (rest.isEmpty ? [] : ["and \(rest.count) more"])
        FileHandles.printToStandardError(
            "Note: these personal logins rotate if \(granteeLabel.asOneLine) has read them and keeps no other right:"
                + lines.map { "\n  " + $0.asOneLine }.joined()
                + "\nFor the result, run: conclave rotation show \(logins.count == 1 ? logins[0].name.asOneLine : "NAME")"
        )
        let hasMoreWarnings = rest.contains { $0.sessionsMayRemain != nil }
        let warnings =
            CoveredLogin.sessionWarnings(named)
            + (hasMoreWarnings ? ["Open sessions may remain for more of them; 'conclave rotation show' says why."] : [])
        for warning in warnings { FileHandles.printToStandardError(warning.asOneLine) }
    }

    private func printSources() {
        guard let sources else {
            return FileHandles.printToStandardError(
                "Note: what else gives access to \(granteeLabel) was not checked: \(failure)".asOneLine)
        }
        guard !sources.isEmpty else { return }
        let restCount = sources.count - Self.printedCountMax
        let lines = sources.prefix(Self.printedCountMax) + (restCount > 0 ? ["and more; add --format json"] : [])
        FileHandles.printToStandardError(
            "Note: \(granteeLabel.asOneLine) still has access through:" + lines.map { "\n  " + $0.asOneLine }.joined())
    }
}
