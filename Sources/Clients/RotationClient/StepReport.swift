package import JSON

/// What a step or a check of a built-in database function has found out. Decisions read this, and people read the
/// step's message. It never holds a password.
///
/// The raw values of its enums are sent and stored, so they must keep their spelling.
package struct StepReport: Equatable, Sendable {
    package enum Stage: String, CaseIterable, Sendable {
        case request, secret
        /// The current value holds another login than the rotation is bound to. See ``differingParts``.
        case binding
        /// Like ``binding``, for the pending value alone. No retry can use that version.
        case pendingBinding
        case network, connection, login, rights, userComparison
        /// The runner has claimed the step and never reported, so the step may have done its work.
        case timeout
        /// Another call has ended the test before it had a result.
        case displaced
    }

    package enum Login: String, CaseIterable, Sendable {
        case current, pending, administrator
        /// The password of an earlier version.
        case other
    }

    /// The login that the database has refused.
    package enum Refusal: String, CaseIterable, Sendable {
        case current, pending, administrator, other
        /// Valkey's ACL lacks the user, or has it turned off. No login was tried.
        case disabledUser
        /// Before a first rotation, AWSCURRENT is refused and AWSPREVIOUS works. This is the only failed check that
        /// does not predict a failed rotation.
        case repairable
    }

    /// Nil after a success, and after a failure outside these stages.
    package var failedStage: Stage?
    /// The logins that a successful step has used. `setSecret` names the one that worked before it set the password.
    package var workingLogins: Set<Login> = []
    package var refusal: Refusal?
    package var notes = StepNotes()
    /// The current value's login. Nil if the step has not read it, or the binding does not allow it.
    package var login: BoundLogin?
    /// Where the current value differs from the binding, or else the pending one does.
    package var differingParts: [BoundLogin.Part] = []

    package init(failedStage: Stage? = nil, notes: StepNotes = StepNotes()) {
        self.failedStage = failedStage
        self.notes = notes
    }

    /// Whether the database has counted a failed login: the user's, or the administrator's.
    package var hasFailedLogin: Bool { refusal != nil && refusal != .disabledUser }

    /// Whether applications cannot log in with the current value.
    package var isCurrentLoginRefused: Bool { refusal == .current || refusal == .disabledUser }
}

/// The form in which `conclave-database`, CompleteInvocation and DescribeRotation carry a report.
extension StepReport {
    /// Ignores what a later release may add.
    package init(_ json: JSONValue) {
        func cases<Case: RawRepresentable<String>>(_ name: String) -> [Case] {
            json.list(name).compactMap { $0.text.flatMap(Case.init) }
        }
        failedStage = json["FailedStage"]?.text.flatMap(Stage.init)
        workingLogins = Set(cases("WorkingLogins"))
        refusal = json["Refusal"]?.text.flatMap(Refusal.init)
        notes.others = json.list("Notes").compactMap(\.text)
        if case .bool(true)? = json["NoSessionsLeft"] { notes.sessions = .noneLeft }
        if let reason = json["RemainingSessions"]?.text { notes.sessions = .mayRemain(reason) }
        login = json["Login"].flatMap(BoundLogin.init)
        let parts: [BoundLogin.Part] = cases("DifferingParts")
        differingParts = BoundLogin.Part.allCases.filter { parts.contains($0) }
    }

    /// Returns the report of one of DescribeRotation's events. A node of release 0.13.0 sends only the message.
    package init(event: JSONValue) {
        let isError = !["stepDone", "testSucceeded"].contains(event["Kind"]?.text)
        self = event["Report"].map { Self($0) } ?? Self(parsing: event["Detail"]?.text ?? "", isError: isError)
    }

    /// Writes the members into the object that `json` has open.
    package func write(to json: inout JSONWriter) {
        func list(_ name: StaticString, _ texts: [String]) {
            if !texts.isEmpty { json.array(name, texts) { $0.string($1) } }
        }
        json.member("FailedStage", ifPresent: failedStage?.rawValue)
        list("WorkingLogins", workingLogins.map(\.rawValue).sorted())
        json.member("Refusal", ifPresent: refusal?.rawValue)
        list("Notes", notes.others)
        if notes.sessions == .noneLeft { json.member("NoSessionsLeft", true) }
        if case .mayRemain(let reason) = notes.sessions { json.member("RemainingSessions", reason) }
        if let login { json.object("Login") { login.write(to: &$0) } }
        list("DifferingParts", differingParts.map(\.rawValue))
    }
}
