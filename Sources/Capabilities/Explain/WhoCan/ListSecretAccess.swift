internal import API
internal import CommandLine
internal import Encodings
internal import Operator
internal import ParameterStore
internal import Processes
internal import Secrets
internal import State

/// Lists who can read or change a secret or a parameter, and through which statements, for `conclave access who-can`.
struct ListSecretAccess: AdminQuery {
    static let name = "ListSecretAccess"
    static let cost = CostClass.scan
    static let requiresQuorum = true
    /// A page ends after the principal that makes it reach one of these limits.
    private static let entriesMax = 200
    private static let byteCountMax = 1 << 20
    private static let pageTimeLimit = Swift.Duration.seconds(2)

    /// An ARN, a secret's name, or `ssm:` and a parameter's name.
    let secret: String
    /// If true, ``secret`` may be a pattern, and the answer lists the readers of all that it matches.
    var folder: Bool?
    var nextToken: String?

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> SecretAccess {
        let services = try node.services()
        try await services.stateHandle.catchUpUnlessStalled()
        if folder == true { return try await folderAnswer(for: viewer, services) }
        if secret.hasPrefix("ssm:") || ARN(secret)?.service == Service.parameterStore.name {
            return try await parameterAnswer(for: viewer, services)
        }
        // Use the same error for a missing and a forbidden secret, so that it does not reveal what exists.
        let notFoundError = CommandFailure(
            "there is no secret '\(secret)'" + (viewer.account == nil ? "" : " that you may describe"))
        guard let foundSecret = try await runBlocking({ try findSecret(for: viewer.account, services) }),
            await viewer.canDescribe(foundSecret.arn)
        else { throw notFoundError }
        return try await runBlocking { [onlyAccount = viewer.onlyAccount] in
            guard
                let analyzer = try SecretAccessAnalyzer(
                    of: foundSecret.address, for: try SecretAccessAnalyzer.allActions(services), services,
                    within: onlyAccount)
            else {
                throw notFoundError
            }
            return try page(of: analyzer)
        }
    }

    func send(_ node: AdminClient) throws -> SecretAccess { try node.query(self) }

    private func parameterAnswer(for viewer: Viewer, _ services: Services) async throws -> SecretAccess {
        let notFoundError = CommandFailure(
            "there is no parameter '\(secret)' in this region" + (viewer.account == nil ? "" : " that you may describe")
        )
        guard let id = try await runBlocking({ try findParameter(for: viewer.account, services) }),
            await viewer.canDescribe(id.arn(in: services.scope))
        else { throw notFoundError }
        return try await runBlocking { [onlyAccount = viewer.onlyAccount] in
            guard
                let analyzer = try ParameterAccessAnalyzer(
                    of: id, for: try ParameterAccessAnalyzer.allActions(), services, within: onlyAccount)
            else {
                throw notFoundError
            }
            return try page(of: analyzer)
        }
    }

    /// - Parameter account: The account in which to look up a name; nil for all.
    private func findParameter(for account: AccountID?, _ services: Services) throws -> ParameterID? {
        let text = String(secret.trimmingPrefix("ssm:"))
        let isARN = text.hasPrefix("arn:")
        let path = isARN ? String(text.drop { $0 != "/" }) : text
        guard path.utf8.count <= ParameterName.byteCountMax, let name = try? ParameterName(path) else { return nil }
        let accounts = try (isARN ? nil : account).map { [$0] } ?? services.identities.accountIDs()
        let matches = try accounts.map { ParameterID(account: $0, name: name) }
            .filter { !isARN || $0.arn(in: services.scope) == text }
            .filter { try !services.state.store.parameters.versionKeys(of: $0).isEmpty }
        guard matches.count <= 1 else {
            throw CommandFailure(
                "\(matches.count) accounts have a parameter '\(secret)': give an ARN, such as "
                    + matches[0].arn(in: services.scope))
        }
        return matches.first
    }

    /// - Parameter account: The account in which to look up a name; nil for all.
    private func findSecret(for account: AccountID?, _ services: Services) throws -> (
        address: SecretAddress, arn: String
    )? {
        let identifier = SecretIdentifier(secret, in: services.scope)
        if case .elsewhere(_, let region) = identifier {
            throw CommandFailure(
                "'\(secret)' is a secret of the region \(region): ask a node of that region, this one is of \(services.scope.region)"
            )
        }
        var matches: [(address: SecretAddress, arn: String)] = []
        for account in try account.map({ [$0] }) ?? services.identities.accountIDs() {
            guard let address = identifier.address(for: account),
                let storedAttributes = try services.state.store.secrets.accessAttributes(of: address)
            else { continue }
            let arn = services.identities.attributes(of: storedAttributes).arn
            if matches.last?.arn != arn { matches.append((address, arn)) }
        }
        guard matches.count <= 1 else {
            throw CommandFailure(
                "\(matches.count) accounts have a secret '\(secret)': give an ARN, such as \(matches[0].arn) or \(matches[1].arn)"
            )
        }
        return matches.first
    }

    private func page(of analyzer: some AccessAnalyzer) throws -> SecretAccess {
        var page = SecretAccess(secret: analyzer.arn, notes: try analyzer.notes())
        page.notes += try analyzer.accountPrincipals.approvalNotes(for: analyzer.grantName)
        let names = try analyzer.candidates().map { ($0.sortKey, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
        let remainingNames = names.filter { name in nextToken.map { name.sortKey > $0 } ?? true }
        let deadline = ContinuousClock.now + Self.pageTimeLimit
        var trustAnalyzer = RoleTrustAnalyzer(analyzer.accountPrincipals)
        var byteCount = 0
        for (index, name) in remainingNames.enumerated() {
            var isFull =
                index > 0
                && (page.principals.count >= Self.entriesMax || byteCount >= Self.byteCountMax || .now >= deadline)
            if !isFull, let principal = try analyzer.accountPrincipals.resolve(name),
                var entry = try analyzer.entry(for: principal)
            {
                if let role = principal.role {
                    let (trustedPrincipals, stopReason) = try trustAnalyzer.trustedPrincipals(of: role, until: deadline)
                    entry.assumedBy = trustedPrincipals
                    entry.assumedByIsTruncated = stopReason != .complete
                    // Defer this role to the next page, which has its full time limit for it.
                    isFull = stopReason == .outOfTime && index > 0
                }
                if !isFull { page.principals.append(entry) }
                byteCount += JSONText.bytes(entry).count
            }
            guard isFull else { continue }
            page.nextToken = remainingNames[index - 1].sortKey
            break
        }
        return page
    }
}
