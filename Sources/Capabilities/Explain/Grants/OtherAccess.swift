internal import AWSClient
internal import AccessRequestClient
internal import CommandLine
internal import JSON

/// A node's ``GranteeAccess``, as `conclave access revoke` reports it after the change.
struct OtherAccess {
    private static let printedCountMax = 20

    /// Nil if the node did not tell.
    private(set) var sources: [String]?
    private var failure = "upgrade the node to release 0.13.0"
    private let granteeLabel: String

    init(kind: String, name: String, asking client: APIClient) async {
        granteeLabel = "the \(kind) \(name)"
        do {
            sources = try await client.callAccessAPI(ListAccessGrants.name) { json in
                json.member("GranteeKind", kind)
                json.member("GranteeName", name)
            }.texts(ifPresent: "GranteeAccess")
        } catch { failure = "\(error)" }
    }

    func printNote() {
        guard let sources else {
            return FileHandles.printToStandardError(
                "Note: what else gives access to \(granteeLabel) was not checked: \(failure)".asOneLine)
        }
        guard !sources.isEmpty else { return }
        let restCount = sources.count - Self.printedCountMax
        let lines = sources.prefix(Self.printedCountMax) + (restCount > 0 ? ["and more; add --format json"] : [])
        FileHandles.printToStandardError(
            "Note: \(granteeLabel.asOneLine) still has access by:" + lines.map { "\n  " + $0.asOneLine }.joined())
    }
}
