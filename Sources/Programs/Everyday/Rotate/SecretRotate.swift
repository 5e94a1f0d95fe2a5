internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import HTTPClient
internal import JSON
internal import NIOHTTP1
internal import RotationClient
internal import SecretReader

struct SecretRotate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate", abstract: "Rotate a secret now, and wait for the result.",
        discussion: """
            A database login without a rotation function gets the built-in one for its 'engine', with alternating users \
            if it has a 'masterarn'. Before its first rotation, the login is checked, and nothing changes if that fails. \
            If a rotation is unfinished, this command retries and finishes that one.

            A personal login holds JSON like {"username": "alice"}. Its first rotation needs both --function and --every.

            The exit status is 0 once the new value is current. Once the rotation has begun, the cluster keeps trying \
            after a failure, a timeout or Ctrl-C.

            Example:
              conclave secret rotate prod/shop/db --every 30d
            """)

    private struct Outcome: Encodable {
        let name: String
        let arn: String
        let versionId: String
        let function: String?
        let nextRotation: String?
    }

    private struct Function {
        let arn: String
        /// Nil unless this command has registered the function.
        var registration: NewFunction?
    }

    /// Leaves room in the name of the function's role, which adds the region and has at most 64 characters.
    private static let functionNamePrefixMax = 28

    private static let personalLoginAdvice =
        "For a personal login, add --every 1d, and --function with a function of the kind postgresql-personal-user or "
        + "mysql-personal-user; see 'conclave function create --help'."

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @Option(help: .init("Also rotate on a schedule, like 30d, 12h or 'cron(0 16 ? * SAT *)'.", valueName: "schedule"))
    var every: String?

    @Option(help: "Name or ARN of the function. (default: the one that rotates the secret)")
    var function: String?

    @Option(
        help: .init("How long to wait. (default: \(RotationWaiter.defaultTimeoutSeconds))", valueName: "seconds"))
    var timeoutSeconds: String?

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let schedule = try every.map { try RawSetting(text: $0, origin: "--every").parse(Schedule.parse) }
        let timeout = try timeoutSeconds.map {
            try RawSetting(text: $0, origin: "--timeout-seconds").parse(SettingParser.seconds(in: 1...86_400))
        }
        var client = try SingleSecretClient(secret, options)
        let metadata = SecretMetadata(try await client.call("DescribeSecret"))
        let function = try await chooseFunction(for: metadata, &client)
        var timeoutSeconds = timeout ?? RotationWaiter.defaultTimeoutSeconds
        // Without a runner the rotation is still queued, but not waited for a second time.
        if let function, try await checkLogin(of: metadata, with: function, timeoutSeconds, client.client) == .timedOut
        {
            FileHandles.printToStandardError(
                "Warning: no runner has checked the login, so the rotation is queued unchecked.")
            timeoutSeconds = 1
        }
        let waiter = try await RotationWaiter(secret: secret, client: client.client)
        Interruption.startDeferring()
        let token = try await start(with: function?.arn, schedule, &client)
        do {
            let notes = try await waiter.wait(for: token, timeoutSeconds: timeoutSeconds) {
                Interruption.isRequested
            }
            if let notes { FileHandles.printToStandardError(notes) }
        } catch {
            FileHandles.printToStandardError(AccessDenial.rewording("Error: \(metadata.name) is not rotated: \(error)"))
            Interruption.exitIfRequested()
            throw ExitCode.failure
        }
        // The rotation has succeeded, whether or not this call does.
        let description = try? await client.call("DescribeSecret")
        let version = description.flatMap { PendingRevision.currentVersion(of: token, in: $0) } ?? token
        let outcome = Outcome(
            name: metadata.name, arn: metadata.arn, versionId: version,
            function: description?["RotationLambdaARN"]?.text, nextRotation: description?.time("NextRotationDate"))
        let next =
            outcome.nextRotation.map { " The next rotation is due by \($0)." }
            ?? (description == nil ? "" : " It has no schedule; --every sets one.")
        options.printResult(outcome, "Rotated \(outcome.name), version \(version).\(next)\n")
    }

    /// - Throws: If the check has failed.
    private func checkLogin(
        of secret: SecretMetadata, with function: Function, _ timeoutSeconds: Int, _ client: APIClient
    ) async throws -> FirstRotationCheck.Outcome {
        let outcome = try await FirstRotationCheck(secret: secret, client: client).run(
            function: function.arn, until: .now + .seconds(timeoutSeconds))
        guard case .failed(let cause, let kind) = outcome else { return outcome }
        // The corrected login may need another kind of function under the same name.
        let isRemoved = (try? await function.registration?.remove(using: client)) != nil
        let hint =
            kind.isPersonal
            ? "The secret gives only the user's name. The function gives the role and the administrator's secret, which "
                + "names the server; 'aws lambda update-function-configuration' changes its variables."
            : "'conclave secret edit \(secret.name)' changes the login."
        throw CommandFailure(
            "\(secret.name) is not rotated, since the check of its login failed: \(cause)\n"
                + "No password has changed\(isRemoved ? ", and the function is removed" : ""). Fix the cause, and run this command again. "
                + hint)
    }

    /// Returns the rotation's token.
    private func start(with function: String?, _ schedule: Schedule?, _ secret: inout SingleSecretClient) async throws
        -> String
    {
        let (client, id) = (secret.client, secret.id)
        func rotate(to version: String) async throws -> SecretsAnswer {
            // The token makes it safe to repeat the request.
            try await client.call("RotateSecret", isIdempotent: true) { json in
                json.member("SecretId", id)
                json.member("ClientRequestToken", version)
                json.member("RotationLambdaARN", ifPresent: function)
                if let schedule { json.object("RotationRules", schedule.write) }
            }
        }
        let newVersion = UUID().uuidString.lowercased()
        var answer = try await rotate(to: newVersion)
        // An unfinished rotation resumes with its own token. Any other invalid request is refused again.
        if answer.code == "InvalidRequestException" {
            let pendingVersion = SecretMetadata(try await secret.call("DescribeSecret")).pendingVersion
            answer = try await rotate(to: pendingVersion ?? newVersion)
        }
        // Like AWS, RotateSecret reports a missing function as one that it may not invoke.
        if let function, answer.code == SingleSecretClient.accessDeniedCode,
            try await !client.lacksPermission("secretsmanager:RotateSecret", on: id)
        {
            let lookup = try? await client.lambda(.GET, "/\(function.percentEncoded)/configuration")
            guard lookup?.status != 404 else {
                throw CommandFailure("there is no function '\(function)'; 'conclave function list' shows the functions")
            }
            if lookup?.status != 200 {
                FileHandles.printToStandardError("Check the name '\(function)': the function may not exist.")
            }
        }
        let version = try await secret.checkResponse(answer)["VersionId"]?.text ?? newVersion
        if version != newVersion {
            FileHandles.printToStandardError("A rotation is under way already, so this command finishes that one.")
        }
        return version
    }

    /// Returns nil to keep the secret's function, or to let RotateSecret explain why the secret cannot be rotated.
    private func chooseFunction(for metadata: SecretMetadata, _ secret: inout SingleSecretClient) async throws
        -> Function?
    {
        if let function {
            guard !function.hasPrefix("arn:"), let arn = ARN(metadata.arn) else { return Function(arn: function) }
            return Function(arn: "arn:\(arn.partition):lambda:\(arn.region):\(arn.account):function:\(function)")
        }
        guard metadata.json["RotationLambdaARN"] == nil, !metadata.isDeleted, !metadata.isReplica else { return nil }
        let login = try await secret.read(ValueReference(id: secret.id))
        let administratorID = try? login.member("masterarn").unwipedString
        let mayBePersonal = (try? login.member("username")) != nil && (try? login.member("password")) == nil
        guard let engine = try? login.member("engine").unwipedString,
            let kind = Self.builtInFunction(engine: engine, hasAdministrator: administratorID != nil)
        else {
            let advice = LoginAdvice(name: metadata.name, value: login.value.bytes.withoutByteOrderMark)
            var loginName = metadata.name + "-login"
            // The advice must not overwrite another secret.
            if try await !secret.client.lacksPermission("secretsmanager:DescribeSecret", on: advice.preferredLoginName)
            {
                let answer = try await secret.client.call("DescribeSecret") {
                    $0.member("SecretId", advice.preferredLoginName)
                }
                if answer.code == SingleSecretClient.notFoundCode { loginName = advice.preferredLoginName }
            }
            let reuse =
                loginName == advice.preferredLoginName || !advice.hasSteps
                ? ""
                : "\nIf \(advice.preferredLoginName) is that login already, use that name instead, and skip step 1."
            throw CommandFailure(
                advice.text(loginName: loginName) + reuse + (mayBePersonal ? "\n" + Self.personalLoginAdvice : ""))
        }
        if mayBePersonal, kind != .valkey {
            throw CommandFailure(
                "'\(metadata.name)' has no 'password'. For an application's login, add the current one with "
                    + "'conclave secret edit \(metadata.name)'.\n\(Self.personalLoginAdvice)")
        }
        var administrator: String?
        if let administratorID {
            // The secret's writer chose this text, so it enters the role's policy only as the name of a real secret.
            let answer = try await secret.client.call("DescribeSecret") { $0.member("SecretId", administratorID) }
            guard answer.status == 200, let found = answer.json.map(SecretMetadata.init) else {
                throw CommandFailure(
                    "the 'masterarn' of '\(metadata.name)' must name the administrator's secret: "
                        + (answer.code ?? answer.refusal))
            }
            administrator = administratorID.hasPrefix("arn:") ? found.arn : found.name
        }
        return try await register(kind, for: metadata, reading: administrator, using: secret.client)
    }

    private func register(
        _ kind: BuiltInFunction, for secret: SecretMetadata, reading administrator: String?, using client: APIClient
    ) async throws -> Function {
        // The ARN's random suffix keeps secrets with similar names apart.
        let stem = secret.name.map { $0.isLetter || $0.isNumber ? $0 : "-" }.suffix(Self.functionNamePrefixMax)
        let function = NewFunction(
            name: String(stem.drop { $0 == "-" }) + secret.arn.suffix(7), handler: kind.handler,
            rotating: [secret.name], reading: administrator.map { [$0] } ?? [])
        do {
            let view = try await function.createOrComplete(using: client)
            FileHandles.printToStandardError(
                "Registered the function \(view.name) (\(kind.rawValue))"
                    + (administrator.map { ", which may read \($0)." } ?? "."))
            return Function(arn: view.arn, registration: function)
        } catch let error as ClientFailure where error.code?.hasPrefix("AccessDenied") == true {
            throw CommandFailure(
                "cannot create the function for '\(secret.name)': \(error)\n"
                    + "The first rotation needs lambda:GetFunctionConfiguration, CreateFunction and AddPermission, and "
                    + "iam:CreateRole, GetRole, UpdateAssumeRolePolicy, PutRolePolicy and PassRole. Ask an "
                    + "administrator to run this command.")
        }
    }

    private static func builtInFunction(engine: String, hasAdministrator: Bool) -> BuiltInFunction? {
        switch engine {
        case "postgres", "postgresql", "aurora-postgresql", "redshift":
            hasAdministrator ? .postgreSQLAlternatingUsers : .postgreSQLSingleUser
        case "mariadb", "mysql", "aurora-mysql": hasAdministrator ? .mySQLAlternatingUsers : .mySQLSingleUser
        case "valkey", "redis": .valkey
        default: nil
        }
    }
}

/// The value of `--every`.
private enum Schedule {
    case days(Int64)
    case expression(String)

    static func parse(_ text: String) throws(InvalidValue) -> Schedule {
        if text.hasPrefix("cron(") || text.hasPrefix("rate(") { return .expression(text) }
        guard let duration = DurationText(text), !duration.mayMeanMonths, duration.seconds % 3_600 == 0,
            case let hours = duration.seconds / 3_600, (4...24_000).contains(hours)
        else {
            throw InvalidValue(
                DurationText(text)?.warning
                    ?? "is not a schedule from 4h to 1000d in whole hours, or one like 'cron(0 16 ? * SAT *)'")
        }
        // 24h is not 1d: a rate in hours has a rotation window of one hour, and one in days has the whole day.
        let isInDays = hours % 24 == 0 && !text.lowercased().contains("h")
        return isInDays ? .days(hours / 24) : .expression("rate(\(hours) hours)")
    }

    func write(to json: inout JSONWriter) {
        switch self {
        case .days(let days): json.member("AutomaticallyAfterDays", days)
        case .expression(let expression): json.member("ScheduleExpression", expression)
        }
    }
}
