internal import API
package import State

/// Lists all findings of some codes on the resources of one account. A node keeps only the first of each code, and a caller who may see
/// only some resources needs the others too.
protocol ResourceFindingSource: Component {
    var codes: Set<String> { get }
    /// It blocks. The answer may have more than was asked for.
    func findings(of account: AccountID) throws -> [Finding]
}

/// `Owner` is the capability, since a node has at most one component of each class.
package final class ResourceFindings<Owner>: ResourceFindingSource {
    let codes: Set<String>
    private let list: @Sendable (FindingScope) throws -> [Finding]

    package init(codes: Set<String>, _ list: @escaping @Sendable (FindingScope) throws -> [Finding]) { (self.codes, self.list) = (codes, list) }

    func findings(of account: AccountID) throws -> [Finding] { try list(FindingScope(account: account)) }

    package func everySecond() {}
}

/// Which findings on resources a capability lists.
package struct FindingScope: Sendable {
    /// The first few of every account.
    package static let summary = FindingScope(account: nil)
    private static let completeCountMax = 50_000

    let account: AccountID?

    /// Of one code and account.
    package var listedMax: Int { account == nil ? Finding.listedMax : Self.completeCountMax }
    /// Of one code in all accounts together.
    package var listedInAllMax: Int { account == nil ? Finding.listedInAllMax : Self.completeCountMax }

    package func includes(_ other: AccountID) -> Bool { account ?? other == other }
}
