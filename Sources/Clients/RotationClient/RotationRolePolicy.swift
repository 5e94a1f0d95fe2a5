internal import JSON

/// The inline policy of a ``RotationRole``. The commands build it themselves, and the console gets it from the node.
package struct RotationRolePolicy {
    private struct Grant {
        var service = "secretsmanager"
        let actions: [String]
        let resources: [String]
        var condition: Condition?
    }

    private enum Condition {
        /// KMS is called through Secrets Manager in this region.
        case viaLocalService
        /// KMS is called through Secrets Manager in any region, for a secret that matches one of the ARNs.
        case viaServiceFor([String])
        /// The secret's rotation function has this ARN, with or without a qualifier.
        case rotatedBy(String)
    }

    private static let reads = ["DescribeSecret", "GetSecretValue"]
    private static let writes = ["ListSecretVersionIds", "PutSecretValue", "UpdateSecretVersionStage"]
    /// KMS keys are allowed only through Secrets Manager, and so only for the secrets that the role may use.
    private static let keyActions = ["Decrypt", "GenerateDataKey"]

    private let function: String
    private let partition: String
    private let region: String
    private let account: String
    private let rotating: [String]
    private let reading: [String]
    private let followerARNs: [String]
    private let secretARNs: [String: String]

    /// - Parameter rotating: Names, patterns or ARNs, as in `reading`.
    /// - Parameter secretARNs: The ARN of each of those that is known to be an existing secret.
    package init(
        function: String, partition: String, region: String, account: String, rotating: [String], reading: [String],
        followers: [LoginFollowers.Secret] = [], secretARNs: [String: String]
    ) {
        self.function = function
        self.partition = partition
        self.region = region
        self.account = account
        self.rotating = rotating
        self.reading = reading
        followerARNs = followers.map { $0.arn(partition: partition, region: "*", account: account) }
        self.secretARNs = secretARNs
    }

    package var document: String {
        var grants =
            secretGrants + [
                Grant(actions: ["GetRandomPassword"], resources: ["*"]), keyGrant(.viaLocalService),
            ]
        // A name or pattern may match another region's own secrets, so there it covers only what a function of this
        // name rotates. That includes an unrelated function: its ARN cannot be told from that of an activated copy.
        let namePatterns = resources(rotating.filter { secretARNs[$0] == nil }).map(inAnyRegion)
        if !namePatterns.isEmpty {
            let functionARN = "arn:\(partition):lambda:*:\(account):function:\(function)"
            grants.append(
                Grant(actions: Self.reads + Self.writes, resources: namePatterns, condition: .rotatedBy(functionARN)))
        }
        let patterns = replicaPatterns(rotating + reading) + followerARNs + namePatterns
        return document(grants + [keyGrant(.viaServiceFor(patterns))])
    }

    /// Only the statements that name the secrets, for a role that exists already.
    package var additions: String {
        let patterns = replicaPatterns(rotating + reading)
        return document(secretGrants + (patterns.isEmpty ? [] : [keyGrant(.viaServiceFor(patterns))]))
    }

    private var secretGrants: [Grant] {
        [
            Grant(actions: Self.reads, resources: resources(rotating + reading) + followerARNs),
            Grant(actions: Self.writes, resources: resources(rotating) + followerARNs),
        ]
    }

    private func keyGrant(_ condition: Condition) -> Grant {
        Grant(service: "kms", actions: Self.keyActions, resources: ["*"], condition: condition)
    }

    private func resources(_ names: [String]) -> [String] {
        let prefix = "arn:\(partition):secretsmanager:\(region):\(account):secret:"
        return names.map { $0.hasPrefix("arn:") ? $0 : prefix + $0 + "-??????" } + replicaPatterns(names)
    }

    /// Returns the secrets' ARNs with `*` for the region. Only a secret's replicas share its random suffix, so the
    /// function's copy works after a promotion, and cannot reach another region's secret of the same name.
    private func replicaPatterns(_ names: [String]) -> [String] { names.compactMap { secretARNs[$0].map(inAnyRegion) } }

    private func inAnyRegion(_ arn: String) -> String {
        arn.replacing(":secretsmanager:\(region):", with: ":secretsmanager:*:")
    }

    private func document(_ grants: [Grant]) -> String {
        JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.array("Statement", grants) { json, grant in
                json.object { json in
                    json.member("Effect", "Allow")
                    json.array("Action", grant.actions) { $0.string(grant.service + ":" + $1) }
                    json.array("Resource", grant.resources) { $0.string($1) }
                    guard let condition = grant.condition else { return }
                    json.object("Condition") { write(condition, to: &$0) }
                }
            }
        }
    }

    private func write(_ condition: Condition, to json: inout JSONWriter) {
        switch condition {
        case .viaLocalService:
            json.object("StringEquals") {
                $0.member("kms:ViaService", "secretsmanager.\(region).amazonaws.com")
            }
        case .viaServiceFor(let arns):
            json.object("StringLike") { json in
                json.member("kms:ViaService", "secretsmanager.*.amazonaws.com")
                json.array("kms:EncryptionContext:SecretARN", arns) { $0.string($1) }
            }
        case .rotatedBy(let arn):
            json.object("StringLike") { json in
                json.array("secretsmanager:resource/AllowRotationLambdaArn", [arn, arn + ":*"]) { $0.string($1) }
            }
        }
    }
}
