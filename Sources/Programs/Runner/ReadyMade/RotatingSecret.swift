internal import AWSClient
internal import Crypto
internal import JSON

/// The target-specific part of a built-in rotation function. Each returned string describes what was done.
protocol RotationRecipe: Sendable {
    func newValue(for secret: RotatingSecret) async throws -> SecretBytes
    func set(_ secret: RotatingSecret) async throws -> String
    func test(_ secret: RotatingSecret) async throws -> String
    /// Checks whether a rotation would work, without changing anything.
    func check(_ secret: RotatingSecret) async throws -> String
    /// Whether the pending value belongs to a second user, so that the current user stays the template until the
    /// rotation ends.
    var alternatesUsers: Bool { get }
}

extension RotationRecipe {
    var alternatesUsers: Bool { false }
}

/// The secret named in a rotation event, and the four rotation steps on its versions. Every step is idempotent.
struct RotatingSecret: Sendable {
    private enum Step: String { case createSecret, setSecret, testSecret, finishSecret }

    let invocation: ClaimedInvocation
    let secrets: FunctionSecrets
    private let step: Step
    private let id: String
    /// The ID of the version that this rotation creates.
    private let version: String
    private let rotationToken: String?
    /// Replaces the current value during a check, if an unfinished rotation has already set its new password.
    private var currentOverride: SecretObject?

    init(_ invocation: ClaimedInvocation, cluster: RunnerClient) throws(FunctionFailure) {
        guard let event = SecretObject(SecretBytes(utf8: invocation.payload)),
            let step = event.string("Step").flatMap(Step.init),
            let id = event.string("SecretId"), let version = event.string("ClientRequestToken")
        else {
            throw FunctionFailure(
                "Function.InvalidEvent",
                "The event is no step of a rotation: it needs Step, SecretId and ClientRequestToken.")
        }
        self.invocation = invocation
        self.step = step
        self.id = id
        self.version = version
        rotationToken = event.string("RotationToken")
        secrets = FunctionSecrets(cluster: cluster, credentials: invocation.credentials)
    }

    func current() async throws -> SecretObject {
        if let currentOverride {
            currentOverride
        } else {
            try await secrets.currentObject(of: id, called: "The secret")
        }
    }

    func pending() async throws -> SecretBytes? {
        try await secrets.value(of: id, stage: "AWSPENDING", version: version)
    }
    func previous() async throws -> SecretBytes? { try await secrets.value(of: id, stage: "AWSPREVIOUS") }

    /// Returns the values of the `count` newest versions and of all labelled versions.
    func newestValues(_ count: Int) async throws -> [SecretBytes] {
        var versions: [(date: Double, id: String)] = []
        var token: String?
        repeat {
            let page = try await secrets.call("ListSecretVersionIds") { json in
                json.member("SecretId", id)
                json.member("IncludeDeprecated", true)
                if let token { json.member("NextToken", token) }
            }.members
            if case .array(let listed)? = page?["Versions"] {
                for entry in listed {
                    guard let id = entry["VersionId"]?.text, case .number(let date)? = entry["CreatedDate"] else {
                        continue
                    }
                    versions.append((Double(date.text) ?? 0, id))
                }
            }
            token = page?["NextToken"]?.text
        } while token != nil
        var values: [SecretBytes] = []
        let labelled = Set(try await versionsByLabel().values)
        for version in labelled.union(versions.sorted { $0.date > $1.date }.prefix(count).map(\.id)) {
            do {
                if let value = try await secrets.value(of: id, stage: nil, version: version) { values.append(value) }
            } catch let failure as FunctionFailure
                where !labelled.contains(version)
                && ["DecryptionFailure", "AccessDeniedException"].contains(failure.type)
            {
                // Changing the KMS key leaves unlabelled versions under the old key, which may be disabled. Treat their
                // passwords as unknown.
                continue
            }
        }
        return values
    }

    func perform(_ recipe: any RotationRecipe) async throws -> String {
        let versionIDs = try await versionsByLabel()
        if invocation.isTest {
            // The value is discarded; generating it proves that the password rules can be met.
            _ = try await recipe.newValue(for: self)
            return try await check(recipe, isPending: versionIDs["AWSPENDING"] == version)
        }
        guard versionIDs["AWSCURRENT"] != version else { return "The version is current already." }
        guard versionIDs["AWSPENDING"] == version else {
            throw FunctionFailure(
                "Function.InvalidEvent", "The version of this rotation does not have the label AWSPENDING.")
        }
        switch step {
        case .createSecret: return try await create(recipe)
        case .setSecret: return try await recipe.set(self)
        case .testSecret: return try await recipe.test(self)
        case .finishSecret: return try await finish(replacing: versionIDs["AWSCURRENT"])
        }
    }

    /// Runs a dry run. Its version is the current one, a copy of it, or that of an unfinished rotation whose password
    /// the database already has.
    private func check(_ recipe: any RotationRecipe, isPending: Bool) async throws -> String {
        guard isPending, let pending = try await pending(),
            let current = try await secrets.value(of: id, stage: "AWSCURRENT"),
            !isEqualInConstantTime(pending.bytes, current.bytes)
        else { return try await recipe.check(self) }
        if recipe.alternatesUsers {
            let tested = try await recipe.test(self)
            return "\(tested) \(try await recipe.check(self))"
        }
        var rotated = self
        rotated.currentOverride = SecretObject(pending)
        func relabelled(_ text: String) -> String { text.replacing("AWSCURRENT", with: "AWSPENDING") }
        do { return relabelled(try await recipe.check(rotated)) } catch let failure as FunctionFailure {
            throw FunctionFailure(failure.type, relabelled(failure.message))
        }
    }

    /// Maps each staging label to the ID of the version that has it.
    private func versionsByLabel() async throws -> [String: String] {
        let answer = try await secrets.call("DescribeSecret") { $0.member("SecretId", id) }
        guard case .object(let versions)? = answer.members?["VersionIdsToStages"] else { return [:] }
        var versionIDs: [String: String] = [:]
        for version in versions {
            guard case .array(let labels) = version.value else { continue }
            for label in labels.compactMap(\.text) { versionIDs[label] = version.name }
        }
        return versionIDs
    }

    /// Returns the AWSPENDING value regardless of its version ID. During a check, it belongs to a failing rotation.
    func anyPending() async throws -> SecretBytes? { try await secrets.value(of: id, stage: "AWSPENDING") }

    private func create(_ recipe: any RotationRecipe) async throws -> String {
        guard try await pending() == nil else { return "The version has its value already." }
        let value = try await recipe.newValue(for: self)
        try await secrets.call("PutSecretValue") { json in
            json.member("SecretId", id)
            json.member("ClientRequestToken", version)
            json.member("SecretString", secretText: value)
            json.member("VersionStages", value: .array([.string("AWSPENDING")]))
            if let rotationToken { json.member("RotationToken", rotationToken) }
        }
        return "The version has a new password."
    }

    private func finish(replacing current: String?) async throws -> String {
        do {
            try await secrets.call("UpdateSecretVersionStage") { json in
                json.member("SecretId", id)
                json.member("VersionStage", "AWSCURRENT")
                json.member("MoveToVersionId", version)
                if let current { json.member("RemoveFromVersionId", current) }
            }
        } catch let refusal as FunctionFailure {
            // If the response was lost, the retried call fails because the label has already moved.
            guard try await versionsByLabel()["AWSCURRENT"] == version else { throw refusal }
        }
        return "The version is current."
    }
}
