internal import AWSClient
internal import AccessRequestClient
internal import CommandLine
internal import JSON
internal import Operator
internal import RotationClient
internal import Secrets
internal import State

/// The steps of an offboarding. Over the API, each is an ordinary call that the caller's own rights decide.
extension QueryTransport {
    func findPerson(_ name: String) async throws -> PersonAccess {
        var query = DescribePerson(person: name)
        while true {
            let page = try await send(query)
            if let access = page.access { return access }
            query.nextToken = page.nextToken
        }
    }

    /// Lists what the audit trail shows, and then what the person could have read in its gaps.
    func exposure(of person: PersonAccess) async throws -> ListExposedValues.Answer {
        var total = try await recordedExposure(of: person.names)
        try await addAssumedLogins(of: person, to: &total)
        guard let possible = person.possible else { return total }
        let recordedARNs = Set(total.values.map(\.arn))
        var values: [ListExposedValues.Value] = []
        for access in possible {
            var query = ListExposedValues(
                subject: person.names.subject, sessionNames: person.names.sessionNames, account: access.account,
                patterns: access.patterns)
            repeat {
                let page = try await send(query)
                values += (page.possibleValues ?? []).filter { !recordedARNs.contains($0.arn) }
                total.addSessionNotes(of: page)
                for warning in page.warnings where !total.warnings.contains(warning) { total.warnings.append(warning) }
                query.nextToken = page.nextToken
            } while query.nextToken != nil
        }
        total.possibleValues = values.sorted { ($0.account, $0.name) < ($1.account, $1.name) }
        total.isIncomplete = true
        return total
    }

    private func addAssumedLogins(of person: PersonAccess, to total: inout ListExposedValues.Answer) async throws {
        guard let logins = person.assumedLogins else { return }
        let recordedARNs = Set(total.values.map(\.arn))
        let arns = logins.arns.filter { !recordedARNs.contains($0) }
        var query = ListExposedValues(subject: person.names.subject, sessionNames: person.names.sessionNames)
        let batchSize = ListExposedValues.AssumedLogins.countPerQueryMax
        for first in stride(from: 0, to: arns.count, by: batchSize) {
            query.assumedLogins = .init(arns: Array(arns[first...].prefix(batchSize)), until: logins.until)
            let page = try await send(query)
            total.values += page.values
            total.addSessionNotes(of: page)
            total.warnings += page.warnings
            total.isIncomplete = total.isIncomplete || !page.warnings.isEmpty
        }
        total.values.sort { ($0.account, $0.name) < ($1.account, $1.name) }
    }

    /// Merges all pages.
    private func recordedExposure(of person: PersonNames) async throws -> ListExposedValues.Answer {
        var query = ListExposedValues(subject: person.subject, sessionNames: person.sessionNames)
        var total = ListExposedValues.Answer()
        var values: [String: ListExposedValues.Value] = [:]
        var givenGrants: Set<PersonAccess.Grant> = []
        repeat {
            let page = try await send(query)
            givenGrants.formUnion(page.givenGrants ?? [])
            for var value in page.values {
                if let earlier = values[value.arn] {
                    value.state = min(value.state, earlier.state)
                    value.lastSeen = max(value.lastSeen, earlier.lastSeen)
                }
                values[value.arn] = value
            }
            total.accessKeys += page.accessKeys.filter { key in
                !total.accessKeys.contains { $0.accessKeyId == key.accessKeyId }
            }
            total.addSessionNotes(of: page)
            if let names = page.deletedSecrets {
                total.deletedSecrets = Set((total.deletedSecrets ?? []) + names).sorted()
            }
            total.trailStart = total.trailStart ?? page.trailStart
            for warning in page.warnings where !total.warnings.contains(warning) { total.warnings.append(warning) }
            total.isIncomplete = total.isIncomplete || page.isIncomplete
            query.nextToken = page.nextToken
        } while query.nextToken != nil
        total.values = values.values.sorted { ($0.account, $0.name) < ($1.account, $1.name) }
        total.accessKeys.sort { ($0.createdAt, $0.accessKeyId) < ($1.createdAt, $1.accessKeyId) }
        total.givenGrants = givenGrants.map { ($0.text, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
        return total
    }

    func end(_ request: PersonAccess.Request) async throws {
        switch self {
        case .adminSocket(let node):
            try node.send(EndApprovedAccessRequest(account: request.account, id: request.id))
        case .api(let client):
            _ = try await client.callAccessAPI("EndAccessRequest") { $0.member("RequestId", request.id) }
        }
    }

    func remove(_ grant: PersonAccess.Grant) async throws {
        switch self {
        case .adminSocket(let node):
            try node.send(RemovePersonalGrantsRequest(account: grant.account, person: grant.name))
        case .api(let client):
            _ = try await client.callAccessAPI("DeleteAccessGrant") { json in
                json.member("Person", grant.name)
                json.member("Right", grant.right)
                json.member("Pattern", ifPresent: grant.pattern)
            }
        }
    }

    func recordOffboarding(of person: PersonAccess.DeclaredName) async throws {
        switch self {
        case .adminSocket(let node):
            try node.send(RemovePersonalGrantsRequest(account: person.account, person: person.name))
        case .api(let client):
            _ = try await client.callAccessAPI("DeleteAccessGrant") { $0.member("OffboardedPerson", person.name) }
        }
    }

    /// Succeeds if a rotation is in progress already, which a cluster below level `.v0_14` refuses to join.
    func startRotation(_ request: RotateExposedSecretRequest) async throws {
        do {
            switch self {
            case .adminSocket(let node): try node.send(request)
            case .api(let client):
                let token = VersionID.random().rawValue
                _ = try await client.call("RotateSecret", isIdempotent: true) { json in
                    json.member("SecretId", request.arn)
                    json.member("ClientRequestToken", token)
                    json.member("EndPrevious", true)
                    json.member("OldLogin", request.knowsOnlyPrevious == true ? "previous" : "current")
                    json.array("Leavers", request.leavers ?? []) { $0.string($1) }
                }.successBody()
            }
        } catch {
            guard (try? await rotationProgress(of: request.arn).0) ?? .finished != .finished else { throw error }
        }
    }

    func rotationProgress(of arn: String) async throws -> (GetRotationProgressRequest.Answer, RotationObstacles) {
        switch self {
        case .adminSocket(let node):
            let progress = try node.send(GetRotationProgressRequest(arn: arn))
            let obstacles = progress == .running ? try? node.send(GetRotationObstaclesRequest(arn: arn)) : nil
            return (progress, obstacles ?? RotationObstacles())
        case .api(let client):
            let status = try await client.call("DescribeRotation", of: "Conclave", isIdempotent: true) { json in
                json.member("SecretId", arn)
                json.member("ListDependants", true)
            }.successBody()
            guard !["off", "paused"].contains(status["State"]?.text) else { return (.finished, RotationObstacles()) }
            let isOwed = ["pending", "current", "previous"].contains(status["EndPrevious"]?["OldLogin"]?.text)
            let isFailing = status["Failures"]?.integer(in: 1...Int.max) != nil
            let isRunning = isOwed || status["VersionId"] != nil
            return (isFailing ? .failing : isRunning ? .running : .finished, RotationObstacles(status: status))
        }
    }
}

extension ListExposedValues.Answer {
    fileprivate mutating func addSessionNotes(of page: Self) {
        if let names = page.sharedLogins { sharedLogins = Set((sharedLogins ?? []) + names).sorted() }
        if let remarks = page.rotationRemarks {
            rotationRemarks = Set((rotationRemarks ?? []) + remarks).sorted { $0.name < $1.name }
        }
    }
}
