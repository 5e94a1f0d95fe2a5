internal import API
internal import Audit
internal import ByteCodec
internal import CommandLine
internal import Identities
internal import LMDB
internal import Node
internal import Operator
internal import ParameterStore
internal import Processes
internal import Secrets
internal import State

/// Lists the values of some patterns that have not changed since the audit trail's last gap.
extension ListExposedValues {
    private struct Cursor: Codable {
        /// When the gap ends, in milliseconds since 1970.
        let gapEnd: Int64
        /// Secrets come first.
        var isAtParameters = false
        var lastKey: [UInt8]?
    }

    func possibleValues(matching texts: [String], for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        let patterns = texts.prefix(PossibleAccess.patternCountMax).compactMap { try? SecretPattern($0) }
        guard patterns.count == texts.count, let account = account.flatMap({ AccountID($0) }),
            viewer.account ?? account == account
        else { throw CommandFailure("give an account and its patterns, as DescribePerson returns them") }
        var cursor: Cursor
        if let nextToken {
            cursor = try PageCursor.decode(Cursor.self, nextToken)
        } else {
            guard let end = try await TrailScanner(on: node, for: viewer).reach().gapsEnd else { return Answer() }
            cursor = Cursor(gapEnd: end.millisecondsSince1970)
        }
        try await node.member.stateHandle.catchUpUnlessStalled()
        let services = try node.services()
        let store = node.store
        let end = Timestamp(millisecondsSince1970: cursor.gapEnd)
        let (arns, unreadableCount, lastKey) = try await runBlocking { [cursor] in
            try Self.resources(of: account, matching: patterns, at: cursor, in: store)
        }
        // The caller chooses the patterns, so the answer must not reveal names that are hidden from them.
        let readableARNs = try await runBlocking { Set(arns.filter { viewer.mayReadValues(of: $0, in: store) }) }
        var accessed = AccessedValues()
        for arn in arns {
            if !readableARNs.contains(arn), await !viewer.canDescribe(arn) { continue }
            accessed.add(.anything(until: end), of: arn)
        }
        var page = try await runBlocking { [accessed] in Self.page(of: accessed, for: viewer, services) }
        page.possibleValues = exchange(&page.values, with: [])
        if unreadableCount > 0 { page.warnings.append("This node cannot read all secrets and parameters.") }
        page.isIncomplete = true
        guard lastKey != nil || !cursor.isAtParameters else { return page }
        cursor.isAtParameters = cursor.isAtParameters || lastKey == nil
        cursor.lastKey = lastKey
        page.nextToken = PageCursor.encode(cursor)
        return page
    }

    /// Reads one page of rows, and returns those that match and may have existed in the gap.
    ///
    /// - Returns: In `lastKey`, nil at the end of the table.
    private static func resources(
        of account: AccountID, matching patterns: [SecretPattern], at cursor: Cursor, in store: StateStore
    ) throws -> (arns: [String], unreadableCount: Int, lastKey: [UInt8]?) {
        let end = Timestamp(millisecondsSince1970: cursor.gapEnd)
        let keys = try store.exposure.rowKeys(
            of: cursor.isAtParameters ? store.tables[.parameters] : store.tables.secrets,
            prefix: StateKeys.account(account).array, after: cursor.lastKey, limit: resourcesPerPageMax)
        // Comparing prefixes first is much faster than matching.
        let prefixedPatterns = patterns.map { (prefix: $0.prefix, pattern: $0) }
        func isCovered(_ arn: String) -> Bool {
            guard let resource = SecretPattern(arn: arn) else { return true }
            let name = resource.name
            return prefixedPatterns.contains { name.hasPrefix($0.prefix) && $0.pattern.matches(resource.text) }
        }
        var arns: [String] = []
        var unreadableCount = 0
        for key in keys {
            do {
                let arn =
                    cursor.isAtParameters
                    ? try store.exposure.parameterARN(at: key)
                    : try store.exposure.secretARN(at: key, createdUntil: end)
                guard let arn, isCovered(arn) else { continue }
                // Only its first version tells when a parameter was created.
                if cursor.isAtParameters, let first = try store.exposure.valueHistory(of: arn)?.versions.first,
                    first.id == "1", first.createdAt > end
                {
                    continue
                }
                arns.append(arn)
            } catch {
                unreadableCount += 1
            }
        }
        return (arns, unreadableCount, keys.count < resourcesPerPageMax ? nil : keys.last)
    }
}
