internal import AWSClient
internal import CommandLine
internal import Explain
package import Identities
internal import JSON

/// Finds the statements that may still let a grantee read the secrets or parameters of a revoked grant.
struct RemainingAccess {
    /// Limits the search, because each secret costs an API call.
    private static let secretsMax = 1_000

    private(set) var statements: [String] = []
    /// What the search could not check, and why.
    private(set) var unchecked: [String] = []

    init(of grantee: Grantee, arn: String, after grant: SecretGrant) async {
        do {
            for policyOwner in [grantee] + (try await grantee.groups()) {
                try await searchPolicies(of: policyOwner, grant)
            }
        } catch { unchecked.append("the other policies of \(grantee.displayName): \(error)") }
        // A secret's policy cannot name a group, and a parameter has no policy.
        guard grantee.kind != .group, !grant.pattern.isForParameters else { return }
        do { try await searchSecrets(for: arn, grant, grantee.client) } catch {
            unchecked.append("the policies of the secrets: \(error)")
        }
    }

    private mutating func searchPolicies(of policyOwner: Grantee, _ grant: SecretGrant) async throws {
        for name in try await policyOwner.inlinePolicyNames() {
            collectStatements(
                try await policyOwner.inlinePolicy(name), "the policy \(name) of \(policyOwner.displayName)"
            ) { $0.mayAllowReading(grant) }
        }
        for arn in try await policyOwner.attachedPolicyARNs() {
            collectStatements(
                try await policyOwner.managedPolicy(arn), "the policy \(arn), attached to \(policyOwner.displayName)"
            ) { $0.mayAllowReading(grant) }
        }
    }

    private mutating func searchSecrets(for principal: String, _ grant: SecretGrant, _ client: APIClient)
        async throws
    {
        var token = String?.none
        var secretCount = 0
        repeat {
            let page = try await client.call("ListSecrets") {
                Self.writeListRequest(grant.pattern, after: token, &$0)
            }.successBody()
            for secret in page.list("SecretList") {
                guard let name = secret["Name"]?.text, let arn = secret["ARN"]?.text,
                    Glob(grant.pattern.text).overlaps(Glob(name))
                else { continue }
                secretCount += 1
                guard secretCount <= Self.secretsMax else {
                    throw CommandFailure("only the first \(Self.secretsMax) were read")
                }
                let answer = try await client.call("GetResourcePolicy") { $0.member("SecretId", arn) }.successBody()
                collectStatements(answer["ResourcePolicy"]?.text, "the policy of the secret \(name)") {
                    $0.allows("secretsmanager:GetSecretValue") && $0.namesPrincipal(principal) && $0.covers(arn)
                }
            }
            token = page["NextToken"]?.text
        } while token != nil
    }

    private static func writeListRequest(_ pattern: SecretPattern, after token: String?, _ json: inout JSONWriter) {
        // Small enough that a page fits into a response, however long the descriptions and tags are.
        json.member("MaxResults", 25)
        json.member("NextToken", ifPresent: token)
        // In a filter, `!` negates.
        let prefix = String(pattern.prefix.prefix { $0 != "!" })
        guard !prefix.isEmpty else { return }
        json.array("Filters", [prefix]) { json, prefix in
            json.object { json in
                json.member("Key", "name")
                json.array("Values", [prefix]) { $0.string($1) }
            }
        }
    }

    private mutating func collectStatements(
        _ document: String?, _ location: String, where applies: (AllowStatement) -> Bool
    ) {
        for statement in AllowStatement.all(in: document ?? "") where applies(statement) {
            statements.append(
                "statement \(statement.number) of \(location)"
                    + (statement.hasConditions ? ", if its conditions hold" : ""))
        }
    }
}

extension AccountIdentities {
    /// Returns the policies of the holder and its groups that may still allow reading what a removed grant covered. It
    /// is the node's form of ``RemainingAccess``, without the policies of secrets.
    package func policiesAllowingReads(of grant: SecretGrant, by holder: PolicyHolder) -> [(
        source: PolicySource, isGrant: Bool
    )] {
        let policies = ((try? policyDocuments(of: holder)) ?? []) + groupPolicyDocuments(of: holder)
        return policies.filter { _, document in
            AllowStatement.all(in: document).contains { $0.mayAllowReading(grant) }
        }.map { ($0.source, parseGrant($0.source.policyName, $0.document) != nil) }
    }
}
