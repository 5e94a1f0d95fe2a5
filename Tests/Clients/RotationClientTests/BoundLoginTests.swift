import AWSClient
import Crypto
import JSON
import Testing

@testable import RotationClient

struct BoundLoginTests {
    private func login(_ text: String, _ kind: BuiltInFunction = .postgreSQLAlternatingUsers) throws -> BoundLogin {
        let shape = LoginShape(form: text.hasPrefix("{") ? .json : .url)
        return try #require(BoundLogin(of: SecretBytes(utf8: text), shape: shape, kind: kind))
    }

    private func differences(_ bound: String, _ found: String) throws -> [BoundLogin.Part] {
        try login(bound).differences(in: try login(found))
    }

    @Test(
        arguments: [
            ("postgres://app:new@DB:5432/other?application_name=a", []), ("postgresql://app_clone:a@db/shop", []),
            ("postgres://app:a@db:6432/shop", [.server]), ("postgres://app:a@db2/shop", [.server]),
            ("postgres://App:a@db/shop", [.user]), ("mysql://app:a@db:5432/shop", [.engine]),
            ("postgres://ann:a@db2/shop?sslmode=disable", [.server, .user, .tls]),
        ] as [(String, [BoundLogin.Part])])
    func `only engine, server, user and TLS of a URL count`(url: String, parts: [BoundLogin.Part]) throws {
        #expect(try differences("postgres://app:a@db/shop", url) == parts)
    }

    @Test func `weaker TLS differs, and stricter TLS does not`() throws {
        let modes = ["disable", "verify-ca", "prefer", "require"]
        func allowed(at host: String) throws -> [[String]] {
            let url = "postgres://app:a@\(host)/shop?sslmode="
            return try modes.map { bound in try modes.filter { try differences(url + bound, url + $0).isEmpty } }
        }
        let verified = ["prefer", "require"]
        #expect(try allowed(at: "db") == [modes, ["verify-ca"] + verified, verified, verified])
        for host in ["localhost", "127.0.0.2", "[::1]"] {
            #expect(try allowed(at: host) == [modes, ["verify-ca", "require"], verified, ["require"]])
        }
    }

    @Test func `a JSON login is bound to the port and administrator that a step would use`() throws {
        func json(_ members: String) -> String {
            #"{"engine": "postgres", "host": "db", "username": "app", "password": "a", \#(members)}"#
        }
        for port in ["6432", #""6432""#, "6432.0", "6.432e3"] {
            #expect(try login(json(#""port": \#(port)"#)).server.port == 6432)
        }
        let (first, second) = (json(#""masterarn": "a""#), json(#""masterarn": "b""#))
        #expect(try differences(first, second) == [.administrator])
        #expect(try login(first, .postgreSQLSingleUser) == login(second, .postgreSQLSingleUser))
    }

    @Test(arguments: ["app", "app_clone", "app_clone_clone", "_clone_clone"])
    func `both users of a pair have one binding, which survives JSON`(user: String) throws {
        let bound = try login("postgres://\(user):a@[::1]/shop?sslmode=disable")
        #expect(try bound == login("postgres://\(DatabaseLogin.otherUser(than: user)):a@[::1]/shop?sslmode=disable"))
        let text = JSONWriter.text { bound.write(to: &$0) }
        #expect(BoundLogin(try JSONReader.read(text.utf8.span.bytes)) == bound)
    }
}
