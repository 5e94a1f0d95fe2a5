import RotationClient
import Testing

@testable import Crypto

@testable import Rotation

struct ValueMaskTests {
    @Test(arguments: [
        ["correct horse", "no 'correct horse' here", "no '***' here"],
        ["correct horse", "near 'rect hor...'", "near '***...'"],
        ["abcdefg'hijklmn", #"SET 'abcdefg\'hijklmn'"#, "SET '***'"],
        ["my_secret", "secretsmanager:CreateSecret is refused", "secretsmanager:CreateSecret is refused"],
        [
            #"{"host":"db.example","password":"pw!","more":[{"pin":4711}]}"#, "db.example refuses pw! and 4711",
            "db.example refuses *** and ***",
        ],
        [#"{"password":""}"#, "nothing", "nothing"],
    ])
    func `secret values are masked in error text`(_ row: [String]) {
        let value = Array(row[0].utf8)
        let shown = ValueMask([SecretBytes(copying: value.span.bytes)]).masking(row[1])
        #expect(shown == row[2])
    }

    private static let reports = [
        #"DatabaseError: Login failed: AWSCURRENT at db.internal:5432: FATAL: 28P01: password authentication failed for user "shop_app1"."#,
        "Login failed: AWSCURRENT at db.internal:3306: authentication failed: Access denied for user 'shop_app1_clone'",
        "Login failed: 'shop_app1' does not have the password of AWSCURRENT at db.internal:6379.",
        #"Rights failed: the server refuses 'db_admin'. As a superuser, run: GRANT "shop_app1" TO postgres WITH ADMIN OPTION;"#,
        "Network: the server answers. Login: AWSCURRENT works. Note: the secret names store_db2.",
    ]

    /// Masks `text` for a login with this password, once for each shape.
    private func masked(_ text: String, password: String, otherVersion: String? = nil) throws -> [String] {
        let encoded = password.replacing(" ", with: "%20").replacing(":", with: "%3A")
        let server = ["LOGIN_ENGINE": "postgres", "LOGIN_SERVER": "db.internal"]
        let logins: [(value: String, variables: [String: String])] = [
            (
                #"{"host": "db.internal", "dbname": "store_db2", "username": "shop_app1", "password": "\#(password)", "motto": "jobs failed"}"#,
                [:]
            ),
            ("postgres://shop_app1:\(encoded)@db.internal:5432/store_db2", ["LOGIN_SHAPE": "url"]),
            (
                #"{"URL": "postgres://shop_app1:\#(encoded)@db.internal/store_db2", "MOTTO": "It just works"}"#,
                ["LOGIN_SHAPE": "members", "LOGIN_SOURCES": "url=URL"]
            ),
            (
                password,
                server.merging(["LOGIN_SHAPE": "password", "LOGIN_USER": "shop_app1", "LOGIN_DATABASE": "store_db2"]) {
                    $1
                }
            ),
        ]
        return try logins.map { value, variables in
            let values = [value, otherVersion].compactMap { $0.map { SecretBytes(utf8: $0) } }
            return ValueMask(logins: values, shape: try LoginShape(variables: variables)).masking(text)
        }
    }

    @Test(arguments: [
        "password", "postgres", "failed", "works", "secret", "ADMIN", "28P01", "5432", "shop_app1", "shop_app1_pw",
        "store_db2",
        "db_admin", "db.internal", "password123", "password authentication failed", "Login failed: AWSCURRENT",
    ])
    func `a weak password changes no report of a database function`(_ password: String) throws {
        for report in Self.reports { #expect(try Set(masked(report, password: password)) == [report]) }
    }

    @Test(arguments: ["u3Fj9-Pa6Ge1R.oV5x_abc", "hunter2", "correct horse battery", "qzkvhwpxqzkvhwpxq", "20270104"])
    func `a password that a server quotes is masked in every shape`(_ password: String) throws {
        #expect(
            try Set(masked("shop_app1 is refused near '\(password)'", password: password)) == [
                "shop_app1 is refused near '***'"
            ])
    }

    @Test func `a version of another shape is masked whole, except for the phrases that apply reads`() throws {
        let other = #"{"token": "swordfish", "status": "jobs failed", "motto": "It just works"}"#
        let shown = try masked(
            "Login failed: 'swordfish'. Login: AWSCURRENT works", password: "hunter2", otherVersion: other)
        #expect(Set(shown) == ["Login failed: '***'. Login: AWSCURRENT works"])
    }
}
