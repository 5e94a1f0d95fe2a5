internal import AWSClient
internal import Crypto
internal import FoundationEssentials
internal import JSON
internal import RotationClient

/// The target-specific part of a built-in rotation function.
protocol RotationStrategy: Sendable {
    func newValue(for secret: RotatingSecret) async throws -> SecretBytes
    /// The setSecret step: makes the target accept the pending value.
    func set(_ secret: RotatingSecret) async throws -> StepResult
    /// The testSecret step: checks that the target accepts the pending value.
    func test(_ secret: RotatingSecret) async throws -> StepResult
    /// Checks whether a rotation would work, without changing anything.
    func dryRun(_ secret: RotatingSecret) async throws -> StepResult
    /// Whether the pending value belongs to a second user, so that the current user stays the template until the
    /// rotation ends.
    var alternatesUsers: Bool { get }
    /// Returns the value that must replace the pending one after an edit, or nil if that still fits the current value.
    func revision(for secret: RotatingSecret) async throws -> SecretBytes?
    /// Fails if what the rotation was set up with no longer holds. Called before each attempt and each dry run.
    func checkSetup(of secret: RotatingSecret) async throws
    /// Called when the createSecret step of a real rotation has failed. Returns a sentence to add to the error.
    func handleFailedCreation(of secret: RotatingSecret) async -> String?
}

extension RotationStrategy {
    var alternatesUsers: Bool { false }

    func revision(for secret: RotatingSecret) async throws -> SecretBytes? { nil }

    func checkSetup(of secret: RotatingSecret) async throws {}

    func handleFailedCreation(of secret: RotatingSecret) async -> String? { nil }
}

/// The secret named in a rotation event, and the four rotation steps on its versions. Every step is idempotent.
struct RotatingSecret: Sendable {
    private enum Step: String { case createSecret, setSecret, testSecret, finishSecret }

    let invocation: ClaimedInvocation
    let secrets: FunctionSecretsClient
    private let step: Step
    let secretID: String
    /// The ID of the version that this rotation creates.
    private var versionID: String
    private let rotationToken: String?
    /// Replaces the current value during a dry run, if an unfinished rotation has already set its new password.
    private var currentOverride: SecretBytes?
    /// Replaces the pending value during a dry run, which must not store a revision.
    private var pendingOverride: SecretBytes?

    init(_ invocation: ClaimedInvocation, cluster: APIClient) throws(FunctionFailure) {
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
        self.secretID = id
        self.versionID = version
        rotationToken = event.string("RotationToken")
        secrets = FunctionSecretsClient(cluster: cluster, credentials: invocation.credentials)
    }

    func currentValue() async throws -> SecretObject {
        guard let object = SecretObject(try await currentBytes().withoutByteOrderMark) else {
            throw FunctionFailure.configuration(
                "The secret does not hold a JSON object. Store one, or remove JSON_KEY to replace the whole value.")
        }
        return object
    }

    func currentBytes() async throws -> SecretBytes {
        if let currentOverride { return currentOverride }
        return try await secrets.currentValue(of: secretID, called: "The secret")
    }

    func pendingValue() async throws -> SecretBytes? {
        if let pendingOverride { return pendingOverride }
        return try await secrets.value(of: secretID, stage: "AWSPENDING", version: versionID)
    }

    /// Skips versions that cannot be read, since a rotation rarely needs them.
    func abandonedValues() async -> [SecretBytes] {
        var values: [SecretBytes?] = []
        for version in invocation.abandonedVersionIDs {
            values.append(try? await secrets.value(of: secretID, stage: nil, version: version))
        }
        return values.compactMap { $0 }
    }

    func hasRotationFunction() async throws -> Bool {
        try await secrets.call("DescribeSecret") { $0.member("SecretId", secretID) }.json?["RotationLambdaARN"] != nil
    }

    func previousValue() async throws -> SecretBytes? {
        try await secrets.value(of: secretID, stage: "AWSPREVIOUS")
    }

    /// Returns the values of all labelled versions, and then of the newest others until they are enough.
    func newestValues(until isEnough: ([SecretBytes]) -> Bool) async throws -> [SecretBytes] {
        var versions: [(date: Double, id: String)] = []
        var token: String?
        repeat {
            let page = try await secrets.call("ListSecretVersionIds") { json in
                json.member("SecretId", secretID)
                json.member("IncludeDeprecated", true)
                if let token { json.member("NextToken", token) }
            }.json
            if case .array(let entries)? = page?["Versions"] {
                for entry in entries {
                    guard let id = entry["VersionId"]?.text, case .number(let date)? = entry["CreatedDate"] else {
                        continue
                    }
                    versions.append((Double(date.text) ?? 0, id))
                }
            }
            token = page?["NextToken"]?.text
        } while token != nil
        var values: [SecretBytes] = []
        let labelledVersionIDs = Set(try await versionsByLabel().values)
        let otherIDs = versions.sorted { $0.date > $1.date }.map(\.id).filter { !labelledVersionIDs.contains($0) }
        for version in Array(labelledVersionIDs) + otherIDs
        where labelledVersionIDs.contains(version) || !isEnough(values) {
            do {
                if let value = try await secrets.value(of: secretID, stage: nil, version: version) {
                    values.append(value)
                }
            } catch let failure as FunctionFailure
                where !labelledVersionIDs.contains(version)
                && ["DecryptionFailure", "AccessDeniedException"].contains(failure.type)
            {
                // Changing the KMS key leaves unlabelled versions under the old key, which may be disabled. Treat their
                // passwords as unknown.
                continue
            }
        }
        return values
    }

    func perform(_ strategy: any RotationStrategy) async throws -> StepResult {
        do { return try await performStep(strategy) } catch {
            guard step == .createSecret, !invocation.isDryRun,
                let consequence = await strategy.handleFailedCreation(of: self), var failure = error as? FunctionFailure
            else { throw error }
            failure.message += " " + consequence
            throw failure
        }
    }

    private func performStep(_ strategy: any RotationStrategy) async throws -> StepResult {
        let versionIDs = try await versionsByLabel()
        if invocation.isDryRun {
            try await strategy.checkSetup(of: self)
            // The value is discarded; generating it proves that the password rules can be met.
            _ = try await strategy.newValue(for: self)
            var revised = self
            revised.pendingOverride = try await revision(by: strategy)
            return try await revised.performDryRun(strategy, isPending: versionIDs["AWSPENDING"] == versionID)
        }
        // A revision replaces a foreign version, whichever label that has.
        guard versionIDs["AWSCURRENT"] != versionID || invocation.isVersionForeign else {
            return "The version is current already."
        }
        guard versionIDs["AWSPENDING"] == versionID || invocation.isVersionForeign else {
            throw FunctionFailure(
                "Function.InvalidEvent", "The version of this rotation does not have the label AWSPENDING.")
        }
        if step == .createSecret { try await strategy.checkSetup(of: self) }
        var secret = self
        if let prefix = invocation.revisionPrefix, let value = try await revision(by: strategy) {
            secret.versionID = prefix + UUID().uuidString.lowercased()
            try await secret.putPending(value)
            // The revision catches up on the steps that are done already.
            if step == .testSecret {
                let setNotes = try await strategy.set(secret).report.notes
                var result = try await strategy.test(secret)
                result.report.notes = StepNotes(ofSteps: [setNotes, result.report.notes])
                return result
            }
            if step == .finishSecret { _ = try await strategy.set(secret) }
        }
        if step == .createSecret || step == .finishSecret { try await secret.checkBinding() }
        switch step {
        case .createSecret: return try await secret.createPendingVersion(strategy)
        case .setSecret: return try await strategy.set(secret)
        case .testSecret: return try await strategy.test(secret)
        case .finishSecret:
            var test: StepResult?
            if secret.versionID != versionID {
                test = try await strategy.test(secret)
            } else if invocation.revisionPrefix != nil {
                test = try await checkNotRevoked(strategy)
            }
            try await secret.updateFollowers()
            // The labels were read before the values, so this fails if a later edit would be lost.
            var result = try await secret.finish(replacing: versionIDs["AWSCURRENT"])
            result.report.workingLogins = test?.report.workingLogins ?? []
            return result
        }
    }

    /// Returns the value that must replace the pending one, because the secret was edited during its rotation.
    private func revision(by strategy: any RotationStrategy) async throws -> SecretBytes? {
        guard invocation.revisionPrefix != nil else { return nil }
        return try await strategy.revision(for: self)
    }

    /// Fails if the pending password was replaced by hand since testSecret. Any other failure would prolong a lockout.
    private func checkNotRevoked(_ strategy: any RotationStrategy) async throws -> StepResult? {
        do { return try await strategy.test(self) } catch let failure as FunctionFailure where !failure.isWrongPassword
        { return nil }
    }

    /// Performs a dry run. The event's version is the current one, a copy of it, or that of an unfinished rotation
    /// whose password the database already has.
    private func performDryRun(_ strategy: any RotationStrategy, isPending: Bool) async throws -> StepResult {
        guard isPending, let pending = try await pendingValue(),
            let current = try await secrets.value(of: secretID, stage: "AWSCURRENT"),
            !isEqualInConstantTime(pending.bytes, current.bytes)
        else { return try await strategy.dryRun(self) }
        if strategy.alternatesUsers {
            let test = try await strategy.test(self)
            var result = try await strategy.dryRun(self)
            result.summary = "\(test.summary) \(result.summary)"
            return result
        }
        var rotated = self
        rotated.currentOverride = pending
        do {
            var result = try await strategy.dryRun(rotated)
            Self.relabelAsPending(&result.summary, &result.report)
            return result
        } catch let failure as FunctionFailure {
            // Somebody may have set the database back to the current password.
            if failure.isWrongPassword { return try await strategy.dryRun(self) }
            var (message, report) = (failure.message, failure.report)
            Self.relabelAsPending(&message, &report)
            var relabelled = FunctionFailure(failure.type, message)
            relabelled.report = report
            throw relabelled
        }
    }

    /// Corrects the result of a dry run in which the pending value has stood for the current one.
    private static func relabelAsPending(_ message: inout String, _ report: inout StepReport) {
        func relabelled(_ text: String) -> String { text.replacing("AWSCURRENT", with: "AWSPENDING") }
        message = relabelled(message)
        report.notes.others = report.notes.others.map(relabelled)
        if report.workingLogins.remove(.current) != nil { report.workingLogins.insert(.pending) }
        if report.refusal == .current { report.refusal = .pending }
    }

    /// Maps each staging label to the ID of the version that has it.
    private func versionsByLabel() async throws -> [String: String] {
        let answer = try await secrets.call("DescribeSecret") { $0.member("SecretId", secretID) }
        guard case .object(let versions)? = answer.json?["VersionIdsToStages"] else { return [:] }
        var versionIDs: [String: String] = [:]
        for version in versions {
            guard case .array(let labels) = version.value else { continue }
            for label in labels.compactMap(\.text) { versionIDs[label] = version.name }
        }
        return versionIDs
    }

    /// Returns the AWSPENDING value regardless of its version ID. During a dry run, that value belongs to a failing
    /// rotation.
    func pendingValueOfAnyVersion() async throws -> SecretBytes? {
        if let pendingOverride { return pendingOverride }
        return try await secrets.value(of: secretID, stage: "AWSPENDING")
    }

    private func createPendingVersion(_ strategy: any RotationStrategy) async throws -> StepResult {
        guard try await pendingValue() == nil else { return "The version has its value already." }
        try await putPending(try await strategy.newValue(for: self))
        return "The version has a new password."
    }

    private func putPending(_ value: SecretBytes) async throws {
        try await secrets.call("PutSecretValue") { json in
            json.member("SecretId", secretID)
            json.member("ClientRequestToken", versionID)
            json.member("SecretString", secretText: value)
            json.member("VersionStages", value: .array([.string("AWSPENDING")]))
            if let rotationToken { json.member("RotationToken", rotationToken) }
        }
    }

    private func finish(replacing currentVersionID: String?) async throws -> StepResult {
        do {
            try await secrets.call("UpdateSecretVersionStage") { json in
                json.member("SecretId", secretID)
                json.member("VersionStage", "AWSCURRENT")
                json.member("MoveToVersionId", versionID)
                if let currentVersionID { json.member("RemoveFromVersionId", currentVersionID) }
            }
        } catch let refusal as FunctionFailure {
            // If the response was lost, the retried call fails because the label has already moved.
            guard try await versionsByLabel()["AWSCURRENT"] == versionID else { throw refusal }
        }
        return "The version is current."
    }
}
