import Crypto
import Testing

@testable import RotationClient

struct LoginFollowersTests {
    private static func variables(_ followers: String, owner: String? = "app/URL") -> [String: String] {
        ["LOGIN_SHAPE": "url", "LOGIN_COPIES": followers, "LOGIN_OWNER": owner].compactMapValues { $0 }
    }

    @Test func variablesSurviveARoundTrip() throws {
        let variables = Self.variables("app/A-b-AbCdEf,app/B-012345")
        let shape = try LoginShape(variables: variables)
        #expect(shape.followers?.secrets.map(\.name) == ["app/A-b", "app/B"])
        #expect(shape.variables == variables)
    }

    @Test(arguments: [
        "", "app/A", "-AbCdEf", "app/A-AbCdE", "app/A-??????", "app/*-AbCdEf", #"app/A"-AbCdEf"#, "app/URL-AbCdEf",
        "other/A-AbCdEf", "app/worker/A-AbCdEf", "A-AbCdEf", (0...10).map { "app/\($0)-AbCdEf" }.joined(separator: ","),
        "app/" + String(repeating: "A", count: 640) + "-AbCdEf",
    ])
    func listMustNameFewSecretsOfTheOwnersFolder(list: String) {
        #expect(throws: LoginRefusal.self) { try LoginShape(variables: Self.variables(list)) }
    }

    @Test func listNeedsItsOwner() {
        #expect(throws: LoginRefusal.self) { try LoginShape(variables: Self.variables("A-AbCdEf", owner: nil)) }
    }

    /// Each case has a follower, and its value once the owner is `app_clone` with the password `n/w`.
    @Test(
        arguments: [
            (
                "postgresql+asyncpg://app:old@DB:5432/b?x=%2f\n",
                "postgresql+asyncpg://app_clone:n%2Fw@DB:5432/b?x=%2f\n"
            ),
            ("jdbc:postgresql://db/a?password=old&user=app", "jdbc:postgresql://db/a?password=n%2Fw&user=app_clone"),
            ("postgres://app_clone:older@db/a", "postgres://app_clone:n%2Fw@db/a"),
            ("postgres://app.tenant:old@pool:6543/a", "postgres://app_clone.tenant:n%2Fw@pool:6543/a"),
            ("postgres://app.tenant:old@db/a", nil), ("postgres://app:old@other/a", nil),
            ("postgres://app:old@db:5433/a", nil), ("postgres://report:old@db/a", nil), ("postgres://app@db/a", nil),
            ("postgres://app:old@db", nil), ("mysql://app:old@db:5432/a", nil), ("old", nil),
        ] as [(String, String?)])
    func followerChangesOnlyItsUserAndPassword(follower: String, expected: String?) throws {
        var shape = LoginShape(form: .url)
        let login = try shape.read(SecretBytes(utf8: "postgres://app_clone:n%2Fw@db/a"))
        shape.confirm(addresses: ["pool:6543"], of: login)
        let value = shape.followerURL(SecretBytes(utf8: follower), of: login)?.follower(of: login)
        #expect(value?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } == expected)
    }
}
