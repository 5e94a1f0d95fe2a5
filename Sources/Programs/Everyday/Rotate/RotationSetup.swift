internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import RotationClient
internal import SecretReader

/// Gives a secret its rotation function: plans, asks, registers the function, checks the login, and binds it.
struct RotationSetup {
    /// The secret is a follower, and rotates only with its owner.
    struct FollowsOwner: Error {
        let owner: String
    }

    struct Function {
        let arn: String
        /// Nil unless this command has registered the function.
        var registration: NewFunction?
        /// The plan that the caller has confirmed. It promises a check of the login, so none may be skipped.
        var plan: PlanView?
    }

    /// A runner that has just started, or whose node has, asks for work within this many seconds.
    private static let runnerWaitSeconds = 3
    private static let runnerAdvice = "Start 'conclave function runner' with a key of this account."
    private static let personalLoginAdvice =
        "For a personal login, add --every 1d, and --function with a function of the kind postgresql-personal-user or "
        + "mysql-personal-user; see 'conclave function create --help'."

    /// Signs for the region that has the secret's functions. After a failover that is the one that answers, which
    /// refuses Lambda calls for the former primary. Calls about the secret stay failover calls, with their limits.
    let functionClient: APIClient
    private let metadata: SecretMetadata
    private let member: String?
    private let options: LoginOptions
    private let confirmation: Confirmation<PlainConsent>
    private let isForced: Bool
    /// Whether the cluster starts the rotations, and waits for their dependants itself.
    private let endsPrevious: Bool
    /// Whether the cluster owes only the next rotation, so that later ones lock nothing out.
    var owesOneRotation = false
    private let format: OutputFormat
    private var secret: SingleSecretClient

    private var client: APIClient { secret.client }
    private var hasOptions: Bool { options.isGiven || member != nil }
    private var waitsForHolders: Bool { !isForced && !endsPrevious && !confirmation.isDryRun }
    private var presentFunction: String? { metadata.json["RotationLambdaARN"]?.text }

    /// - Parameter answeringRegion: Set if that region answers for the secret in place of the client's own.
    init(
        _ metadata: SecretMetadata, member: String?, _ options: LoginOptions,
        _ confirmation: Confirmation<PlainConsent>, isForced: Bool, endsPrevious: Bool,
        format: OutputFormat, client: SingleSecretClient, answeringRegion: String?
    ) {
        functionClient = answeringRegion.map(client.client.signing(for:)) ?? client.client
        self.metadata = metadata
        self.member = member
        self.options = options
        self.confirmation = confirmation
        (self.isForced, self.endsPrevious) = (isForced, endsPrevious)
        self.format = format
        secret = client
    }

    // MARK: Choosing

    /// Returns nil to keep the secret's function, to let RotateSecret explain why the secret cannot be rotated, and for
    /// a dry run.
    mutating func chooseFunction(named name: String?) async throws -> Function? {
        let named = name.map { Function(arn: functionARN(of: $0)) }
        guard !metadata.isDeleted, !metadata.isReplica else { return named }
        guard let plan = try await findPlan(named: named?.arn),
            plan.json["Login"] != nil || named == nil || plan.isRefused
        else {
            guard named == nil || !hasOptions else {
                throw ValidationError("the set-up options need a built-in database function, or no --function")
            }
            return named
        }
        switch plan.status {
        case "unchanged":
            if confirmation.isDryRun, let text = plan.text { FileHandles.printToStandardError(text) }
            try refuseToEnd(plan.copies, unreadableCount: plan.unreadableCopyCount)
            try refuseToLockOut(plan.holders)
            return named
        case "noLogin":
            guard presentFunction == nil || hasOptions else { return nil }
            throw CommandFailure(try await noLoginAdvice())
        case "ready": return try await confirmAndRegister(plan, existing: named?.arn)
        default:
            if let owner = plan.owner { throw FollowsOwner(owner: owner) }
            throw CommandFailure("\(metadata.name) is not rotated. \(plan.refusal)")
        }
    }

    private func functionARN(of name: String) -> String {
        guard !name.hasPrefix("arn:"), let arn = ARN(metadata.arn) else { return name }
        return "arn:\(arn.partition):lambda:\(functionClient.settings.region):\(arn.account):function:\(name)"
    }

    /// A plan reads the value. So there is none for a function that rotates no application's login, nor for a plain
    /// rotation by somebody who may not read. The runner then still compares the login with its binding.
    private func findPlan(named: String?) async throws -> PlanView? {
        guard let function = named ?? (hasOptions ? nil : presentFunction) else { return try await requirePlan() }
        let answer = try await functionClient.configuration(ofFunction: function)
        let handler = answer?.json?["Handler"]?.text
        if let handler, BuiltInFunction(handler: handler)?.takesLoginShape != true { return nil }
        guard function == presentFunction, !hasOptions else {
            return answer?.status == 404 ? nil : try await requirePlan(function: function)
        }
        do {
            if try await !client.lacksPermission("secretsmanager:GetSecretValue", on: metadata.arn) {
                return try await requirePlan(function: answer == nil ? function : named)
            }
        } catch let error as ClientFailure where isForced || error.code != nil && !error.isRetryable {
            // The value's KMS key can be closed to the caller. And no failure of a search delays the answer to a leak.
        }
        guard let status = isForced ? try? await describeDependants() : try await describeDependants() else {
            return nil
        }
        if confirmation.isDryRun, case let holders = HolderList(status).lines(), !holders.isEmpty {
            FileHandles.printToStandardError((["Holders of \(metadata.name):"] + holders).joined(separator: "\n  "))
        }
        try refuseToEnd([], unreadableCount: Self.count(status["CopyCount"]))
        try refuseToLockOut(HolderList(status))
        return nil
    }

    /// Somebody who may not read the value learns no copy's name, since that would confirm a guessed password.
    private func describeDependants() async throws -> JSONValue {
        try await HolderList.settled(waits: waitsForHolders) {
            try await client.call("DescribeSecret", isIdempotent: true) { json in
                json.member("SecretId", metadata.arn)
                json.member("ListDependants", true)
                json.member("Force", isForced)
                json.member("EndPrevious", endsPrevious && !owesOneRotation)
            }.successBody()
        }
    }

    private func refuseToLockOut(_ holders: HolderList) throws {
        guard isForced || !endsPrevious else { return }
        try holders.refuseRotation(of: metadata.name, isForced: isForced, isDryRun: confirmation.isDryRun)
    }

    static func count(_ json: JSONValue?) -> Int { json?.integer(in: 0...1_000_000_000).map { Int($0) } ?? 0 }

    private func requirePlan(function: String? = nil) async throws -> PlanView {
        var secondsLeft = Self.runnerWaitSeconds
        while true {
            let answer = try await HolderList.settled(waits: waitsForHolders) {
                try await client.call("PlanRotation", of: "Conclave", isIdempotent: true) { json in
                    json.member("SecretId", metadata.arn)
                    json.member("FunctionName", ifPresent: function)
                    json.member("Force", isForced)
                    json.member("EndPrevious", endsPrevious && !owesOneRotation)
                    json.member("Member", ifPresent: member)
                    options.write(to: &json)
                }.successBody()
            }
            let plan = PlanView(json: answer)
            guard plan.status == "ready", !plan.hasRunner, !confirmation.isDryRun, secondsLeft > 0 else { return plan }
            secondsLeft -= 1
            try await Task.sleep(for: .seconds(1))
        }
    }

    private func refuseToEnd(_ copies: [String], unreadableCount: Int) throws {
        let list = PlanView.list(of: copies, unreadableCount: unreadableCount)
        guard !list.isEmpty else { return }
        guard isForced || endsPrevious else {
            throw CommandFailure(
                "\(metadata.name) is not rotated, since these copies of its login would stop working:\(list)\n"
                    + PlanView.advice(on: copies, unreadableCount: unreadableCount)
                    + "\n--force rotates anyway. After a leak, add --end-previous too.")
        }
        FileHandles.printToStandardError(
            "These copies of the login do not get the new password\(isForced ? "" : ", so its end waits for them"):\(list)"
        )
    }

    private mutating func noLoginAdvice() async throws -> String {
        let name = metadata.name
        let value = try await secret.read(ValueReference(id: secret.id))
        let mayBePersonal = (try? value.member("username")) != nil && (try? value.member("password")) == nil
        guard !mayBePersonal else {
            return "'\(name)' has no 'password'. For an application's login, add the current one with "
                + "'conclave secret edit \(name)\(ConnectionFlags().suffix)'.\n\(Self.personalLoginAdvice)"
        }
        return
            "'\(name)' has no rotation function, and is no database login. Give --function. For a random value that no "
            + "other system must be told, make one with 'conclave function create NAME --kind generated --secret \(name)\(ConnectionFlags().suffix)'"
    }

    private func confirmAndRegister(_ plan: PlanView, existing: String?) async throws -> Function? {
        if let text = plan.text { FileHandles.printToStandardError(text) }
        try refuseToLockOut(plan.holders)
        // A script confirms whatever it is shown, and any writer of the secret chooses that.
        guard plan.missingOptions.isEmpty || !confirmation.isConfirmed else {
            throw CommandFailure(
                "\(metadata.name) is not rotated, since its login has changed, and --yes does not confirm that. If the "
                    + "new login is right, add \(plan.missingOptions.joined(separator: " "))")
        }
        guard plan.hasRunner || confirmation.isDryRun else {
            throw CommandFailure(
                "\(metadata.name) is not rotated, since there is no runner to check its login. \(Self.runnerAdvice)")
        }
        guard try confirmation.confirm(typing: "rotate", format, condition: "To check the login and rotate it")
        else { return nil }
        guard existing == nil, let function = plan.function else {
            return (existing ?? presentFunction).map { Function(arn: $0, plan: plan) }
        }
        return Function(arn: try await register(function).arn, registration: function, plan: plan)
    }

    private func register(_ function: NewFunction) async throws -> FunctionView {
        do { return try await function.createOrComplete(using: functionClient) } catch let error as ClientFailure
            where error.code?.hasPrefix("AccessDenied") == true
        {
            throw CommandFailure(
                "cannot create the function for '\(metadata.name)': \(error)\n"
                    + "The first rotation needs lambda:GetFunctionConfiguration, CreateFunction and AddPermission, and "
                    + "iam:CreateRole, GetRole, UpdateAssumeRolePolicy, PutRolePolicy and PassRole. Ask an "
                    + "administrator to run this command.")
        }
    }

    // MARK: Checking and switching

    /// - Throws: If the check or the binding fails. A function that this command has registered is then removed.
    func checkAndBind(_ function: Function, _ timeoutSeconds: Int) async throws {
        guard presentFunction == nil || function.plan != nil else { return }
        let outcome = try await FirstRotationCheck(secret: metadata, client: client, functionClient: functionClient)
            .run(function: function.arn, plan: function.plan, until: .now + .seconds(timeoutSeconds))
        var hint = ""
        let cause: String
        switch outcome {
        case .passed(let notes):
            for note in notes { FileHandles.printToStandardError("Note: \(note).") }
            guard let obstacle = try await bind(function) else { return }
            cause = obstacle
        case .failed(let detail, let isUnreachable):
            cause = "the check of its login failed: \(detail)"
            if function.plan == nil {
                hint =
                    " The secret gives only the user's name. The function gives the role and the administrator's secret, which "
                    + "names the server; 'conclave with aws lambda update-function-configuration' changes its variables."
            } else if isUnreachable, function.registration != nil, function.plan?.isJSONLogin == false {
                hint = " If runners reach the server at another address, add --host HOST:PORT."
            } else {
                hint = " 'conclave secret edit \(metadata.name)\(ConnectionFlags().suffix)' changes the login."
            }
        case .impossible(let reason): cause = "its login cannot be checked\(reason)"
        case .timedOut: cause = "no runner has checked its login. \(Self.runnerAdvice)"
        case .displaced:
            throw CommandFailure(
                "\(metadata.name) is not rotated, since somebody else is setting its rotation up. Wait, and run this command again."
            )
        case .notNeeded: return
        }
        // The corrected login may need another kind of function under the same name.
        if let registration = function.registration { try? await removeIfUnused(registration.name) }
        throw CommandFailure(
            "\(metadata.name) is not rotated, since \(cause)\n"
                + "No password has changed. Fix the cause, and run this command again.\(hint)")
    }

    /// Stores the plan's login together with the function. Returns what has prevented that.
    private func bind(_ function: Function) async throws -> String? {
        guard let binding = function.plan?.binding else { return nil }
        // Only a login that has passed its check learns of copies that the caller may not read.
        let plan = try await requirePlan(function: function.registration == nil ? function.arn : nil)
        guard !plan.isRefused else { return "its plan is now refused. \(plan.refusal)" }
        // A program may have started since the plan was shown.
        if !isForced, !endsPrevious, plan.holders.blockingCount > 0 || !plan.holders.isComplete {
            let names = plan.holders.lines(onlyBlocking: true).joined(separator: "; ")
            return "it would lock out running programs: \(names.isEmpty ? "they are not all known yet" : names)"
        }
        guard plan.binding == binding else { return "its login has changed meanwhile." }
        let answer = try await client.call("BindLogin", of: "Conclave", isIdempotent: true) { json in
            json.member("SecretId", metadata.arn)
            json.member("FunctionName", function.arn)
            json.object("Login", binding.write)
        }
        // After a server error, the secret may yet switch to the function.
        if answer.status >= 500 { try answer.successBody() }
        return answer.status == 200 ? nil : "its login could not be bound: \(answer.refusal)"
    }

    /// Removes the function of the earlier set-up, whose role could still read the secret.
    func removeFunction(replacedBy function: Function?) async {
        guard function?.registration != nil, let name = function?.plan?.replacedFunction else { return }
        do { try await removeIfUnused(name) } catch {
            FileHandles.warn(
                "the earlier function is no longer used, and could not be removed: \(error)\n"
                    + "Remove it with 'conclave function delete \(name)\(ConnectionFlags().suffix)'.")
        }
    }

    /// Another run of this command registers the same name, and may have begun to rotate with it.
    private func removeIfUnused(_ function: String) async throws {
        let description = try await client.call("DescribeSecret") { $0.member("SecretId", metadata.arn) }.successBody()
        guard description["RotationLambdaARN"]?.text.flatMap({ ARN($0) })?.resourceFields.dropFirst().first != function
        else { return }
        try await NewFunction(name: function, handler: "", rotating: [], reading: []).remove(using: functionClient)
    }
}
