package import Access
package import AuditRecords
internal import State

/// Fills in the audit fields that describe an API call.
extension AuditFields {
    init(_ operation: any Operation.Type, of service: Service) {
        self.init(operation.isAuditedAsRead ? .read : .write, operation: operation.name, of: service.name)
    }

    mutating func add(caller: Principal, in scope: ARNScope) {
        switch caller.kind {
        case .anonymous: return
        case .root: add(type: "Root", name: "root")
        case .user(let user): add(type: "IAMUser", name: user.name)
        case .session(let session):
            switch session.source {
            case .root: add(type: "Root", name: "root")
            case .user(let user): add(type: "IAMUser", name: user.name)
            case .federatedUser: add(type: "FederatedUser", name: session.name)
            case .role(_, let role):
                add(type: "AssumedRole", name: session.name)
                add(.role, "arn:\(scope.partition):iam::\(caller.account):role/\(role)")
            }
            add(.sessionStart, String(session.issuedAt))
            // The caller chooses the name of a derived session. Add the person's name so that a search for that person
            // still finds the record.
            if let person = session.signIn?.personName, person != session.name { add(.callerName, person) }
            add(.sourceIdentity, session.signIn?.personName ?? session.sourceIdentity)
            if session.signIn?.hasSecondFactor == true { add(.secondFactor, "true") }
            add(.provider, session.webIdentity?.provider)
            add(job: session.job)
        }
        add(.account, caller.account)
        add(.caller, caller.arn)
        add(.callerID, caller.userID)
        add(.accessKey, caller.accessKeyID)
        // A second value, so that a search for a key finds its sessions through the files' index.
        guard let source = caller.session?.longTermKey else { return }
        add(.accessKey, source.id)
        if source.account != caller.account { add(.detail, "sourceAccount=\(source.account)") }
    }

    package mutating func add(job: CIJob?) {
        guard let job else { return }
        add(.detail, "repository=\(job.repository)")
        add(.detail, "run=\(job.run)")
        add(.detail, job.actor.map { "actor=\($0)" })
    }

    /// Lets a search find a person's records by any name that the provider sent. Only the first `callerName` of a
    /// record is shown.
    package mutating func add(otherNames names: [String]) {
        for name in names where !values(.callerName).contains(name) { add(.callerName, name) }
    }

    mutating func add(type: String, name: String) {
        add(.callerType, type)
        add(.callerName, name)
    }

    /// Adds the call's resource, revealing no more than the caller may know.
    ///
    /// - Parameter store: Nil if the call was refused.
    mutating func add(_ resource: Resource, in scope: ARNScope, resolvingIn store: StateStore?) {
        switch resource {
        case .any: break
        case .identity(let arn, _), .renamed(let arn, _, _): addOnce(resource: arn)
        case .capability(let resource): resource.addToAuditRecord(in: &self, scope: scope, resolvingIn: store)
        }
    }

    package mutating func addOnce(resource arn: String) {
        if !values(.resource).contains(arn) { add(.resource, arn) }
    }

    mutating func add(_ error: APIError, in format: ServiceProtocol) {
        let wire = if case .query = format { error.code.queryForm } else { error.code.jsonForm }
        let outcome: AuditOutcome =
            wire.type.hasPrefix("AccessDenied") ? .denied : wire.status >= 500 ? .unknown : .failed
        // Drop large parameters, so that callers without permissions cannot fill the trail. Drop malformed ones too,
        // since they may contain anything, such as the wrong file.
        if self[.parameters]?.utf8.count ?? 0 > 1_024
            || ["Malformed", "Validation", "InvalidParameter"].contains(where: wire.type.hasPrefix)
        {
            self = without(.parameters)
        }
        add(.outcome, outcome.rawValue)
        add(.errorCode, outcome == .denied ? "AccessDenied" : wire.type)
        // Other error messages may quote the input, and the caller may have put a secret value in the wrong member.
        if outcome != .failed || error.code == .resourceNotFound { add(.errorMessage, error.message) }
    }
}

extension Call {
    /// Adds a resource before the call proposes its change, so that the pending record names it.
    package func record(resource arn: String) { state.audit?.add { $0.addOnce(resource: arn) } }
}
