internal import Gateway
internal import JSON
internal import OpenSSL

/// What differs between Conclave's own rotation functions. Each string that is returned says what was done.
protocol RotationRecipe: Sendable {
    func newValue(for secret: RotatingSecret) async throws -> SecretBytes
    func set(_ secret: RotatingSecret) async throws -> String
    func test(_ secret: RotatingSecret) async throws -> String
    /// Whether a rotation would work. Changes nothing.
    func check(_ secret: RotatingSecret) async throws -> String
}

/// The secret of a rotation event, and what the four steps do with its versions. Every step can be repeated.
struct RotatingSecret: Sendable {
    private enum Step: String { case createSecret, setSecret, testSecret, finishSecret }

    let invocation: ClaimedInvocation
    let secrets: FunctionSecrets
    private let step: Step
    private let id: String
    /// The one that is being made.
    private let version: String
    private let rotationToken: String?

    init(_ invocation: ClaimedInvocation, cluster: RunnerClient) throws(FunctionFailure) {
        guard let event = SecretObject(SecretBytes(utf8: invocation.payload)), let step = event.string("Step").flatMap(Step.init),
            let id = event.string("SecretId"), let version = event.string("ClientRequestToken")
        else { throw FunctionFailure("Function.InvalidEvent", "The event is no step of a rotation: it needs Step, SecretId and ClientRequestToken.") }
        (self.invocation, self.step, self.id, self.version) = (invocation, step, id, version)
        rotationToken = event.string("RotationToken")
        secrets = FunctionSecrets(cluster: cluster, credentials: invocation.credentials)
    }

    func current() async throws -> SecretObject { try await secrets.currentObject(of: id, called: "The secret") }
    func pending() async throws -> SecretBytes? { try await secrets.value(of: id, stage: "AWSPENDING", version: version) }
    func previous() async throws -> SecretBytes? { try await secrets.value(of: id, stage: "AWSPREVIOUS") }

    func perform(_ recipe: any RotationRecipe) async throws -> String {
        let holders = try await holdersOfLabels()
        if invocation.isTest {
            // Thrown away: it shows that the rules can be met.
            _ = try await recipe.newValue(for: self)
            return try await recipe.check(self)
        }
        guard holders["AWSCURRENT"] != version else { return "The version is current already." }
        guard holders["AWSPENDING"] == version else {
            throw FunctionFailure("Function.InvalidEvent", "The version of this rotation does not have the label AWSPENDING.")
        }
        switch step {
        case .createSecret: return try await create(recipe)
        case .setSecret: return try await recipe.set(self)
        case .testSecret: return try await recipe.test(self)
        case .finishSecret: return try await finish(replacing: holders["AWSCURRENT"])
        }
    }

    /// Versions, by label.
    private func holdersOfLabels() async throws -> [String: String] {
        let answer = try await secrets.call("DescribeSecret") { $0.member("SecretId", id) }
        guard case .object(let versions)? = answer.members?["VersionIdsToStages"] else { return [:] }
        var holders: [String: String] = [:]
        for version in versions {
            guard case .array(let labels) = version.value else { continue }
            for label in labels.compactMap(\.text) { holders[label] = version.name }
        }
        return holders
    }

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
            // After a lost answer the call is made again, and finds the label moved.
            guard try await holdersOfLabels()["AWSCURRENT"] == version else { throw refusal }
        }
        return "The version is current."
    }
}
