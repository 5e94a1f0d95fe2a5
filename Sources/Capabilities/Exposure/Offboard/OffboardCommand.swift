internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Identities
internal import Operator
internal import SignIn

/// `conclave access offboard`
package struct OffboardCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "offboard",
        abstract: "End a person's sessions, grants and requests, and list the values that they still know.",
        discussion: """
            First disable the person at the provider, or they can sign in again and use their teams' grants. On a node \
            the command covers all accounts of this region; from another machine, your account.

            The exit status is 1 if a step failed, or a region that shares the account has not confirmed that their \
            access has ended there too. It is 2 if the list may be incomplete: audit records are missing, \
            or a secret or parameter cannot be read. If old records are gone, the command also lists what the person \
            could have read then.

            Example:
              conclave access offboard alice@example.org --dry-run
            """)

    /// The longest wait for the next rotation to finish.
    private static let rotationTimeout = Duration.seconds(120)
    /// One round for a pending version that the person knows, and one for each of two alternating users.
    private static let rotationRoundsMax = 3

    @OptionGroup var options: AdminQueryOptions

    @Argument(help: "A verified address, the name of the person's sessions, or the provider's subject.")
    var person: String

    @Flag(help: "Show what would be ended and what the person knows, and change nothing.")
    var dryRun = false

    @Flag(
        help: """
            Rotate the secrets that the person read or wrote, if they have a rotation, and wait for it. With \
            alternating users or Valkey that takes two rotations, after which applications must read the secret again. \
            A personal login that they read is rotated without this flag too.
            """)
    var rotate = false

    @Flag(help: "Like --rotate, and also rotate the secrets that they could have read before the audit trail begins.")
    var rotatePossible = false

    package init() {}

    package func run() async throws {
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
            if rotate, !dryRun { try await rotateValues(&report, by: transport) }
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

    private func rotateValues(_ report: inout OffboardReport, by transport: QueryTransport) async throws {
        var failedARNs: Set<String> = []
        for round in 1...Self.rotationRoundsMax {
            // Another rotation would not change the part that the first one has left.
            let possibleValues = rotatePossible ? report.exposure?.possibleValues ?? [] : []
            let values = ((report.exposure?.values ?? []) + possibleValues).filter {
                $0.notRotatableReason == nil && $0.state != .notCompared && !failedARNs.contains($0.arn)
                    && (round == 1 || $0.state != .partlyChanged)
            }
            guard !values.isEmpty else { return }
            var seen: Set<String> = []
            let arns = values.map { $0.ownerArn ?? $0.arn }.filter { seen.insert($0).inserted }
            let failures = await rotateAndWait(arns, by: transport)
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
    }

    /// - Returns: The cause of each rotation that has not succeeded, by the secret's ARN.
    private func rotateAndWait(_ arns: [String], by transport: QueryTransport) async -> [String: String] {
        let progress = ProgressLine("Rotating")
        defer { progress.end() }
        var failures: [String: String] = [:]
        for arn in arns {
            do { try await transport.startRotation(of: arn) } catch { failures[arn] = "\(error)" }
        }
        var deadline = ContinuousClock.now + Self.rotationTimeout
        for (index, arn) in arns.enumerated() where failures[arn] == nil {
            progress.update("Rotating", done: index, of: arns.count)
            do {
                var state = try await transport.rotationProgress(of: arn)
                while state == .running, .now < deadline {
                    try await Task.sleep(for: .milliseconds(300))
                    state = try await transport.rotationProgress(of: arn)
                }
                guard state != .finished else {
                    deadline = .now + Self.rotationTimeout
                    continue
                }
                failures[arn] =
                    "its rotation \(state == .failing ? "fails" : "has not finished"), and the cluster keeps trying; "
                    + "see 'conclave rotation show', and run this command again afterwards"
            } catch {
                failures[arn] = "its rotation has started, but cannot be watched: \(error)"
            }
        }
        return failures
    }
}
