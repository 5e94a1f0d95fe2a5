import Crypto
import SeededRandom
import Testing

@testable import RotationClient

struct LoginShapeTests {
    private static let oldPasswords = ["app", "shop", "s3cret", "1234", "postgres", "p.-_"]

    /// Values in which `<U>` and `<P>` stand for what a rotation may change, and `<p>` for an equal text that it may not.
    private static let templates: [(variables: [String: String], text: String)] = [
        (["LOGIN_SHAPE": "url"], "\u{FEFF}postgresql+asyncpg://<U>:<P>@<p>:5432/<p>?application_name=<p>&a=%2f\n"),
        (["LOGIN_SHAPE": "url"], "jdbc:mariadb://[::1]/<p>?password=<P>&x=<p>&user=<U>"),
        (
            [:],
            #"{ "password" : "<P>", "n": 1.50e1, "dbname":"<p>", "engine": "mysql", "host": "h", "username": "<U>" }"#
                + "\n"
        ),
        (
            ["LOGIN_SHAPE": "json", "LOGIN_SOURCES": "url=uri"],
            #"{"uri": "postgres://<U>:<P>@h", "a": {"password": "<p>"}, "username": "<U>", "password": "<P>"}"#
        ),
        (
            ["LOGIN_SHAPE": "members", "LOGIN_SOURCES": "password=DB_PASS,username=DB_USER,host=DB_HOST,url=A,url=B"],
            "\u{FEFF}{\r\n\t"
                + #""REDIS_PASS": "<p>", "DB_USER": "<U>", "\u00e4": "\/", "DB_PASS": "<P>", "DB_HOST": "h","#
                + #""A": "mysql://<U>:<P>@pool/<p>", "B": "mysql://<U>:<P>@h", "C": "mysql://other:<p>@h"}"#
        ),
        (["LOGIN_SHAPE": "password"], "<P>\r\n"),
    ]

    @Test(arguments: sampled(0..<200))
    func `writing a login changes nothing else`(seed: UInt64) throws {
        var random = SplitMix(seed: seed)
        for (variables, template) in Self.templates {
            let shape = try LoginShape(variables: variables)
            let old = try #require(Self.oldPasswords.randomElement(using: &random))
            let new = String(
                (1...Int.random(in: 1...40, using: &random)).compactMap { _ in "aZ09-_.".randomElement(using: &random) }
            )
            let users = ["app", "app_clone"].shuffled(using: &random)
            func value(_ user: String, _ password: String) -> String {
                template.replacing("<U>", with: user).replacing("<P>", with: password).replacing("<p>", with: old)
            }
            let user = shape.canChangeUser && Bool.random(using: &random) ? users[1] : nil
            let written = try shape.write(
                user: user, password: SecretBytes(utf8: new), into: SecretBytes(utf8: value(users[0], old)))
            #expect(Array(written.unwipedString.utf8) == Array(value(user ?? users[0], new).utf8))
        }
    }

    @Test func `a password of a function's own alphabet is escaped, or refused where nothing decodes it`() throws {
        let (shape, password) = (LoginShape(form: .url), SecretBytes(utf8: "a&b%@"))
        let written = try shape.write(user: "a$b_clone", password: password, into: SecretBytes(utf8: "mysql://a$b:x@h"))
        #expect(written.unwipedString == "mysql://a$b_clone:a%26b%25%40@h")
        #expect(throws: LoginRefusal.self) {
            try shape.write(
                user: nil, password: password, into: SecretBytes(utf8: "jdbc:mariadb://h?user=a&password=x"))
        }
    }

    private func membersShape(_ value: String) throws -> LoginShape {
        var shape = LoginShape(form: .members)
        let members = try #require(NamedValues(membersOf: SecretBytes(utf8: value)))
        shape.sources = try #require(LoginSources.logins(in: members).first)
        return shape
    }

    @Test func `every name for the user changes with it`() throws {
        let value = #"{"PGHOST": "h", "PGUSER": "app", "PGUSERNAME": "app", "PGLOGIN": "other", "PGPASSWORD": "pw"}"#
        let written = try membersShape(value).write(
            user: "app_clone", password: SecretBytes(utf8: "pw"), into: SecretBytes(utf8: value))
        #expect(written.unwipedString == value.replacing("app", with: "app_clone"))
    }

    @Test(arguments: ["DB_HOST", "DB_PORT", "DB_NAME", "DB_USERNAME"])
    func `a member that joins the login later stops the rotation`(name: String) throws {
        let value = #"{"DB_URL": "mysql://h", "DB_USER": "app", "DB_PASSWORD": "pw""#
        let shape = try membersShape(value + "}")
        try shape.check(SecretBytes(utf8: value + #", "PORT": "7"}"#), siblings: NamedValues([]))
        #expect(throws: LoginRefusal.self) {
            try shape.check(SecretBytes(utf8: value + #", "\#(name)": "7"}"#), siblings: NamedValues([]))
        }
    }

    @Test func `only so many logins are looked for in one value`() {
        let members = NamedValues((0..<1_000).map { ("\($0)", SecretBytes(utf8: "redis://:\($0)@h")) })
        #expect(LoginSources.logins(in: members).count == LoginSources.loginsMax)
    }

    @Test func `a shape survives its variables`() throws {
        var shape = LoginShape(form: .password)
        shape.sources = try #require(LoginSources("username=a/DB_USER,host=a/b=c,user=w,url=x,ignored=y"))
        (shape.engine, shape.user, shape.database, shape.tls) = (.mariadb, "app", "shop", .verifyCA)
        (shape.server, shape.writtenServer, shape.administrator) = (LoginServer("[::1]:7"), "db", "keeper")
        #expect(try LoginShape(variables: shape.variables) == shape)
        #expect(try LoginShape(variables: ["ADMIN_SECRET": "keeper"]).variables.isEmpty)
        #expect(throws: LoginRefusal.self) { try LoginShape(variables: ["LOGIN_SHAPE": "later"]) }
    }
}
