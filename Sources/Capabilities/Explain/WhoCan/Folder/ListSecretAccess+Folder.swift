internal import API
internal import Audit
internal import CommandLine
internal import Exposure
internal import Operator
internal import ParameterStore
internal import Processes
internal import Secrets
internal import State

/// Pages through the secrets or parameters of a folder, account by account.
extension ListSecretAccess {
    private struct Cursor: Codable, Sendable {
        var account: UInt64
        /// The position in the account's list; nil for its start.
        var after: [UInt8]?
    }

    /// Each page indexes the account's grants anew, so pages are large. One also ends at ``FolderAnalyzer/isFull``.
    private static let resourcesPerPageMax = 5_000
    private static let patternByteCountMax = 2_048

    func folderAnswer(for viewer: Viewer, _ services: Services) async throws -> SecretAccess {
        guard secret.utf8.count <= Self.patternByteCountMax else {
            throw CommandFailure("the pattern is too long; shorten it with *")
        }
        let selection = ValueSelection(secret)
        let cursor = try nextToken.map { try PageCursor.decode(Cursor.self, $0) } ?? Cursor(account: 0)
        let accounts = try (viewer.account.map { [$0] } ?? services.identities.accountIDs())
            .filter { $0.rawValue >= cursor.account }.sorted { $0.rawValue < $1.rawValue }
        guard let account = accounts.first else { return SecretAccess(secret: secret, folder: FolderAccess()) }
        let start = account.rawValue == cursor.account ? cursor.after : nil
        let (listed, end) = try await runBlocking {
            try Self.list(selection, of: account, after: start, in: services.state.store)
        }
        let visibleARNs = await viewer.describableARNs(among: listed.map(\.arn))
        var page = try await runBlocking { [secret, onlyAccount = viewer.onlyAccount] in
            var analyzer = try FolderAnalyzer(of: account, for: selection, services, within: onlyAccount)
            var next = end
            for item in listed where visibleARNs.contains(item.arn) {
                try analyzer.add(item.arn)
                guard analyzer.isFull else { continue }
                next = item.next
                break
            }
            let nextCursor =
                next.map { Cursor(account: account.rawValue, after: $0) }
                ?? accounts.dropFirst().first.map { Cursor(account: $0.rawValue) }
            return SecretAccess(
                secret: secret, notes: try analyzer.notes(), folder: try analyzer.page(),
                nextToken: nextCursor.map { PageCursor.encode($0) })
        }
        // Only a caller who may list all names learns whether any is left out.
        let listAction = selection.isForParameters ? "ssm:DescribeParameters" : "secretsmanager:ListSecrets"
        if !viewer.isAllowed(anyOf: [listAction]) {
            page.folder?.missing = ["Without \(listAction), you see only the \(selection.noun)s that you may describe."]
        } else if visibleARNs.count < listed.count {
            page.folder?.missing = ["Some \(selection.noun)s are left out, because you may not describe them."]
        }
        return page
    }

    /// Lists the matching ARNs one at a time, so that a page can end after any of them.
    ///
    /// - Returns: The position after each, and after the last that was examined. Nil stands for the end of the list.
    private static func list(
        _ selection: ValueSelection, of account: AccountID, after start: [UInt8]?, in store: StateStore
    )
        throws -> (items: [(arn: String, next: [UInt8]?)], end: [UInt8]?)
    {
        var items: [(arn: String, next: [UInt8]?)] = []
        var position = start
        var query = ListQuery(account: account)
        query.order = .name
        query.namePrefix = selection.prefix
        query.includesScheduled = true
        query.limit = 1
        for _ in 0..<resourcesPerPageMax {
            let arn: String?
            if selection.isForParameters {
                let page = try store.parameters.list(
                    of: account, startingWith: query.namePrefix,
                    after: position.map { String(decoding: $0, as: UTF8.self) }, limit: 1, through: .unrestricted)
                arn = page.items.first?.id.arn(in: store.scope)
                position = page.cursor.map { Array($0.utf8) }
            } else {
                query.cursor = position.flatMap(ListCursor.init)
                let page = try store.secrets.list(query, through: .unrestricted)
                arn = page.records.first.map { store.secrets.arn(of: $0).description }
                position = page.next?.bytes
            }
            if let arn, selection.matches(arn: arn) { items.append((arn, position)) }
            if position == nil { break }
        }
        return (items, position)
    }
}
