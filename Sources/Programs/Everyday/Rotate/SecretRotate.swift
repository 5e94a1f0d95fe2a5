internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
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
            A password of PostgreSQL, MySQL, MariaDB, Valkey or Redis rotates where it is: in a URL, in a JSON login, \
            among the members of a JSON environment, or alone beside secrets such as DB_HOST and DB_USER. Before the \
            first rotation, the command shows its plan, asks, and checks the login; nothing changes if that fails. \
            The rotation is then bound to that server and user. If the secret names others later, the command shows \
            a new plan, which --yes confirms only together with --host or --user.

            The command refuses to end a login that a running program holds, or that another secret has a copy of. \
            --force rotates anyway, and names them.

            With alternating users, Valkey or Redis, the previous login works until the next rotation. After a leak, \
            --end-previous rotates, waits until the applications have moved, and rotates again. It does not wait for \
            people, CI jobs or revoked keys. With --force it waits for nobody. Each call ends all logins that work at \
            that time, so add --resume to go on after a timeout or Ctrl-C.

            With one user, logins fail until the application has read the new password; --admin avoids that. If a \
            rotation is unfinished, this command retries and finishes that one. The schedule, its window, the function \
            and the set-up stay as they are, unless you give their options. --reset window returns the window to its default.

            A personal login holds JSON like {"username": "alice"}. Its first rotation needs both --function and --every.

            The exit status is 0 once the new value is current, and with --end-previous once the old login has ended. \
            Once the rotation has begun, the cluster keeps trying after a failure, a timeout or Ctrl-C.

            Example:
              conclave secret rotate prod/shop/DATABASE_URL --every 30d --admin prod/dba/keeper
            """)

    enum Term: String, ResettableTerm { case window }

    private struct Outcome: Encodable {
        let name: String
        let arn: String
        let versionId: String
        let function: String?
        let nextRotation: String?
        /// Whether the login from before the command still works; nil if that is unknown.
        let oldLoginWorks: Bool?
    }

    @Argument(help: "Name or ARN of the secret; NAME#member for one of several logins in it.", completion: .secretName)
    var secret: String

    @Option(help: .init("Also rotate on a schedule, like 30d, 12h or 'cron(0 16 ? * SAT *)'.", valueName: "schedule"))
    var every: String?

    @Option(help: "Name or ARN of the function. (default: the one that rotates the secret)")
    var function: String?

    @Option(
        help: .init(
            "How long to wait. (default: \(RotationWaiter.defaultTimeoutSeconds); with --end-previous, \(EndingWait.defaultTimeoutSeconds))",
            valueName: "seconds"))
    var timeoutSeconds: String?

    @Flag(help: "After a leak: rotate until every login that works now has ended.")
    var endPrevious = false

    @Flag(help: "With --end-previous: go on with the earlier request, and end no newer login.")
    var resume = false

    @Flag(help: "Rotate although running programs or copies in other secrets lose their login.")
    var force = false

    @OptionGroup var reset: ResetOption<Term>
    @OptionGroup(title: "Set-up options") var login: LoginOptions
    @OptionGroup var confirmation: Confirmation<PlainConsent>
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard function == nil || !secret.contains("#") else { throw ValidationError("--function takes a whole secret") }
        guard endPrevious || !resume else { throw ValidationError("--resume needs --end-previous") }
    }

    func run() async throws {
        let schedule = try every.map { try RawSetting(text: $0, origin: "--every").parse(Schedule.parse) }
        let timeout = try timeoutSeconds.map {
            try RawSetting(text: $0, origin: "--timeout-seconds").parse(SettingParser.seconds(in: 1...86_400))
        }
        let reference = try RawSetting(text: secret, origin: "SECRET").parse(ValueReference.parse)
        let member =
            reference == ValueReference(id: reference.source.id, member: reference.member) ? reference.member : nil
        var client = try SingleSecretClient(member == nil ? secret : reference.source.id, options)
        let described = try await client.send("DescribeSecret")
        let metadata = SecretMetadata(try await client.checkResponse(described))
        var setup = RotationSetup(
            metadata, member: member, login, confirmation, isForced: force, endsPrevious: endPrevious,
            format: options.format, client: client,
            answeringRegion: described.answeringRegion)
        let resumed = try await requestToResume(of: metadata.name, client)
        if let resumed, resumed["OldLogin"]?.text == "ended" {
            let text = "\(metadata.name) was already rotated, as requested at \(resumed.time("RequestDate") ?? "")."
            return try await report(text, metadata, version: metadata.currentVersion ?? "", client)
        }
        setup.owesOneRotation = resumed?["OldLogin"]?.text == "previous"
        let function: RotationSetup.Function?
        do { function = try await setup.chooseFunction(named: self.function) } catch let follows
            as RotationSetup.FollowsOwner
        {
            FileHandles.printToStandardError(
                "\(metadata.name) rotates with \(follows.owner), so this command is about that secret.")
            var command = self
            command.secret = follows.owner
            return try await command.run()
        }
        guard !confirmation.isDryRun else { return FileHandles.printToStandardError("Nothing was changed.") }
        let timeoutSeconds = timeout ?? RotationWaiter.defaultTimeoutSeconds
        if let function { try await setup.checkAndBind(function, timeoutSeconds) }
        let waiter = try await RotationWaiter(secret: client.id, client: client.client)
        Interruption.startDeferring()
        let rules = Schedule.Rules(
            schedule, resetsWindow: reset.contains(.window), stored: metadata.json["RotationRules"])
        let answer: JSONValue
        var token: String
        do {
            (token, answer) = try await start(with: function?.arn, rules, &client, functionClient: setup.functionClient)
        } catch {
            // The binding may have switched the function already.
            await setup.removeFunction(replacedBy: function)
            throw error
        }
        do {
            let notes: String?
            if endPrevious {
                (token, notes) = try await waitForEnd(
                    of: metadata.name, since: resumed?["RequestDate"] ?? answer["EndPreviousDate"], waiter, client,
                    timeoutSeconds: timeout)
            } else {
                notes = try await waitForRotation(
                    to: token, by: function?.arn ?? metadata.json["RotationLambdaARN"]?.text, waiter, client,
                    timeoutSeconds: timeoutSeconds)
            }
            if let notes { FileHandles.printToStandardError(notes) }
        } catch {
            let problem =
                endPrevious ? "The old login of \(metadata.name) still works." : "\(metadata.name) is not rotated:"
            FileHandles.printToStandardError(AccessDenial.rewording("Error: \(problem) \(error)"))
            await setup.removeFunction(replacedBy: function)
            Interruption.exitIfRequested()
            throw ExitCode.failure
        }
        await setup.removeFunction(replacedBy: function)
        try await report(nil, metadata, version: token, client)
    }

    /// Prints the result, whether or not its calls succeed.
    ///
    /// - Parameter text: Set if the cluster has rotated before this command began.
    private func report(
        _ text: String?, _ metadata: SecretMetadata, version token: String, _ secret: SingleSecretClient
    )
        async throws
    {
        var client = secret
        let description = try? await client.call("DescribeSecret")
        let version = description.flatMap { PendingRevision.currentVersion(of: token, in: $0) } ?? token
        let (works, oldLogin) = await reportOldLogin(of: metadata.name, client)
        let outcome = Outcome(
            name: metadata.name, arn: metadata.arn, versionId: version,
            function: description?["RotationLambdaARN"]?.text, nextRotation: description?.time("NextRotationDate"),
            oldLoginWorks: works)
        let next =
            outcome.nextRotation.map { " The next rotation is due by \($0)." }
            ?? (description == nil ? "" : " It has no schedule; --every sets one.")
        let summary = text ?? "Rotated \(outcome.name), version \(version)."
        try CommandReport(outcome, text: "\(summary)\(next)\(oldLogin)\n").print(as: options.format)
    }

    /// Returns the notes of the rotation's steps.
    ///
    /// An attempt keeps the function that it began with. If that is not `function`, its failure says nothing about
    /// `function`, which then gets an attempt of its own.
    private func waitForRotation(
        to token: String, by function: String?, _ waiter: RotationWaiter, _ secret: SingleSecretClient,
        timeoutSeconds: Int
    ) async throws -> String? {
        if let earlier = waiter.functionInProgress(for: token), earlier != function {
            FileHandles.printToStandardError(
                "The current attempt still uses the earlier function, \(earlier.asOneLine).")
        }
        let start = ContinuousClock.now
        do {
            return try await waiter.wait(for: token, timeoutSeconds: timeoutSeconds) { Interruption.isRequested }
        } catch {
            guard !Interruption.isRequested, await waiter.hasAttemptFailed(token, withAnotherFunctionThan: function)
            else { throw error }
        }
        let nextWaiter = try await RotationWaiter(secret: secret.id, client: secret.client)
        FileHandles.printToStandardError("The earlier function has failed. Retrying with the new function.")
        // The next attempt takes the secret's function. Naming one would undo a change that somebody has made since.
        _ = try await sendRotateSecret(secret, token: token, function: nil, schedule: nil).successBody()
        return try await nextWaiter.wait(for: token, timeoutSeconds: timeoutSeconds, since: start) {
            Interruption.isRequested
        }
    }

    /// The token makes it safe to repeat the request.
    private func sendRotateSecret(
        _ secret: SingleSecretClient, token: String, function: String?, schedule: Schedule.Rules?
    )
        async throws -> SecretsAnswer
    {
        try await secret.client.call("RotateSecret", isIdempotent: true) { json in
            json.member("SecretId", secret.id)
            json.member("ClientRequestToken", token)
            json.member("RotationLambdaARN", ifPresent: function)
            if endPrevious {
                json.member("EndPrevious", true)
                json.member("Force", force)
                if resume { json.member("OldLogin", "owed") }
            } else if !force {
                json.member("UnlessInUse", true)
            }
            if let schedule { json.object("RotationRules", schedule.write) }
        }
    }

    /// Returns the rotation's token, and RotateSecret's response.
    private func start(
        with function: String?, _ schedule: Schedule.Rules?, _ secret: inout SingleSecretClient,
        functionClient: APIClient
    ) async throws -> (String, JSONValue) {
        let (client, id) = (secret.client, secret.id)
        let newVersion = UUID().uuidString.lowercased()
        var answer = try await sendRotateSecret(secret, token: newVersion, function: function, schedule: schedule)
        // An unfinished rotation resumes with its own token. Any other invalid request is refused again.
        if answer.code == "InvalidRequestException", !endPrevious {
            let pendingVersion = SecretMetadata(try await secret.call("DescribeSecret")).pendingVersion
            answer = try await sendRotateSecret(
                secret, token: pendingVersion ?? newVersion, function: function, schedule: schedule)
        }
        if let window = schedule?.window, answer.code == "InvalidParameterException" {
            throw CommandFailure(
                "\(answer.refusal.asOneLine) The secret has a rotation window of \(window.asOneLine). "
                    + "If that does not fit the schedule, add --reset window.")
        }
        // Like AWS, RotateSecret reports a missing function as one that it may not invoke.
        if let function, answer.code == SingleSecretClient.accessDeniedCode,
            try await !client.lacksPermission("secretsmanager:RotateSecret", on: id)
        {
            let lookup = try? await functionClient.lambda(.GET, "/\(function.percentEncoded)/configuration")
            guard lookup?.status != 404 else {
                throw CommandFailure("there is no function '\(function)'; 'conclave function list' shows the functions")
            }
            if lookup?.status != 200 {
                FileHandles.printToStandardError("Check the name '\(function)': the function may not exist.")
            }
        }
        let response = try await secret.checkResponse(answer)
        let version = response["VersionId"]?.text ?? newVersion
        if version != newVersion {
            FileHandles.printToStandardError("A rotation is under way already, so this command finishes that one.")
        }
        return (version, response)
    }
}
