internal import API
internal import AWSClient
internal import AccessRequestClient
internal import AccessRequests
internal import ArgumentParser
internal import CommandLine
internal import Glibc
internal import HTTPClient
internal import Identities
internal import JSON

/// Grants to a team or person. The command reads the stored grant, and sends all terms with the ID that it has read.
extension AccessCommands.Grant {
    enum Term: String, ResettableTerm {
        case duration = "for"
        case requireMfa = "require-mfa"
        case approvers
        case approverPerson = "approver-person"
        case maxDuration = "max-duration"
        case rotateAfter = "rotate-after"
        case showNames = "show-names"
        case repositoryID = "repository-id"
    }

    private struct Result: Encodable {
        let grant: GrantRow
        let changed: Bool
        let replaced: GrantRow?
        let bypasses: [String]
        let warnings: [String]
    }

    private static let attemptsMax = 3

    func grantToPeople() async throws {
        let pattern = try target.pattern()
        let seconds = try target.duration.map {
            try DurationText.seconds($0, option: "--for", max: PutAccessGrant.durationSecondsMax)
        }
        let maxSeconds = try target.maxDuration.map {
            try DurationText.seconds($0, option: "--max-duration", max: GrantShapes.approvalSecondsMax)
        }
        let grantee = try Self.grantee(target.team.isEmpty ? .person : .team, (target.team + target.person)[0])
        let key = AccessGrant(
            id: "", issuer: "", grantee: grantee, right: target.access, pattern: try pattern ?? SecretPattern("*"))
        let client = try options.client(retryPolicy: .conflicts)
        for attempt in 1...Self.attemptsMax {
            let rows = try await listedGrants(client)
            let stored = rows?.filter { !$0.isTrue("OtherIssuer") }.grants(to: grantee)
            let old = stored?.first(where: key.hasScope)
            // After a change of sign-in's issuer, each grant is repeated for the new one.
            let former = rows?.grants(to: grantee).filter(key.hasScope)
            let kept =
                old ?? former?.first { $0.approval != nil } ?? former?.first(where: \.requiresSecondFactor)
                ?? former?.first
            let new = try merged(key, old: kept, seconds: seconds, maxSeconds: maxSeconds)
            if let kept { try refuseUnclearEnd(of: kept, as: new) }
            // The node checks too, and knows the roles. This serves a dry run, and a node of release 0.13.0.
            let bypasses = try ApprovalCheck.bypasses(
                from: GrantSet(grants: stored ?? []),
                to: GrantSet(grants: (stored ?? []).filter { $0.id != old?.id } + [new]), at: 0)
            if let message = bypasses.refusal(isAccepted: true)?.message { throw CommandFailure(message.asOneLine) }
            if confirmation.isDryRun { return try printPlan(new, replacing: old, bypasses.sentences) }
            if let kept, kept.approval != nil, new.approval == nil, !confirmation.isConfirmed {
                FileHandles.printToStandardError("This ends the approval of \(kept.label).".asOneLine)
                _ = try confirmation.confirm(typing: "end", options.format)
            }
            do {
                let answer = try await withConsentToBypass { isAccepted in
                    if let refusal = bypasses.refusal(isAccepted: isAccepted) {
                        throw ClientFailure(
                            status: 400, code: refusal.code.name(in: "conclave"), message: refusal.message,
                            from: "the cluster")
                    }
                    return try await client.callAccessAPI(PutAccessGrant.name) { json in
                        target.writeGrant(on: pattern, to: &json)
                        write(new, replacing: old, seconds: seconds, to: &json)
                        if isAccepted { json.member("AcceptBypass", true) }
                    }
                }
                try printResult(answer, bypasses.sentences)
                if let pattern { await client.warnIfNothingMatches(pattern) }
                return
            } catch let failure as ClientFailure where ["NoSuchEntity", "EntityAlreadyExists"].contains(failure.code) {
                guard stored != nil else {
                    throw CommandFailure(
                        "nothing was changed, since \(key.label.asOneLine) exists with other terms, and keeping them "
                            + "needs conclave:ListAccessGrants; to replace them all, add --reset all")
                }
                // Somebody has changed the grant since it was read.
                if attempt == Self.attemptsMax { throw failure }
            }
        }
    }

    /// `--for` alone may be meant as access for an emergency. It would give none, and end the permanent grant.
    private func refuseUnclearEnd(of old: AccessGrant, as new: AccessGrant) throws(CommandFailure) {
        guard old.expiresAt == nil, old.approval != nil, new.expiresAt != nil, new.approval != nil,
            target.approvers.isEmpty, target.approverPerson.isEmpty
        else { return }
        let emergency =
            old.grantee.kind == .team ? "give --person in place of --team" : "approve their request"
        throw CommandFailure(
            "nothing was changed, since \(old.label.asOneLine) would still need approval, and then end for good. "
                + "For access in an emergency, \(emergency). To let this grant end, also give its approvers again.")
    }

    private static func grantee(_ kind: AccessGrant.Grantee.Kind, _ name: String) throws(CommandFailure)
        -> AccessGrant.Grantee
    {
        do { return try AccessGrant.Grantee(kind, input: name) } catch { throw CommandFailure(error.message ?? "") }
    }

    /// Returns nil if the caller may not list them.
    private func listedGrants(_ client: APIClient) async throws -> [JSONValue]? {
        do {
            // A node of release 0.13.0 ignores the filter.
            return try await client.listAll("Grants", of: ListAccessGrants.name) { json in
                json.member("Team", ifPresent: target.team.first)
                json.member("Person", ifPresent: target.person.first)
            }
        } catch let failure as ClientFailure where failure.code == "AccessDeniedException" { return nil }
    }

    /// Returns the grant with the given terms, and the stored ones that are neither given nor reset.
    private func merged(_ key: AccessGrant, old: AccessGrant?, seconds: Int64?, maxSeconds: Int64?) throws
        -> AccessGrant
    {
        func flag(_ term: Term, _ isGiven: Bool, _ stored: Bool?) -> Bool {
            reset.value(term, given: isGiven ? true : nil, stored: stored) ?? false
        }
        func approvers(_ term: Term, _ kind: AccessGrant.Grantee.Kind, _ names: [String]) throws
            -> [AccessGrant.Grantee]
        {
            let stored = old?.approval?.allApprovers.filter { $0.kind == kind }
            let given = try names.map { try Self.grantee(kind, $0) }
            return reset.value(term, given: given.isEmpty ? nil : given, stored: stored) ?? []
        }
        var grant = key
        grant.expiresAt = reset.value(.duration, given: seconds.map { Int64(time(nil)) + $0 }, stored: old?.expiresAt)
        grant.requiresSecondFactor = flag(.requireMfa, target.requireMfa, old?.requiresSecondFactor)
        let all =
            try approvers(.approvers, .team, target.approvers)
            + approvers(.approverPerson, .person, target.approverPerson)
        guard !all.isEmpty else {
            try target.refuseTermsOfApproval()
            return grant
        }
        grant.approval = AccessGrant.ApprovalTerms(
            approvers: all,
            maxSeconds: reset.value(.maxDuration, given: maxSeconds, stored: old?.approval?.maxSeconds)
                ?? GrantShapes.approvalSecondsDefault,
            rotatesAfter: flag(.rotateAfter, target.rotateAfter, old?.approval?.rotatesAfter),
            showsNames: flag(.showNames, target.showNames, old?.approval?.showsNames))
        return grant
    }

    /// Writes the terms, and what the node must find stored.
    private func write(_ new: AccessGrant, replacing old: AccessGrant?, seconds: Int64?, to json: inout JSONWriter) {
        let secondsLeft = old == nil ? new.expiresAt.map { max(1, $0 - Int64(time(nil))) } : nil
        if let duration = seconds ?? secondsLeft { json.member("DurationSeconds", duration) }
        json.member("RequireMfa", new.requiresSecondFactor)
        if let old {
            json.member("ReplacesGrantId", old.id)
            if seconds == nil, new.expiresAt != nil { json.member("KeepExpiry", true) }
        } else if !reset.resetsAll {
            json.member("OnlyIfNew", true)
        }
        guard let approval = new.approval else { return }
        if let list = approval.approverList {
            json.array("ApproverTeams", list.filter { $0.kind == .team }) { $0.string($1.name) }
            json.array("ApproverPeople", list.filter { $0.kind == .person }) { $0.string($1.name) }
        } else {
            json.member("Approvers", approval.approvers)
        }
        json.member("MaxDurationSeconds", approval.maxSeconds)
        json.member("RotateAfter", approval.rotatesAfter)
        if approval.showsNames { json.member("ShowNames", true) }
    }

    private func printPlan(_ new: AccessGrant, replacing old: AccessGrant?, _ bypasses: [String]) throws {
        func sentence(_ grant: AccessGrant) throws -> String {
            let text = JSONWriter.text(GrantOutput(grant).write)
            return GrantRow(try JSONReader.read(text.utf8.span.bytes)).sentence
        }
        let lines =
            try ["Would grant: \(sentence(new))"] + (old.map { ["It has now: \(try sentence($0))"] } ?? [])
            + Self.lines(forBypasses: bypasses)
        try CommandReport(["plan": lines], text: lines.map { $0.asOneLine + "\n" }.joined()).print(as: options.format)
    }

    /// - Parameter expectedBypasses: For a node of release 0.13.0, which names none.
    private func printResult(_ answer: JSONValue, _ expectedBypasses: [String]) throws {
        let (grant, replaced) = (GrantRow(answer["Grant"] ?? .null), answer["Replaced"].map(GrantRow.init))
        let result = Result(
            grant: grant, changed: answer.isTrue("Changed"), replaced: replaced,
            bypasses: answer.texts(ifPresent: "Bypasses") ?? expectedBypasses,
            warnings: answer.list("Warnings").compactMap(\.text))
        var lines = ["\(result.changed ? "Granted" : "Already granted"): \(grant.sentence)"]
        if let replaced { lines.append("It replaces: \(replaced.sentence)") }
        if replaced?.approvers != nil { lines.append("All requests and approvals under the old grant have ended.") }
        lines += Self.lines(forBypasses: result.bypasses)
        let fileWarnings = (replaced?.managedBy ?? []).map { file in
            grant.expiresAt == nil
                ? "the file '\(file)' has the old terms; change it too. Until then, 'conclave apply' fails if "
                    + "the grant now allows less, and changes the grant back if it allows more."
                : "the file '\(file)' cannot restore its permanent grant; for that, grant it with --reset for."
        }
        try CommandReport(
            result, text: lines.map { $0.asOneLine + "\n" }.joined(),
            warnings: (fileWarnings + result.warnings).map(\.asOneLine)
        ).print(as: options.format)
    }
}

extension [JSONValue] {
    fileprivate func grants(to grantee: AccessGrant.Grantee) -> [AccessGrant] {
        compactMap(AccessGrant.init(row:)).filter { $0.grantee.isSame(as: grantee) }
    }
}

extension AccessGrant {
    fileprivate func hasScope(of other: AccessGrant) -> Bool { right == other.right && pattern == other.pattern }

    /// Reads a row of ``ListAccessGrants``, without its issuer. Returns nil unless it is a grant to a team or person.
    fileprivate init?(row: JSONValue) {
        let listed = GrantRow(row)
        guard let id = row["GrantId"]?.text, let kind = Grantee.Kind(rawValue: listed.kind),
            let right = SecretGrant.Access(rawValue: listed.right),
            let pattern = try? SecretPattern(listed.pattern ?? "*")
        else { return nil }
        self.init(id: id, issuer: "", grantee: Grantee(kind: kind, name: listed.name), right: right, pattern: pattern)
        expiresAt = row["ExpiresAt"]?.integer(in: 0...Int.max).map(Int64.init)
        requiresSecondFactor = listed.requireMfa
        guard let team = listed.approvers else { return }
        let people = (listed.approverPeople ?? []).map { Grantee(kind: .person, name: $0) }
        approval = ApprovalTerms(
            approvers: (listed.approverTeams ?? [team]).map(Grantee.team) + people,
            maxSeconds: Int64(listed.maxDurationSeconds ?? 1), rotatesAfter: listed.rotateAfter,
            showsNames: listed.showNames == true)
    }
}
