internal import API
internal import Access
internal import AuditRecords
internal import State

/// Audit fields for operations that issue credentials.
extension Call {
    /// Records the verified web identity as the caller. From here on the request counts as authenticated.
    func recordCaller(_ identity: WebIdentity, of provider: String, in account: AccountID) {
        state.audit?.add { fields in
            fields.add(.callerType, "WebIdentityUser")
            fields.add(.callerName, identity.subject)
            fields.add(.account, account.description)
            fields.add(.callerID, "\(provider):\(identity.audience):\(identity.subject)")
            fields.add(.provider, provider)
            fields.add(job: CIJob(identity.claims))
        }
    }

    /// Records why a verified token may not assume the role.
    func record(trustRefusal cause: String) {
        state.audit?.add { $0.add(.detail, "trustRefused=\(cause)") }
    }

    /// Records the role and its account, so that the account can see who tried to assume it.
    func recordRole(role arn: String) {
        state.audit?.add { fields in
            guard let account = try? AssumableRole.account(of: arn) else { return }
            fields.add(.account, account.description)
            fields.add(.resource, arn)
        }
    }

    func record(issuedKey key: String, to session: Principal? = nil) {
        state.audit?.add { fields in
            fields.add(.issuedKey, key)
            fields.add(.issuedTo, session?.arn)
            fields.add(.account, session?.account)
        }
        // Tells a search that every node names the source in this session's records, and in those of later sessions.
        guard let session, principal.session != nil || principal.longTermKey != nil,
            (try? services.state.store.level()) ?? .oldestServed >= .v0_14
        else { return }
        state.audit?.add { $0.add(.detail, "sessionSource=\(session.longTermKey?.id ?? "none")") }
    }
}
