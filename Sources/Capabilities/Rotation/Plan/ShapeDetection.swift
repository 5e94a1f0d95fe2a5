internal import Crypto
internal import JSON
internal import RotationClient

/// Finds the shape of a secret's login, from its value, its siblings and what the caller says.
struct ShapeDetection {
    let name: String
    let value: SecretBytes
    let input: PlanRotation.Input
    /// The shape of an earlier set-up, whose answers hold unless the login has outdated them.
    let earlier: LoginShape?

    /// Whether the value may be a bare password, so that ``shape(siblings:)`` needs the folder.
    var mayBeBarePassword: Bool {
        (LoginSources.isNamedLikePassword(name) || input.describesLogin || earlier?.form == .password)
            && NamedValues(membersOf: value) == nil && !ConnectionString.matches(value)
    }

    /// Returns nil if the value is no database login.
    func shape(siblings: NamedValues) throws(LoginRefusal) -> LoginShape? {
        if let members = NamedValues(membersOf: value) {
            guard let engine = members["engine"]?.unwipedString,
                members["username"] != nil || members["password"] != nil
            else { return try environmentShape(members) }
            return try jsonShape(members, engine: engine)
        }
        guard input.member == nil else {
            throw LoginRefusal(.form, "The secret does not hold a JSON object, so it has no members.")
        }
        guard mayBeBarePassword else {
            guard ConnectionString.matches(value) else { return nil }
            return try confirming(try DatabaseURL(value).parts, LoginShape(form: .url))
        }
        var shape = LoginShape(form: .password)
        shape.sources = LoginSources(password: name, among: siblings)
        let parts = try shape.sources.parts(in: siblings)
        for part in [LoginSources.Part.password, .engine, .sslmode] { shape.sources.names[part] = nil }
        shape.sources.userCopies = []
        return try confirming(parts, shape)
    }

    private func jsonShape(_ members: NamedValues, engine: String) throws(LoginRefusal) -> LoginShape? {
        guard LoginEngine(name: engine) != nil else { throw .otherEngine }
        // A personal login has no password before its first rotation.
        guard members["password"] != nil else { return nil }
        guard input.host == nil, input.user == nil, input.engine == nil else {
            throw LoginRefusal(.form, "A JSON login names its own engine, host and user. Edit those members instead.")
        }
        var shape = LoginShape(form: .json)
        shape.sources.userCopies = LoginSources(password: "password", among: members).userCopies
        let login = try shape.read(value)
        guard login.server != nil, login.user != nil, login.password != nil else {
            throw LoginRefusal(
                .form, "A JSON login needs 'username', 'password', and one name or IP address as 'host'.")
        }
        return try addingURLs(of: members, to: shape)
    }

    private func environmentShape(_ members: NamedValues) throws(LoginRefusal) -> LoginShape? {
        guard var sources = try chooseLogin(in: members) else {
            // Another function could replace such a value, but not tell its server.
            if members.names.contains(where: { members[$0].flatMap(ConnectionString.refusal) != nil }) {
                throw LoginRefusal(.form, "No member is a database URL, or a password beside its host and user.")
            }
            return nil
        }
        if let member = input.member, let index = sources.urls.firstIndex(of: member) {
            // The chosen URL names the server.
            sources.urls.insert(sources.urls.remove(at: index), at: 0)
            for part in LoginSources.Part.allCases where part != .username && part != .password {
                if let name = sources.names.removeValue(forKey: part) { sources.ignored.append(name) }
            }
        }
        var shape = LoginShape(form: .members)
        shape.sources = sources
        return try addingURLs(of: members, to: try confirming(try sources.parts(in: members), shape))
    }

    private func chooseLogin(in members: NamedValues) throws(LoginRefusal) -> LoginSources? {
        let logins = LoginSources.logins(in: members)
        func login(with member: String) -> LoginSources? {
            logins.first { $0.changedNames(includingUser: false).contains(member) }
        }
        let choices = logins.compactMap { $0.changedNames(includingUser: false).first }
        guard let member = input.member else {
            if let login = earlier?.sources.changedNames(includingUser: false).lazy.compactMap(login).first {
                return login
            }
            guard logins.count > 1 else { return logins.first }
            throw LoginRefusal(
                .member, "The secret holds several logins, and only one of them can rotate.", members: choices)
        }
        if let login = login(with: member) { return login }
        guard let value = members[member], !member.contains(",") else {
            throw LoginRefusal(.member, "The secret has no such member, or it is empty.", members: choices)
        }
        var sources = LoginSources()
        if ConnectionString.matches(value) {
            sources.urls = [member]
        } else {
            sources = LoginSources(password: member, among: members)
        }
        return sources
    }

    /// Adds the members that are URLs with the login's user and password.
    private func addingURLs(of members: NamedValues, to shape: LoginShape) throws(LoginRefusal) -> LoginShape {
        var shape = shape
        shape.sources.urls += shape.newURLs(in: members, of: try shape.read(value))
        return shape
    }

    /// Fills in what `parts` lacks, from the caller or else from the earlier set-up. A bare password's shape stores all
    /// parts, since its function follows no sibling.
    private func confirming(_ parts: LoginParts, _ detected: LoginShape) throws(LoginRefusal) -> LoginShape {
        var shape = detected
        let isBare = shape.form == .password
        let given = try input.host.map(Self.parseHost)
        let user = shape.writtenUser(of: parts)
        let earlier = earlier?.form == shape.form ? earlier : nil
        // What was said about one address does not hold for another.
        let earlierHere = earlier?.writtenServer == parts.writtenServer ? earlier : nil
        if isBare || shape.sources.names[.password] != nil {
            shape.engine = input.engine ?? parts.engine ?? earlier?.engine
            try Self.requireAgreement(on: "user", given: input.user, written: user ?? input.user)
            if isBare || user == nil { shape.user = user ?? input.user ?? earlier?.user }
            if isBare, shape.user == nil { shape.user = shape.engine?.defaultUser }
        } else {
            if parts.isEngineGuessed { shape.engine = input.engine ?? earlier?.engine }
            try Self.requireAgreement(on: "engine", given: input.engine, written: shape.engine ?? parts.engine)
            try Self.requireAgreement(on: "user", given: input.user, written: parts.user)
        }
        try Self.requireAgreement(on: "database", given: given?.database, written: parts.database ?? given?.database)
        if isBare || parts.database == nil {
            let wasGiven = earlierHere?.sources.names[.dbname] == nil
            shape.database = parts.database ?? given?.database ?? (wasGiven ? earlierHere?.database : nil)
        }
        shape.server = given?.server ?? earlierHere?.server ?? (isBare ? parts.server : nil)
        if isBare || shape.server != nil { shape.writtenServer = parts.writtenServer }
        if isBare {
            shape.tls = input.tls ?? earlierHere?.tls ?? parts.tls
            guard shape.tls != .off || parts.tls == nil || parts.tls == .off else { throw .demandsTLS }
        }
        return shape
    }

    private static func requireAgreement<Part: Equatable>(on name: String, given: Part?, written: Part?)
        throws(LoginRefusal)
    {
        guard given == nil || given == written else {
            throw LoginRefusal(.form, "The login does not name the \(name) that you gave.")
        }
    }

    private static func parseHost(_ text: String) throws(LoginRefusal) -> (server: LoginServer, database: String?) {
        let address = text.prefix { $0 != "/" }
        let database = String(text.dropFirst(address.count + 1))
        guard let server = LoginServer(String(address)), !database.contains(where: "/?@".contains) else {
            throw LoginRefusal(.host, "The host must be a name or an IP address, with an optional port and database.")
        }
        return (server, database.isEmpty ? nil : database)
    }
}
