internal import AWSClient
internal import Crypto
internal import JSON
internal import RotationClient
internal import Secrets
internal import State
internal import ValueScanning

/// Makes the plan for one secret. It reads as few other secrets as it can, since each read counts as an access.
struct RotationPlanner {
    private let value: SecretBytes
    private let input: PlanRotation.Input
    private let situation: RotationSituation
    private var secrets: ReadableSecrets
    private var result: RotationPlan

    private var name: String { result.arn.name.rawValue }
    private var present: PresentFunction? { situation.function }
    private var detection: ShapeDetection {
        ShapeDetection(name: name, value: value, input: input, earlier: present?.shape)
    }

    init(
        _ arn: SecretARN, value: SecretBytes, _ input: PlanRotation.Input, situation: RotationSituation,
        hasRunner: Bool, secrets: ReadableSecrets
    ) {
        self.value = value
        self.input = input
        self.situation = situation
        self.secrets = secrets
        result = RotationPlan(arn: arn)
        result.hasRunner = hasRunner
    }

    mutating func plan() async throws -> RotationPlan {
        do { result.status = try await decide() } catch let refusal as LoginRefusal { result.refusal = refusal }
        return result
    }

    private mutating func decide() async throws -> RotationPlan.Status {
        if let present, !present.isUsable || present.shape == nil, !input.hasOptions { return .unchanged }
        // The present shape repeats the values of its siblings, and a plan would show them.
        if let siblings = present?.shape?.siblings, detection.mayBeBarePassword,
            let sibling = try await secrets.firstUnreadable(of: siblings)
        {
            guard input.hasOptions else { return .unchanged }
            throw LoginRefusal(
                .form,
                "You may not read \(sibling), which is part of the login. Ask for that right to change the set-up.")
        }
        guard var shape = try await findShape() else { return .noLogin }
        shape.tls = input.tls ?? shape.tls
        shape.administrator = present?.shape?.administrator
        let login = try shape.read(value)
        guard let engine = login.engine else { throw LoginRefusal.otherEngine }
        result.login = RotationPlan.Login(
            shape: shape, login: login, administrator: shape.administrator ?? masterARN(of: login))
        let administrator = try await findAdministrator(for: login, of: &shape)
        let planned = RotationPlan.Login(shape: shape, login: login, administrator: administrator)
        result.login = planned
        let kind = engine.function(hasAdministrator: administrator != nil)
        let settings = (present?.settings ?? [:]).merging(input.passwordSettings) { $1 }.filter { !$0.value.isEmpty }
        if let present, present.isUsable, present.kind == kind, present.shape == shape, present.settings == settings,
            try shape.variables.isEmpty || shape.staleMembers(of: value).isEmpty
        {
            return .unchanged
        }
        try await findCopies(of: login, &shape)
        result.notes = planned.notes(for: name, isTruncated: secrets.isTruncated)
        if shape.form == .password, input.host == nil, let confirmed = present?.shape?.server, confirmed != shape.server
        {
            result.hasServerMoved = true
            result.notes.insert(
                "The server was \(confirmed) until now. The check sends the password to the new one.", at: 0)
        }
        if let present, present.kind?.takesLoginShape != true {
            result.notes.append("This replaces the function \(present.name).")
        }
        guard result.copies.isEmpty || input.allowsCopies else {
            throw LoginRefusal(.copies, "The password has copies, which a rotation would leave stale.")
        }
        let function = newFunction(
            kind, shape.variables.merging(settings) { $1 }, reading: shape.siblings + [administrator].compactMap { $0 })
        try checkCanSwitch(to: function, shape)
        result.function = function
        if let present, present.isUsable, !present.isShared,
            NewFunction.isGeneratedName(present.name, for: name, arn: "\(result.arn)")
        {
            result.replacedFunction = present.name
        }
        return .ready
    }

    // MARK: The login

    /// Keeps the present shape while it fits, so that a confirmed login never depends on how names are guessed.
    private mutating func findShape() async throws -> LoginShape? {
        var siblings = NamedValues([])
        if detection.mayBeBarePassword {
            let names = try await secrets.namesInFolder(of: name).filter {
                LoginSources.mayBeSibling($0, ofPassword: name)
            }
            siblings = try await secrets.values(of: [name] + names + (present?.shape?.siblings ?? []))
        }
        let detected = Result { () throws(LoginRefusal) in try detection.shape(siblings: siblings) }
        if let shape = present?.shape, !input.describesLogin, (try? shape.check(value, siblings: siblings)) != nil {
            // A new sibling such as DB_PORT, or a new URL beside a plain JSON login, passes the check.
            let found = (try? detected.get()) ?? shape
            let isExtended =
                shape.form == .password
                ? !Set(found.siblings).isSubset(of: shape.siblings) : shape.variables.isEmpty && found != shape
            if !isExtended { return shape }
        }
        var shape = try detected.get()
        if shape?.form != .password { shape?.tls = present?.shape?.tls }
        return shape
    }

    /// A function for one user ignores `masterarn`, and goes on doing so.
    private func masterARN(of login: DatabaseLogin) -> String? {
        [.postgreSQLSingleUser, .mySQLSingleUser].contains(present?.kind) ? nil : login.object.string("masterarn")
    }

    /// Returns the name under which the function reads the administrator's secret, and stores a given one in the shape.
    private mutating func findAdministrator(for login: DatabaseLogin, of shape: inout LoginShape) async throws
        -> String?
    {
        guard let id = input.administrator ?? shape.administrator ?? masterARN(of: login) else { return nil }
        guard shape.canChangeUser || login.engine == .valkey else {
            throw LoginRefusal(
                .administrator,
                "Users cannot alternate, since no single write changes both the user and the password. Keep the login in "
                    + "one secret instead: as a database URL, or as a JSON object with both variables.")
        }
        // An unchanged set-up needs no right to the administrator's secret.
        if input.administrator == nil, present?.isUsable == true, present?.shape == shape, !input.hasOptions {
            return id
        }
        guard let found = try await secrets.find(id) else {
            throw LoginRefusal(
                .administrator,
                "The administrator's secret does not exist, or you may not read it. It holds the URL of a user who may create "
                    + "users. If that user lacks a right, the check prints the SQL that grants it.")
        }
        let arn = found.stored.arn
        let foundName = arn.account == result.arn.account ? arn.name.rawValue : "\(arn)"
        try Self.check(administrator: found.bytes, named: foundName, for: login)
        if input.administrator != nil { shape.administrator = foundName }
        return foundName
    }

    private static func check(administrator value: SecretBytes, named name: String, for login: DatabaseLogin)
        throws(LoginRefusal)
    {
        let administrator: DatabaseLogin
        do { administrator = try LoginShape.administrator(in: value).login } catch {
            throw LoginRefusal(.administrator, "\(name) must be a database URL or a JSON login. \(error.message)")
        }
        guard let server = administrator.server, let user = administrator.user, administrator.password != nil,
            let engine = administrator.engine, login.engine?.speaksLike(engine) == true
        else {
            throw LoginRefusal(
                .administrator, "\(name) must be a login with a host, a user and a password, for the same engine.")
        }
        guard let own = login.server, server.description.lowercased() == own.description.lowercased() else {
            throw LoginRefusal(
                .administrator,
                "\(name) is for \(server), and must name \(login.server?.description ?? "the same server") exactly.")
        }
        guard user != login.user, DatabaseLogin.otherUser(than: user) != login.user else {
            throw LoginRefusal(
                .administrator, "\(name) must be for another user, or the administrator would lose its own password.")
        }
    }

    // MARK: Copies

    /// Compares the secret's other members, its folder, and its namesakes on the same server.
    private mutating func findCopies(of login: DatabaseLogin, _ shape: inout LoginShape) async throws {
        let members = try shape.staleMembers(of: value)
        // A plain JSON login keeps a function without variables.
        if !shape.variables.isEmpty {
            shape.sources.ignored += members.map { String($0.prefix { $0 != "#" }) }.filter { !$0.contains(",") }
        }
        let folder = try await secrets.values(of: try await secrets.namesInFolder(of: name))
        var copies = PasswordCopies(of: login).names(in: folder).filter { $0 != name && !$0.hasPrefix(name + "#") }
        let servers = [login.server, shape.writtenServer.flatMap(LoginServer.init)].compactMap { $0 }
        for namesake in try await secrets.namesakes(of: name) {
            var values = try await secrets.values(of: [namesake])
            if shape.form == .password, values[namesake]?.trimmed.hasSameBytes(as: value.trimmed) == true {
                let names = try await secrets.namesInFolder(of: namesake).filter {
                    LoginSources.mayBeSibling($0, ofPassword: namesake)
                }
                values = try await secrets.values(of: [namesake] + names)
            }
            copies += PasswordCopies(of: login, onlyAt: servers).names(in: values).filter {
                $0 == namesake || $0.hasPrefix(namesake + "#")
            }
        }
        result.copies = members.map { "\(name)#\($0)" } + copies
    }

    // MARK: The function

    private func newFunction(_ kind: BuiltInFunction, _ variables: [String: String], reading: [String])
        -> RotationPlan.Function
    {
        // Another set-up gets another function, so that the present one rotates until the new one has passed its check.
        let details =
            variables.isEmpty && present == nil
            ? [] : [kind.rawValue, present?.name ?? ""] + variables.map { "\($0)=\($1)" }.sorted()
        return RotationPlan.Function(
            name: NewFunction.generatedName(for: name, arn: "\(result.arn)", details: details), kind: kind,
            variables: variables,
            readSecrets: reading)
    }

    private func checkCanSwitch(to function: RotationPlan.Function, _ shape: LoginShape) throws(LoginRefusal) {
        // Another address or TLS mode is a correction, which a rotation survives like an edit.
        if situation.hasPendingPassword, let present, present.kind != function.kind || present.shape?.form != shape.form
        {
            throw LoginRefusal(.unfinished, "A rotation is under way, and the database may have its password already.")
        }
    }
}
