internal import API
internal import CommandLine
internal import Operator
internal import Processes
internal import Secrets
internal import State

/// Lists who can read or change a secret, and through which statements, for `conclave access who-can`.
struct ListSecretAccess: AdminQuery {
    static let name = "ListSecretAccess"
    static let cost = CostClass.scan
    static let requiresQuorum = true
    /// A page ends after the principal that makes it reach one of these limits.
    private static let entriesMax = 200
    private static let byteCountMax = 1 << 20
    private static let timeMax = Swift.Duration.seconds(2)

    /// The secret's name or ARN.
    let secret: String
    var nextToken: String?

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> SecretAccess {
        guard !secret.hasPrefix("ssm:") else {
            throw OperatorError(
                "who-can covers only secrets; for a parameter, ask about each principal with 'conclave access explain'")
        }
        let services = try node.services()
        try await services.handle.catchUpUnlessStalled()
        // Use the same error for a missing and a forbidden secret, so that it does not reveal what exists.
        let missing = OperatorError(
            "there is no secret '\(secret)'" + (viewer.account == nil ? "" : " that you may describe"))
        guard let found = try await runBlocking({ try find(for: viewer.account, services) }),
            await viewer.mayDescribe(found.arn)
        else { throw missing }
        return try await runBlocking { [only = viewer.onlyAccount] in
            guard let analyzer = try SecretAccessAnalyzer(of: found.address, services, within: only) else {
                throw missing
            }
            return try page(of: analyzer)
        }
    }

    func send(_ node: AdminClient) throws -> SecretAccess { try node.query(self) }

    /// - Parameter account: The account in which to look up a name; nil for all.
    private func find(for account: AccountID?, _ services: Services) throws -> (address: SecretAddress, arn: String)? {
        let identifier = SecretIdentifier(secret, in: services.scope)
        if case .elsewhere(_, let region) = identifier {
            throw OperatorError(
                "'\(secret)' is a secret of the region \(region): ask a node of that region, this one is of \(services.scope.region)"
            )
        }
        var found: [(address: SecretAddress, arn: String)] = []
        for account in try account.map({ [$0] }) ?? services.identities.accountIDs() {
            guard let address = identifier.address(for: account),
                let stored = try services.state.store.protection(of: address)
            else { continue }
            let arn = services.identities.facts(of: stored).arn
            if found.last?.arn != arn { found.append((address, arn)) }
        }
        guard found.count <= 1 else {
            throw OperatorError(
                "\(found.count) accounts have a secret '\(secret)': give an ARN, such as \(found[0].arn) or \(found[1].arn)"
            )
        }
        return found.first
    }

    private func page(of analyzer: SecretAccessAnalyzer) throws -> SecretAccess {
        var page = SecretAccess(secret: analyzer.facts.arn, notes: analyzer.notes)
        let rest = try analyzer.candidates().filter { name in nextToken.map { name.sortKey > $0 } ?? true }
        let deadline = ContinuousClock.now + Self.timeMax
        var trust = RoleTrustAnalyzer(analyzer.directory)
        var byteCount = 0
        for (number, name) in rest.enumerated() {
            var isFull =
                number > 0
                && (page.principals.count >= Self.entriesMax || byteCount >= Self.byteCountMax || .now >= deadline)
            if !isFull, let party = try analyzer.directory.resolve(name), var entry = try analyzer.entry(for: party) {
                if let role = party.role {
                    let (trusted, end) = try trust.trusted(by: role, until: deadline)
                    entry.assumedBy = trusted
                    entry.assumedByIsTruncated = end != .complete
                    // Defer this role to the next page, which has its full time limit for it.
                    isFull = end == .outOfTime && number > 0
                }
                if !isFull { page.principals.append(entry) }
                byteCount += JSONText.bytes(entry).count
            }
            guard isFull else { continue }
            page.nextToken = rest[number - 1].sortKey
            break
        }
        return page
    }
}
