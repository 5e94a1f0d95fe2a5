internal import API
internal import CommandLine
internal import Operator
internal import Processes
internal import Secrets
internal import State

/// Who can read or change a secret, and by which statements: `conclave access who-can`.
struct ListSecretAccess: Look {
    static let name = "ListSecretAccess"
    static let cost = CostClass.scan
    static let needsMajority = true
    /// A page ends after the principal with which it reaches one of these limits.
    private static let (entriesMax, byteCountMax, timeMax) = (200, 1 << 20, Swift.Duration.seconds(2))

    /// A name or an ARN.
    let secret: String
    var nextToken: String?

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> SecretAccess {
        guard !secret.hasPrefix("ssm:") else {
            throw OperatorError("who-can covers only secrets; for a parameter, ask about each principal with 'conclave access explain'")
        }
        let services = try node.services()
        try await services.handle.catchUpUnlessStalled()
        // One sentence for both, so that it does not tell what exists.
        let missing = OperatorError("there is no secret '\(secret)'" + (viewer.account == nil ? "" : " that you may describe"))
        guard let found = try await blocking({ try find(for: viewer.account, services) }),
            await viewer.mayDescribe(found.arn)
        else { throw missing }
        return try await blocking { [only = viewer.onlyAccount] in
            guard let survey = try AccessSurvey(of: found.address, services, within: only) else { throw missing }
            return try page(of: survey)
        }
    }

    func ask(_ node: AdminClient) throws -> SecretAccess { try node.look(self) }

    /// - Parameter account: In which to look for a name; nil for all.
    private func find(for account: AccountID?, _ services: Services) throws -> (address: SecretAddress, arn: String)? {
        let identifier = SecretIdentifier(secret, in: services.scope)
        if case .elsewhere(_, let region) = identifier {
            throw OperatorError("'\(secret)' is a secret of the region \(region): ask a node of that region, this one is of \(services.scope.region)")
        }
        var found: [(address: SecretAddress, arn: String)] = []
        for account in try account.map({ [$0] }) ?? services.identities.accountIDs() {
            guard let address = identifier.address(for: account), let stored = try services.state.store.protection(of: address) else { continue }
            let arn = services.identities.facts(of: stored).arn
            if found.last?.arn != arn { found.append((address, arn)) }
        }
        guard found.count <= 1 else {
            throw OperatorError("\(found.count) accounts have a secret '\(secret)': give an ARN, such as \(found[0].arn) or \(found[1].arn)")
        }
        return found.first
    }

    private func page(of survey: AccessSurvey) throws -> SecretAccess {
        var page = SecretAccess(secret: survey.facts.arn, notes: survey.notes)
        let rest = try survey.names().filter { name in nextToken.map { name.position > $0 } ?? true }
        let deadline = ContinuousClock.now + Self.timeMax
        var (trust, byteCount) = (TrustSurvey(survey.directory), 0)
        for (number, name) in rest.enumerated() {
            var isFull = number > 0 && (page.principals.count >= Self.entriesMax || byteCount >= Self.byteCountMax || .now >= deadline)
            if !isFull, let party = try survey.directory.party(name), var entry = try survey.entry(for: party) {
                if let role = party.role {
                    let (trusted, end) = try trust.trusted(by: role, until: deadline)
                    (entry.assumedBy, entry.assumedByIsTruncated) = (trusted, end != .complete)
                    // The next page has all its time for this role.
                    isFull = end == .outOfTime && number > 0
                }
                if !isFull { page.principals.append(entry) }
                byteCount += JSONText.bytes(entry).count
            }
            guard isFull else { continue }
            page.nextToken = rest[number - 1].position
            break
        }
        return page
    }
}
