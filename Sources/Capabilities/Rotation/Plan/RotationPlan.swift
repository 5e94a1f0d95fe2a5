internal import API
internal import AWSClient
internal import JSON
internal import RotationClient
internal import Secrets

/// The output of ``PlanRotation``.
struct RotationPlan: OutputStructure {
    enum Status: String {
        /// The login must be confirmed, checked and bound, with ``RotationPlan/function`` if there is a new one.
        case ready
        /// The secret's function and its bound login stay.
        case unchanged
        case refused
        /// The value is no database login.
        case noLogin
    }

    struct Login: Sendable {
        let shape: LoginShape
        let login: DatabaseLogin
        /// The secret that the shape, or else `masterarn`, names.
        var administrator: String?

        var alternates: Bool { administrator != nil && login.engine != .valkey }
        var keepsCurrentLogin: Bool { alternates || login.engine == .valkey }
        var takesAdministrator: Bool { shape.canChangeUser || login.engine == .valkey }
    }

    /// A difference from the confirmed login that no option has named. A writer of the secret may have chosen it, so
    /// only a person who reads the plan can confirm it.
    enum UnnamedChange {
        case server, user, tls, administrator

        var member: StaticString {
            switch self {
            case .server: "ServerMoved"
            case .user: "UserChanged"
            case .tls: "TlsWeakened"
            case .administrator: "AdministratorChanged"
            }
        }
    }

    struct Function: Sendable {
        let name: String
        let kind: BuiltInFunction
        let variables: [String: String]
        let readSecrets: [String]
    }

    let arn: SecretARN
    var status = Status.refused
    var refusal: LoginRefusal?
    var login: Login?
    /// The copies that stop the set-up, or that the rotation of an unchanged one would end.
    var copies: [String] = []
    /// Further such copies, which the caller may not read or the list has no room for.
    var unreadableCopyCount = 0
    /// Values that have the password, without a sign that they are this login.
    var possibleCopies: [String] = []
    /// Nil for a refused plan.
    var holders: HolderReport?
    var copySearch = CopySearchResult()
    var followers = PlannedFollowers()
    /// Sentences that name no flag and no field.
    var notes: [String] = []
    var hasRunner = false
    /// The input of BindLogin; nil until every node can store it.
    var binding: BoundLogin?
    /// The confirmed login, if the planned one differs from it.
    var formerLogin: BoundLogin?
    var unnamedChanges: [UnnamedChange] = []
    var function: Function?
    var replacedFunction: String?

    func write(to json: inout JSONWriter) {
        SecretOutput(arn).write(to: &json)
        json.member("Status", status.rawValue)
        if let refusal {
            json.object("Refusal") { json in
                json.member("Code", refusal.code.rawValue)
                json.member("Message", refusal.message.printable)
                if !refusal.members.isEmpty { json.array("Members", refusal.members) { $0.string($1) } }
            }
        }
        if let login { json.object("Login") { write(login, to: &$0) } }
        json.array("Copies", copies) { $0.string($1.printable) }
        if unreadableCopyCount > 0 { json.member("UnreadableCopies", Int64(unreadableCopyCount)) }
        json.array("PossibleCopies", possibleCopies) { $0.string($1.printable) }
        holders?.write(to: &json)
        json.array("Notes", notes) { $0.string($1.printable) }
        json.member("HasRunner", hasRunner)
        if let binding { json.object("Binding", binding.write) }
        if let formerLogin { json.object("FormerLogin", formerLogin.write) }
        for change in unnamedChanges { json.member(change.member, true) }
        if let function {
            json.object("Function") { json in
                json.member("Name", function.name)
                json.member("Kind", function.kind.rawValue)
                json.member("Variables", function.variables)
                json.array("Reads", function.readSecrets) { $0.string($1) }
            }
        }
        json.member("ReplacedFunction", ifPresent: replacedFunction)
    }

    private func write(_ planned: Login, to json: inout JSONWriter) {
        let (shape, login, name) = (planned.shape, planned.login, arn.name.rawValue)
        json.member("Shape", shape.form.rawValue)
        json.member("Engine", ifPresent: login.engine?.rawValue)
        json.member("Server", ifPresent: login.server?.description)
        json.member("User", ifPresent: login.user?.printable)
        json.member("Database", ifPresent: login.database?.printable)
        json.array("SameDatabase", shape.confirmedAddresses(of: login)) { $0.string($1.printable) }
        json.member("Tls", login.tls?.rawValue ?? "default")
        json.member("Administrator", ifPresent: planned.administrator)
        json.member(
            "OtherUser", ifPresent: planned.alternates ? login.user.map(DatabaseLogin.otherUser)?.printable : nil)
        json.member("LoginsCanFail", !planned.keepsCurrentLogin)
        json.member("TakesAdministrator", planned.takesAdministrator)
        let members = shape.writtenSources.changedNames(includingUser: planned.alternates)
        let followerNames = followers.live.map(\.name).sorted()
        let changes = shape.form == .url || shape.form == .password ? [name] : members.map { "\(name)#\($0)" }
        json.array("Changes", changes + followerNames) { $0.string($1.printable) }
        json.array("Followers", followerNames) { $0.string($1) }
        json.array("Siblings", shape.siblings) { $0.string($1) }
    }
}
