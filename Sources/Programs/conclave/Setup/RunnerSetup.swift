internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Dev
internal import Encodings
internal import Files
internal import HTTPClient
internal import Keyring
internal import NIOCore
internal import TLS
internal import Telemetry

/// Sets up the runner's service. Its credentials file is put in place last, and so marks a configured runner.
struct RunnerSetup {
    /// The lines of Deploy/runner.env that setup may replace.
    static let packagedValues = [
        "AWS_ENDPOINT_URL": "https://127.0.0.1:8443", "AWS_REGION": "us-east-1", "AWS_CA_BUNDLE": PackageFiles.runnerCA,
    ]

    let options: SetupCommand

    func run() async throws {
        let service = try SystemdService("conclave-runner")
        let isNew = !PrivateFile.exists(PackageFiles.runnerCredentials)
        var plan = SetupPlan()
        var problem: CommandFailure?
        if isNew { try await planNewRunner(service, &plan) } else { problem = try await checkExistingRunner() }
        if isNew || !service.isActive || !service.isEnabled {
            plan.add("Enable and start conclave-runner.service") { try service.enableAndStart() }
        }
        guard !options.isDryRun else {
            plan.show(options.format)
            if let problem { throw problem }
            return
        }
        try await plan.perform()
        guard service.isActive else { throw service.failure("has stopped") }
        if let problem { throw problem }
        // The log of a runner that was there before also has faults that are over.
        let warnings = isNew ? service.warnings().map { "the runner reports: \($0)" } : []
        try CommandReport(
            ["done": true], verbatim: "\nThe runner is running. On a node, \(SetupResult.applyAdvice)\n",
            warnings: warnings
        ).print(as: options.format)
    }

    /// Sets variables in the text of runner.env. Refuses to change a value that is not the package's.
    static func environment(_ text: String, setting values: [String: String]) throws -> String {
        var lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(String.init)
        if lines.last == "" { lines.removeLast() }
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            guard let (index, current) = assignment(to: name, in: lines) else {
                lines.append("\(name)=\(value)")
                continue
            }
            if current == value { continue }
            guard current == packagedValues[name] else {
                throw CommandFailure(
                    "'\(PackageFiles.runnerEnvironment)' sets \(name) to '\(current)', not '\(value)'; "
                        + "setup keeps your lines, so change or delete that one")
            }
            lines[index] = "\(name)=\(value)"
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func assignment(to name: String, in lines: [String]) -> (index: Int, value: String)? {
        lines.lastIndex { $0.prefix { $0 != "=" }.trimmed == name }.map { index in
            (index, lines[index].drop { $0 != "=" }.dropFirst().trimmed.filter { !"\"'".contains($0) })
        }
    }

    /// Refuses flags that describe another runner than the existing one.
    ///
    /// - Returns: Why the runner cannot work, as after a change of the CA. Its unit stays active without a connection.
    private func checkExistingRunner() async throws -> CommandFailure? {
        let path = PackageFiles.runnerEnvironment
        // Without the file or its variables, the runner has its settings from elsewhere.
        guard try PackageFiles.regularFileStatus(path) != nil else { return nil }
        let lines = try TextFile.read(path).split(whereSeparator: \.isNewline).map(String.init)
        guard let urls = Self.assignment(to: "AWS_ENDPOINT_URL", in: lines)?.value,
            let caFile = Self.assignment(to: "AWS_CA_BUNDLE", in: lines)?.value
        else { return nil }
        func endpoints(_ text: String, origin: String) throws -> [APIEndpoint] {
            try RawSetting(text: text, origin: origin).items.map { try $0.parse(APIEndpoint.parse) }
        }
        let configured = try endpoints(urls, origin: path)
        if let given = options.endpointUrl,
            try endpoints(given, origin: "--endpoint-url").map(\.url) != configured.map(\.url)
        {
            throw CommandFailure(
                "this machine is a runner already, with other endpoints; to change them, edit '\(path)' and run: "
                    + "sudo systemctl restart conclave-runner")
        }
        // A provisioning tool repeats its command, with a token that is used up.
        if options.tokenFile ?? options.caBundle != nil {
            FileHandles.warn(
                "this machine is a runner already, so the token and the CA are not used; to set it up anew, delete '\(PackageFiles.runnerCredentials)'"
            )
        }
        let connect = try await connector(
            toOneOf: configured, trusting: TextFile.readPEM(caFile),
            unknownCAAdvice: "if its CA was replaced, update '\(caFile)'")
        guard connect == nil else { return nil }
        return CommandFailure("the runner reaches no node of '\(path)', so it rotates nothing; see the warnings above")
    }

    private func planNewRunner(_ service: SystemdService, _ plan: inout SetupPlan) async throws {
        let token = try options.readToken()
        guard let runner = token.details.runner, runner.user.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" })
        else {
            throw CommandFailure("this token is not for a runner; \(SetupToken.advice(for: .runner))")
        }
        try token.checkTime(now: WallClock.seconds)
        try SettingParser.checkNewRegion(token.details.region)
        let urls = RawSetting(
            text: options.endpointUrl ?? runner.endpoints.joined(separator: ","), origin: "--endpoint-url")
        let endpoints = try urls.items.map { try $0.parse(APIEndpoint.parse) }
        let ca = try options.readCABundle() ?? token.details.ca
        let path = PackageFiles.runnerEnvironment
        let environment = try Self.environment(
            PackageFiles.regularFileStatus(path) == nil ? "" : TextFile.read(path),
            setting: [
                "AWS_ENDPOINT_URL": endpoints.map(\.url).joined(separator: ","), "AWS_REGION": token.details.region,
                "AWS_CA_BUNDLE": ca == nil ? PackageFiles.systemCAs : PackageFiles.runnerCA,
            ])
        let advice = "if it has a certificate of your own, name its CA with --ca-bundle"
        guard let connect = try await connector(toOneOf: endpoints, trusting: ca, unknownCAAdvice: advice) else {
            throw CommandFailure(
                "no node of the token's cluster answers; check DNS and firewalls, or give --endpoint-url")
        }
        MachineChecks.checkClock()
        let user = RunnerUser(name: runner.user, region: token.details.region, connect: connect)
        let draft = "\(PackageFiles.runnerCredentials).\(runner.user)"
        plan.add("Exchange the token for an access key of the user \(runner.user)") {
            do {
                try await user.enroll(
                    with: AccessCredentials(accessKeyID: runner.accessKey, secret: token.secret), keyFile: draft)
            } catch let failure as ClientFailure where failure.isCallerRejected || failure.code == "AccessDenied" {
                throw CommandFailure(
                    "the token is used up or has expired; \(SetupToken.advice(for: .runner))\n"
                        + "If you have not used it, delete the access keys of the IAM user \(runner.user).")
            }
        }
        if let ca {
            try plan.addFile(
                SecretBytes(utf8: ca), at: PackageFiles.runnerCA,
                summary: "Write the CA certificate to \(PackageFiles.runnerCA)")
        }
        plan.add("Set the nodes and the region in \(path)") {
            try PackageFiles.write(SecretBytes(utf8: environment), to: path)
        }
        plan.add("Install the key as \(PackageFiles.runnerCredentials)") {
            // A running service would keep its former key.
            try SystemdService.run(["systemctl", "stop", service.name])
            try DurableFile.rename(draft, to: PackageFiles.runnerCredentials)
        }
    }

    /// Tries all endpoints, warns of those that fail, and returns a function that connects to one that works.
    private func connector(toOneOf endpoints: [APIEndpoint], trusting ca: String?, unknownCAAdvice: String)
        async throws -> RunnerUser.Connect?
    {
        let context = try TLSContext.apiClient(trusting: ca)
        var working: RunnerUser.Connect?
        for endpoint in endpoints {
            let connect: RunnerUser.Connect = {
                try await HTTPSConnection.open(
                    endpoint, dialing: endpoint.address.host, context: context, advice: unknownCAAdvice,
                    responseTimeout: .seconds(20))
            }
            do {
                try await connect().close()
                working = working ?? connect
            } catch { FileHandles.warn("\(error)") }
        }
        return working
    }
}
