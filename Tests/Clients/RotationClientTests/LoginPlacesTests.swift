import Crypto
import Testing

@testable import RotationClient

struct LoginPlacesTests {
    private func shape(of value: String) throws -> LoginShape {
        guard let members = NamedValues(membersOf: SecretBytes(utf8: value)) else { return LoginShape(form: .url) }
        var shape = LoginShape(form: .members)
        shape.sources = try #require(LoginSources.logins(in: members).first)
        return shape
    }

    private func rotated(_ value: String, to user: String, confirming addresses: [String]? = []) throws -> String {
        var shape = try shape(of: value)
        let bytes = SecretBytes(utf8: value)
        if let addresses { shape.confirm(addresses: addresses, of: try shape.read(bytes)) }
        return try shape.write(user: user, password: SecretBytes(utf8: "new"), into: bytes).unwipedString
    }

    @Test(arguments: [
        #""DB_URL": "jdbc:postgresql://h/shop?user=<U>""#, #""DB_URL": "postgres://<U>@h/shop""#,
        #""DB_HOST": "h", "DB_PORT": 5432, "DB_URL": "r2dbc:postgresql://h/shop?user=<U>""#,
        #""DB_URL": "jdbc:mariadb://h/shop", "READ": "jdbc:mariadb://pool/shop?user=<U>""#,
        #""DB_URL": "postgres://h/shop", "POOL": "postgres://<U>.tenant:<P>@pool/shop""#,
        #""DB_URL": "postgres://h/shop", "BI_URL": "postgres://app@h/bi", "BI_PASSWORD": "other""#,
    ])
    func `each URL that names the user changes with it, there and back`(members: String) throws {
        func value(_ user: String, _ password: String) -> String {
            #"{"DB_USER": "<U>", "DB_PASSWORD": "<P>", \#(members)}"#.replacing("<U>", with: user)
                .replacing("<P>", with: password)
        }
        #expect(try rotated(value("app", "old"), to: "app_clone", confirming: ["pool"]) == value("app_clone", "new"))
        #expect(try rotated(value("app_clone", "old"), to: "app", confirming: ["pool"]) == value("app", "new"))
    }

    @Test func `a URL at another address is written only if that is confirmed, or the set-up has no addresses`() throws
    {
        let value = #"{"A": "postgres://app:old@h/shop", "B": "postgres://app:old@h:6432/shop"}"#
        #expect(try rotated(value, to: "app") == value.replacing("old@h/", with: "new@h/"))
        for addresses in [["H:6432"], nil] {
            #expect(try rotated(value, to: "app", confirming: addresses) == value.replacing("old", with: "new"))
        }
    }

    @Test func `an address that was confirmed for one server does not hold for another`() throws {
        var shape = LoginShape(form: .url)
        let logins = try ["h", "other"].map { try shape.read(SecretBytes(utf8: "postgres://app:pw@\($0)/shop")) }
        shape.confirm(addresses: ["pool"], of: logins[0])
        let pooled = try DatabaseURL(SecretBytes(utf8: "postgres://app:pw@pool:5432")).parts
        #expect(logins.map { shape.isSameDatabase(pooled, as: $0) } == [true, false])
        #expect(try LoginShape(variables: shape.variables) == shape)
    }

    @Test(arguments: [
        ("postgres://a:b@h", "url"), ("postgres://a:b@h?dbname=c", ""), ("mysql://a:b@h", ""),
        (#"{"PGHOST": "h", "PGUSER": "a", "PGPASSWORD": "b"}"#, "database"),
        (#"{"A": "postgres://a:b@h/c", "B": "postgres://a:b@h/"}"#, "url"),
        ("mysql://a:b@LOCALHOST/c", "socket"), ("mysql://a:b@127.0.0.1/c", ""), ("postgres://a:b@localhost/c", ""),
        ("jdbc:mysql://localhost/c?user=a&password=b", ""),
        (#"{"MYSQL_HOST": "localhost", "MYSQL_USER": "a", "MYSQL_PASSWORD": "b"}"#, "socket"),
    ])
    func `what a client fills in by itself is found in every shape`(value: String, expected: String) throws {
        let found = try shape(of: value).clientDefaults(in: SecretBytes(utf8: value))
        let name =
            found.urlOmitsDatabase ? "url" : found.omitsDatabase ? "database" : found.mayUseSocket ? "socket" : ""
        #expect(name == expected)
    }

    @Test(arguments: [
        ("app:pw@/shop", true), ("app:p@w@(db:3306)/shop?parseTime=true", true), ("app:pw@tcp/shop", true),
        ("app:pw@tcp6([::1]:3306)/", true), ("a:b@/", false), ("x:7@(k%/q", false), ("#k:7@/q", false),
        ("k:7@/q!z", false),
    ])
    func `the short forms of Go are no bare password`(value: String, isGo: Bool) {
        #expect((ConnectionString.refusal(of: SecretBytes(utf8: value))?.message.contains("Go's") == true) == isGo)
    }
}
