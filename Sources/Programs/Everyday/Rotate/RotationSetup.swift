internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import RotationClient
internal import SecretReader

/// Gives a secret its rotation function: plans, asks, registers the function, and checks the login with it.
struct RotationSetup {
    struct Function {
        let arn: String
        /// Nil unless this command has registered the function.
        var registration: NewFunction?
        /// The plan that the caller has confirmed. It promises a check of the login, so none may be skipped.
        var plan: PlanView?
    }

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
    private let format: OutputFormat
    private var secret: SingleSecretClient

    private var client: APIClient { secret.client }
    private var hasOptions: Bool { options.isGiven || member != nil }
    private var presentFunction: String? { metadata.json["RotationLambdaARN"]?.text }

    /// - Parameter answeringRegion: Set if that region answers for the secret in place of the client's own.
    init(
        _ metadata: SecretMetadata, member: String?, _ options: LoginOptions,
        _ confirmation: Confirmation<PlainConsent>,
        format: OutputFormat, client: SingleSecretClient, answeringRegion: String?
    ) {
        functionClient = answeringRegion.map(client.client.signing(for:)) ?? client.client
        self.metadata = metadata
        self.member = member
        self.options = options
        self.confirmation = confirmation
        self.format = format
        secret = client
    }

    // MARK: Choosing

    /// Returns nil to keep the secret's function, to let RotateSecret explain why the secret cannot be rotated, and for
    /// a dry run.
    mutating func chooseFunction(named name: String?) async throws -> Function? {
        if let name {
            guard !name.hasPrefix("arn:"), let arn = ARN(metadata.arn) else { return Function(arn: name) }
            let region = functionClient.settings.region
            return Function(arn: "arn:\(arn.partition):lambda:\(region):\(arn.account):function:\(name)")
        }
        guard !metadata.isDeleted, !metadata.isReplica else { return nil }
        guard !hasOptions else { return try await follow(try await requirePlan()) }
        guard let presentFunction else { return try await chooseFirstFunction() }
        // A plan reads the value, so a plain rotation makes none unless its function has a shape to keep up with, or is gone.
        if !confirmation.hasConsentFlag, !confirmation.isDryRun {
            let answer = try await functionClient.configuration(ofFunction: presentFunction)
            guard
                answer?.status == 404 || answer?.json.map(FunctionView.init)?.variables[LoginShape.formVariable] != nil
            else { return nil }
        }
        guard try await !client.lacksPermission("secretsmanager:GetSecretValue", on: metadata.arn),
            let plan = try? await requirePlan(), plan.status != "noLogin"
        else { return nil }
        return try await follow(plan)
    }

    private mutating func chooseFirstFunction() async throws -> Function? {
        let login = try await secret.read(ValueReference(id: secret.id))
        let engine = (try? login.member("engine").unwipedString).flatMap(LoginEngine.init(name:))
        let mayBePersonal = (try? login.member("username")) != nil && (try? login.member("password")) == nil
        if mayBePersonal, let engine, engine != .valkey {
            throw CommandFailure(
                "'\(metadata.name)' has no 'password'. For an application's login, add the current one with "
                    + "'conclave secret edit \(metadata.name)\(ConnectionFlags().suffix)'.\n\(Self.personalLoginAdvice)"
            )
        }
        guard let engine else { return try await follow(try await requirePlan(), mayBePersonal: mayBePersonal) }
        return try await registerForJSONLogin(engine, administrator: try? login.member("masterarn").unwipedString)
    }

    private func requirePlan(allowsCopies: Bool = false) async throws -> PlanView {
        let answer = try await client.call("PlanRotation", of: "Conclave", isIdempotent: true) { json in
            json.member("SecretId", metadata.arn)
            json.member("Member", ifPresent: member)
            options.write(to: &json)
            json.member("AllowCopies", allowsCopies || options.allowCopies)
        }
        return PlanView(json: try answer.successBody())
    }

    private func follow(_ plan: PlanView, mayBePersonal: Bool = false) async throws -> Function? {
        let name = metadata.name
        let personalAdvice = mayBePersonal ? "\n" + Self.personalLoginAdvice : ""
        switch plan.status {
        case "unchanged":
            if confirmation.isDryRun, let text = plan.text { FileHandles.printToStandardError(text) }
            return nil
        case "noLogin":
            throw CommandFailure(
                "'\(name)' has no rotation function, and is no database login. Give --function. For a random value that no "
                    + "other system must be told, make one with 'conclave function create NAME --kind generated --secret \(name)\(ConnectionFlags().suffix)'"
                    + personalAdvice)
        default:
            guard let function = plan.function, let text = plan.text else {
                throw CommandFailure("\(name) is not rotated. \(plan.refusal)\(personalAdvice)")
            }
            FileHandles.printToStandardError(text)
            if !plan.hasRunner {
                FileHandles.printToStandardError(
                    "Warning: no runner has been seen lately, and the check of the login needs one.")
            }
            // A script confirms whatever it is shown, and anybody who may write the sibling chooses that.
            if let server = plan.movedServer, confirmation.isConfirmed {
                throw CommandFailure(
                    "\(name) is not rotated, since its server has changed, and --yes does not confirm that. If the new one is "
                        + "right, add --host \(server.shellQuoted)")
            }
            guard try confirmation.confirm(typing: "rotate", format, condition: "To check the login and rotate it")
            else { return nil }
            return Function(arn: try await register(function).arn, registration: function, plan: plan)
        }
    }

    /// A JSON login asks nothing, and needs no right to read the administrator's secret. So its plan only informs,
    /// and adds the members that must follow the password.
    private func registerForJSONLogin(_ engine: LoginEngine, administrator id: String?) async throws -> Function? {
        var administrator: String?
        if let id {
            // The secret's writer chose this text, so it enters the role's policy only as the name of a real secret.
            let answer = try await client.call("DescribeSecret") { $0.member("SecretId", id) }
            guard answer.status == 200, let found = answer.json.map(SecretMetadata.init) else {
                throw CommandFailure(
                    "the 'masterarn' of '\(metadata.name)' must name the administrator's secret: "
                        + (answer.code ?? answer.refusal))
            }
            administrator = id.hasPrefix("arn:") ? found.arn : found.name
        }
        let plan = try? await requirePlan(allowsCopies: true)
        if let text = plan?.text { FileHandles.printToStandardError(text) }
        if let copies = plan?.copies, !copies.isEmpty {
            FileHandles.printToStandardError(
                "Warning: these have the password too, and go stale: \(copies.joined(separator: ", ")).")
        }
        guard !confirmation.isDryRun else { return nil }
        let function =
            plan?.function.flatMap { $0.variables.isEmpty ? nil : $0 }
            ?? NewFunction(
                name: NewFunction.generatedName(for: metadata.name, arn: metadata.arn),
                handler: engine.function(hasAdministrator: id != nil).handler, rotating: [metadata.name],
                reading: administrator.map { [$0] } ?? [])
        let view = try await register(function)
        FileHandles.printToStandardError(
            "Registered the function \(view.name) (\(view.kind))"
                + (administrator.map { ", which may read \($0)." } ?? "."))
        return Function(arn: view.arn, registration: function)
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

    /// - Throws: If the check has failed. A function that this command has registered is then removed.
    func checkLogin(with function: Function, _ timeoutSeconds: Int) async throws -> FirstRotationCheck.Outcome {
        guard presentFunction == nil || function.plan != nil else { return .notNeeded }
        let outcome = try await FirstRotationCheck(secret: metadata, client: client, functionClient: functionClient)
            .run(
                function: function.arn, until: .now + .seconds(timeoutSeconds))
        var hint = ""
        let cause: String
        switch outcome {
        case .failed(let detail, let kind):
            cause = "the check of its login failed: \(detail)"
            if kind.isPersonal {
                hint =
                    " The secret gives only the user's name. The function gives the role and the administrator's secret, which "
                    + "names the server; 'conclave with aws lambda update-function-configuration' changes its variables."
            } else if function.plan == nil {
                hint = " 'conclave secret edit \(metadata.name)\(ConnectionFlags().suffix)' changes the login."
            } else if detail.hasPrefix("DatabaseError: Network failed") {
                hint = " If runners reach the server at another address, add --host HOST:PORT."
            }
        case .skipped(let reason) where function.plan != nil: cause = "its login is not checked\(reason)"
        case .timedOut where function.plan != nil:
            cause = "no runner has checked its login. Start 'conclave function runner' with a key of this account."
        case .skipped(let reason):
            FileHandles.printToStandardError("Warning: the login is not checked first\(reason)")
            return outcome
        case .displaced:
            throw CommandFailure(
                "\(metadata.name) is not rotated, since somebody else is setting its rotation up. Wait, and run this command again."
            )
        case .passed, .notNeeded, .timedOut: return outcome
        }
        // The corrected login may need another kind of function under the same name.
        var isRemoved = false
        if let registration = function.registration {
            isRemoved = (try? await removeIfUnused(registration.name)) == true
        }
        throw CommandFailure(
            "\(metadata.name) is not rotated, since \(cause)\n"
                + "No password has changed\(isRemoved && function.plan == nil ? ", and the function is removed" : ""). "
                + "Fix the cause, and run this command again.\(hint)")
    }

    /// Removes the function of the earlier set-up, whose role could still read the secret.
    func removeFunction(replacedBy function: Function?) async {
        guard let name = function?.plan?.replacedFunction else { return }
        do { _ = try await removeIfUnused(name) } catch {
            FileHandles.printToStandardError(
                "Warning: the earlier function is no longer used, and could not be removed: \(error)\n"
                    + "Remove it with 'conclave function delete \(name)\(ConnectionFlags().suffix)'.")
        }
    }

    /// Another run of this command registers the same name, and may have begun to rotate with it.
    private func removeIfUnused(_ function: String) async throws -> Bool {
        let description = try await client.call("DescribeSecret") { $0.member("SecretId", metadata.arn) }.successBody()
        guard description["RotationLambdaARN"]?.text.flatMap({ ARN($0) })?.resourceFields.dropFirst().first != function
        else { return false }
        try await NewFunction(name: function, handler: "", rotating: [], reading: []).remove(using: functionClient)
        return true
    }
}
