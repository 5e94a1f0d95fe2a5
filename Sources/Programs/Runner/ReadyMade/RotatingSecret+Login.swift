internal import Crypto
internal import Encodings
internal import JSON
internal import RotationClient

typealias AdministratorLogin = (login: DatabaseLogin, form: LoginShape.Form)

/// Reads and writes the secret's values through the function's ``LoginShape``. The strategies and `conclave-database`
/// see only JSON logins.
extension RotatingSecret {
    var shape: LoginShape {
        get throws(FunctionFailure) {
            do { return try LoginShape(variables: invocation.environmentVariables) } catch {
                throw .configuration(error.message)
            }
        }
    }

    func currentLogin() async throws -> DatabaseLogin { try login(in: try await currentBytes()) }

    func writing(user: String?, password: SecretBytes, into value: SecretBytes) throws(FunctionFailure) -> SecretBytes {
        let shape = try shape
        do { return try shape.write(user: user, password: password, into: value) } catch {
            throw .configuration(error.message)
        }
    }

    /// Returns the user and the password of each version that has them, as a list of JSON logins.
    func credentials(in values: [SecretBytes]) throws(FunctionFailure) -> JSONValue {
        .array(
            values.compactMap(try shape.credentials).map { user, password in
                .object([
                    JSONMember(name: "username", value: user.map { .string($0) } ?? .null),
                    JSONMember(name: "password", value: .secret(password)),
                ])
            })
    }

    /// Fails if the siblings or the members are no longer those that the set-up has confirmed.
    func checkShape() async throws {
        let (shape, value) = (try shape, try await currentBytes())
        var siblings: [(name: String, value: SecretBytes)] = []
        for name in shape.siblings { siblings.append((name, try await secrets.value(ofSibling: name))) }
        do { try shape.check(value, siblings: NamedValues(siblings)) } catch { throw failure(error, shape) }
    }

    /// Returns the administrator that the function names, or else the login's `masterarn`.
    func administrator(of login: DatabaseLogin) async throws -> AdministratorLogin? {
        if let name = try shape.administrator {
            return try await administrator(name, called: "The administrator's secret '\(name)'")
        }
        guard login.object.json["masterarn"]?.kind ?? .null != .null else { return nil }
        try login.require("masterarn")
        return try await administrator(
            login.object.string("masterarn") ?? "", called: "The secret that masterarn names")
    }

    /// - Parameter displayName: How error messages refer to the secret; starts a sentence.
    func administrator(_ id: String, called displayName: String) async throws -> AdministratorLogin {
        let value = try await secrets.currentValue(of: id, called: displayName)
        do { return try LoginShape.administrator(in: value) } catch {
            let cause = ConnectionString.matches(value) ? " " + error.message : ""
            throw FunctionFailure.configuration("\(displayName) does not hold a JSON object or a database URL.\(cause)")
        }
    }

    /// Begins a request to ``DatabaseHelper``. The shapes only select its advice.
    func helperRequest(_ action: String, engine: String, users: String, current: DatabaseLogin) throws(FunctionFailure)
        -> SecretObject
    {
        var request = SecretObject()
        request.set("engine", .string(engine))
        request.set("users", .string(users))
        request.set("action", .string(action))
        request.set("current", current.object.json)
        if case let shape = try shape, !shape.variables.isEmpty { request.set("shape", .string(shape.form.rawValue)) }
        return request
    }

    var name: String {
        ARN(secretID)?.resource(after: "secret:").map { String($0.dropLast("-AbCdEf".count)) } ?? secretID
    }

    /// The command plans again by itself only for a function that has a shape.
    func failure(_ refusal: LoginRefusal, _ shape: LoginShape) -> FunctionFailure {
        let command = "conclave secret rotate \(name)" + (shape.variables.isEmpty ? " --yes" : "")
        return .configuration("\(refusal.message) Correct that, or set the rotation up again with '\(command)'.")
    }
}

extension FunctionSecretsClient {
    /// A sibling that is gone is empty, which the shape's check reports as a change.
    fileprivate func value(ofSibling name: String) async throws -> SecretBytes {
        do { return try await value(of: name, stage: "AWSCURRENT") ?? SecretBytes(utf8: "") } catch let failure
            as FunctionFailure
        {
            if failure.type == "InvalidRequestException" { return SecretBytes(utf8: "") }
            throw FunctionFailure(
                failure.type, "The function cannot read \(name), which belongs to the login. \(failure.message)")
        }
    }
}

extension DatabaseLogin {
    func require(_ members: String...) throws(FunctionFailure) {
        for name in members where object.secret(name) == nil {
            throw .configuration("The secret's JSON has no string '\(name)'.")
        }
    }
}

extension SecretObject {
    /// Adds the administrator to a request to ``DatabaseHelper``.
    mutating func setAdministrator(_ administrator: AdministratorLogin) {
        set("administrator", administrator.login.object.json)
        set("administratorShape", .string(administrator.form.rawValue))
    }
}
