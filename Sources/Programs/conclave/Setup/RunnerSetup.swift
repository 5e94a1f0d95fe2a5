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
        if isNew { try await planNewRunner(service, &plan) } else { await checkExistingRunner() }
        if isNew || !service.isActive || !service.isEnabled {
            plan.add("Enable and start conclave-runner.service") { try service.enableAndStart() }
        }
        guard !options.isDryRun else { return plan.show(options.format) }
        try await plan.perform()
        guard service.isActive else { throw service.failure("has stopped") }
        // The log of a runner that was there before also has faults that are over.
        for warning in isNew ? service.warnings() : [] { MachineChecks.warn("the runner reports: \(warning)") }
        let advice = "\nThe runner is running. On a node, \(SetupResult.applyAdvice)\n"
        FileHandles.print(options.format == .json ? JSONText.line(["done": true]) : advice)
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

    /// Warns of a replaced CA or node, since the unit stays active without a connection.
    private func checkExistingRunner() async {
        if options.tokenFile ?? options.endpointUrl ?? options.caBundle != nil {
            MachineChecks.warn(
                "this machine is a runner already, so the token and flags are not used; to set it up anew, delete '\(PackageFiles.runnerCredentials)'"
            )
        }
        let path = PackageFiles.runnerEnvironment
        do {
            let lines = try TextFile.read(path).split(whereSeparator: \.isNewline).map(String.init)
            guard let urls = Self.assignment(to: "AWS_ENDPOINT_URL", in: lines)?.value,
                let caFile = Self.assignment(to: "AWS_CA_BUNDLE", in: lines)?.value
            else { return }
            let connect = try await connector(
                toOneOf: RawSetting(text: urls, origin: path).items.map { try $0.parse(APIEndpoint.parse) },
                trusting: TextFile.readPEM(caFile), unknownCAAdvice: "if its CA was replaced, update '\(caFile)'")
            if connect == nil { MachineChecks.warn("the runner reaches no node of '\(path)', so it rotates nothing") }
        } catch { MachineChecks.warn("\(error)") }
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
            } catch { MachineChecks.warn("\(error)") }
        }
        return working
    }
}
