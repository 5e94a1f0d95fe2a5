internal import API
package import AWSClient
internal import CommandLine
package import Identities
internal import JSON
internal import ParameterStore
internal import Secrets
package import State

/// Finds a grant's pattern that matches no name, and so is probably mistyped.
package struct PatternCheck {
    /// Names without `ssm:`, and the cursor of the next page.
    private typealias Page<Cursor> = (names: [String], next: Cursor?)

    private static let pagesMax = 20

    private let pattern: SecretPattern
    private let isGranted: Bool

    /// - Parameter isGranted: Whether the grant exists already, so that a correction must revoke it.
    package init(_ pattern: SecretPattern, isGranted: Bool) {
        self.pattern = pattern
        self.isGranted = isGranted
    }

    /// Searches the names that the caller can see.
    package func warning(asking client: APIClient) async throws -> String? {
        let (operation, member) =
            pattern.isForParameters ? ("SearchParameters", "Parameters") : ("SearchSecrets", "SecretList")
        return try await warning { (token: String?) in
            let page = try await client.callConclave(operation, ["Prefix": pattern.prefix, "NextToken": token])
            return (page.list(member).compactMap { $0["Name"]?.text }, page["NextToken"]?.text)
        }
    }

    /// Searches all names of an account, for a node's operator.
    package func warning(in account: AccountID, of store: StateStore) async throws -> String? {
        func page<Index: NameIndex>(of index: Index, from cursor: [UInt8]?) throws -> Page<[UInt8]> {
            var query = NameQuery(account: account, prefix: pattern.prefix, text: "")
            query.limit = 100
            var scan = NameScan(query, in: index, from: cursor ?? [], through: .unrestricted)
            while !scan.isDone { try scan.step(within: [[]], of: store, where: nil) }
            return (scan.records.map(Index.name), scan.nextCursor)
        }
        return try await warning { (cursor: [UInt8]?) in
            try pattern.isForParameters
                ? page(of: ParameterNameIndex(), from: cursor)
                : page(of: SecretNameIndex(includesScheduled: false), from: cursor)
        }
    }

    /// Returns nil also if the search does not finish.
    private func warning<Cursor>(_ fetchPage: (Cursor?) async throws -> Page<Cursor>) async throws -> String? {
        guard !pattern.hasVariables else { return nil }
        var cursor: Cursor?
        var isFolder = false
        for _ in 0..<Self.pagesMax {
            let page = try await fetchPage(cursor)
            for name in page.names {
                let fullName = pattern.isForParameters ? "ssm:/" + name.trimmingPrefix("/") : name
                if pattern.matches(fullName) { return nil }
                isFolder = isFolder || fullName.hasPrefix(pattern.text + "/")
            }
            cursor = page.next
            guard cursor == nil || isFolder else { continue }
            let advice = " For that folder, \(isGranted ? "revoke this grant and " : "")use '\(pattern.text)/*'."
            return "'\(pattern.text)' matches no \(pattern.isForParameters ? "parameter" : "secret") that you can see."
                + (isFolder ? advice : "")
        }
        return nil
    }
}

extension APIClient {
    /// Warns about a new grant's pattern that is probably mistyped. Says nothing if the search fails.
    func warnIfNothingMatches(_ pattern: SecretPattern) async {
        guard let warning = try? await PatternCheck(pattern, isGranted: true).warning(asking: self) else { return }
        FileHandles.warn(warning)
    }
}
