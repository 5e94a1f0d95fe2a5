internal import API
package import State

/// Lists all findings of certain codes for one account's resources. A node keeps only the first few of each code, which
/// is not enough for a caller who may see only some resources.
protocol ResourceFindingSource: Component {
    var codes: Set<String> { get }
    /// Blocks the calling thread. The result may include findings of other codes or accounts.
    func findings(of account: AccountID) throws -> [Finding]
}

/// A ``ResourceFindingSource`` backed by a closure. `Owner` is the capability; it makes the class unique, since a node
/// has at most one component of each class.
package final class ResourceFindings<Owner>: ResourceFindingSource {
    let codes: Set<String>
    private let listFindings: @Sendable (FindingScope) throws -> [Finding]

    package init(codes: [any FindingCode], _ listFindings: @escaping @Sendable (FindingScope) throws -> [Finding]) {
        self.codes = Set(codes.map { $0.rawValue })
        self.listFindings = listFindings
    }

    func findings(of account: AccountID) throws -> [Finding] { try listFindings(FindingScope(account: account)) }

    package func everySecond() {}
}

/// Selects which resource findings a capability lists.
package struct FindingScope: Sendable {
    /// The first few findings of every account.
    package static let summary = FindingScope(account: nil)
    private static let fullListingCountMax = 50_000

    /// The account whose findings are listed in full; nil for ``summary``.
    let account: AccountID?

    /// Maximum findings listed per code and account.
    package var listedMax: Int { account == nil ? Finding.listedMax : Self.fullListingCountMax }
    /// Maximum findings listed per code across all accounts.
    package var listedTotalMax: Int { account == nil ? Finding.listedTotalMax : Self.fullListingCountMax }

    package func includes(_ other: AccountID) -> Bool { account ?? other == other }
}
