internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Identities
internal import Operator
internal import Rotation
internal import RotationClient
internal import SignIn

/// `conclave access offboard`
package struct OffboardCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "offboard",
        abstract: "End a person's sessions, grants and requests, and list the values that they still know.",
        discussion: """
            First disable the person at the provider, or they can sign in again and use their teams' grants. On a node \
            the command covers all accounts of this region; from another machine, your account.

            The exit status is 1 if a step failed, a login that --rotate should end still works, or a region that shares the account has not confirmed that their \
            access has ended there too. It is 2 if the list may be incomplete: audit records are missing, \
            or a secret or parameter cannot be read. If old records are gone, the command also lists what the person \
            could have read then.

            Example:
              conclave access offboard alice@example.org --dry-run
            """)

    @OptionGroup var options: AdminQueryOptions

    @Argument(help: "A verified address, the name of the person's sessions, or the provider's subject.")
    var person: String

    @Flag(help: "Show what would be ended and what the person knows, and change nothing.")
    var dryRun = false

    @Flag(
        help: """
            Rotate the secrets that the person read or wrote, if they have a rotation, and wait until the logins that \
            they know have ended. Each rotation waits for the applications that still use the login which it ends. \
            A personal login that they read is rotated without this flag too.
            """)
    var rotate = false

    @Flag(help: "Like --rotate, and also rotate the secrets that they could have read before the audit trail begins.")
    var rotatePossible = false

    @Option(
        help: .init(
            "How long to wait for the next secret's rotations. (default: \(EndingWait.defaultTimeoutSeconds))",
            valueName: "seconds"))
    var timeoutSeconds: String?

    package init() {}

    package func run() async throws {
        let timeout = try timeoutSeconds.map {
            try RawSetting(text: $0, origin: "--timeout-seconds").parse(SettingParser.seconds(in: 1...86_400))
        }
        let transport = try options.connect()
        var report = OffboardReport(access: try await transport.findPerson(person), isDryRun: dryRun)
        if case .api = transport { report.coversAllAccounts = false }
        report.rotatesPossibleValues = rotatePossible
        let rotate = rotate || rotatePossible
        // Access ends first, so that the person reads nothing after the trail was searched.
        var regions = RegionConfirmation()
        if !dryRun {
            await endAccess(&report, by: transport)
            regions = await transport.confirmOffboarding(
                of: report.access.ownVerifiedNames, in: report.access.otherRegions)
        }
        do {
            report.exposure = try await transport.exposure(of: report.access)
            if rotate, !dryRun { try await rotateValues(&report, by: transport, timeout) }
        } catch {
            report.failures.append("Cannot list what the person knows: \(error)")
        }
        try CommandReport(
            regions.adding(to: report), text: report.text(isRotating: rotate, regions: regions),
            warnings: Set(report.access.grants.flatMap { $0.managedBy ?? [] }).sorted().map {
                GrantRevocation.warning(aboutFile: $0.asOneLine)
            } + [report.access.warning?.asOneLine].compactMap(\.self) + (report.exposure?.warnings ?? [])
        ).print(as: options.format)
        for failure in report.failures { FileHandles.printToStandardError(AccessDenial.rewording("Error: \(failure)")) }
        if let failure = regions.failure { throw failure }
        if !report.failures.isEmpty { throw ExitCode.failure }
        guard let exposure = report.exposure else { return }
        if exposure.isIncomplete || exposure.values.contains(where: { $0.state == .notCompared }) { throw ExitCode(2) }
    }

    /// Reduces `report.access` to what was ended. A step that fails does not stop the others.
    private func endAccess(_ report: inout OffboardReport, by transport: QueryTransport) async {
        var failures: [String] = []
        func attempt(_ action: String, _ step: () async throws -> Void) async -> Bool {
            do { try await step() } catch {
                failures.append("Cannot \(action): \(error)")
                return false
            }
            return true
        }
        var ended = report.access
        (ended.sessions, ended.requests, ended.grants) = (0, [], [])
        if let subject = ended.names.subject {
            _ = await attempt("end the sessions") {
                ended.sessions = try await transport.endSessions(ofSubject: subject)
            }
        }
        for request in report.access.requests
        where await attempt("end the request \(request.id)", { try await transport.end(request) }) {
            ended.requests.append(request)
        }
        for grant in report.access.grants
        where await attempt("remove the grant of \(grant.text)", { try await transport.remove(grant) }) {
            ended.grants.append(grant)
        }
        for person in report.access.declaredNames ?? [] {
            _ = await attempt("keep 'conclave apply' from giving \(person.name.asOneLine) new access") {
                // A standby refuses the change, and has the record of the account's home.
                do { try await transport.recordOffboarding(of: person) } catch  where person.isOffboarded == true {}
            }
        }
        report.access = ended
        report.failures += failures
    }

    private func rotateValues(_ report: inout OffboardReport, by transport: QueryTransport, _ timeoutSeconds: Int?)
        async throws
    {
        var failedARNs: Set<String> = []
        // Only its first rotation shows whether a user's own function leaves the previous login working.
        for isFirstPass in [true, false] {
            let possibleValues = rotatePossible ? report.exposure?.possibleValues ?? [] : []
            let values = ((report.exposure?.values ?? []) + possibleValues).filter {
                $0.notRotatableReason == nil && $0.state != .notCompared && !failedARNs.contains($0.arn)
                    && (isFirstPass || $0.state == .previousLogin)
            }
            guard !values.isEmpty else { break }
            let failures = await endLogins(in: values, knownTo: report.access.names, by: transport, timeoutSeconds)
            for value in values {
                if let failure = failures[value.ownerArn ?? value.arn] {
                    failedARNs.insert(value.arn)
                    report.failures.append("Cannot rotate \(value.name): \(failure)")
                } else if !report.rotated.contains(value.arn) {
                    report.rotated.append(value.arn)
                    report.rotatedNames.append(value.name)
                }
            }
            report.exposure = try await transport.exposure(of: report.access)
        }
        // The wait also ends if somebody turns the rotation off, or gives it up.
        for value in report.exposure?.values ?? []
        where [.current, .previousLogin].contains(value.state) && value.isAssumed != true
            && report.rotated.contains(value.arn)
            && !failedARNs.contains(value.arn)
        {
            if value.state == .current { report.rotatedNames.removeAll { $0 == value.name } }
            report.failures.append(
                "The old value of \(value.name) still works, since \(value.notRotatableReason ?? "no rotation has ended it"). "
                    + "Run this command again once it can rotate, or change the value at its source.")
        }
    }

    /// - Returns: The cause for each secret whose rotations have not all succeeded, by its ARN.
    private func endLogins(
        in values: [ListExposedValues.Value], knownTo person: PersonNames, by transport: QueryTransport,
        _ timeoutSeconds: Int?
    ) async -> [String: String] {
        let progress = ProgressLine("Rotating")
        defer { progress.end() }
        var failures: [String: String] = [:]
        let secrets = Dictionary(grouping: values) { $0.ownerArn ?? $0.arn }.sorted { $0.key < $1.key }
        for (arn, values) in secrets {
            let request = RotateExposedSecretRequest(
                arn: arn,
                knowsOnlyPrevious: values.allSatisfy { $0.state == .previousLogin && $0.isPersonalLogin != true },
                leavers: person.sessionNames.suffix(LoginEnding.leaverCountMax))
            do { try await transport.startRotation(request) } catch { failures[arn] = "\(error)" }
        }
        var wait = EndingWait(timeoutSeconds: timeoutSeconds)
        for (index, (arn, values)) in secrets.enumerated() where failures[arn] == nil {
            progress.update("Rotating", done: index, of: secrets.count)
            let name = values.first { $0.arn == arn }?.name ?? arn
            do {
                var (state, obstacles) = try await transport.rotationProgress(of: arn)
                while state == .running, wait.continues(for: name, obstacles) {
                    try await Task.sleep(for: .milliseconds(obstacles.phrases.isEmpty ? 300 : 1_000))
                    (state, obstacles) = try await transport.rotationProgress(of: arn)
                }
                switch state {
                case .finished: wait = EndingWait(timeoutSeconds: timeoutSeconds)
                case .running: failures[arn] = "the old value still works. " + EndingWait.advice(for: name, obstacles)
                case .failing:
                    failures[arn] =
                        "its rotation fails, and the cluster keeps trying; see 'conclave rotation show', and run this "
                        + "command again afterwards"
                }
            } catch {
                failures[arn] = "its rotation has started, but cannot be watched: \(error)"
            }
        }
        return failures
    }
}
