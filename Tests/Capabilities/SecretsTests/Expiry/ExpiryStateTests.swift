import ByteCodec
import Keyring
import Operator
import Testing

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Expiry dates in the state, and their findings")
struct ExpiryStateTests {
    let fixture: StoreFixture

    init() throws { fixture = try StoreFixture() }

    private func day(_ number: Int) -> Timestamp { StoreFixture.start.adding(days: number) }

    private func creation(_ name: String, from start: Int? = nil, to end: Int, tag: String? = nil) -> Command {
        var version = NewVersion.of("v1", "v", in: name)
        version.expiry = Expiry(from: start.map(day), to: day(end))
        return .createSecret(
            CreateSecret(
                secret: .of(name), tags: tag.map { [SecretTag(key: ExpiryTag.key, value: $0)] } ?? [], version: version)
        )
    }

    /// Returns each finding's code with its secret's name, or with its count for a summary finding.
    private func findings(on number: Int) throws -> [String] {
        try ExpiryFindings(store: fixture.store, now: day(number).adding(milliseconds: 1)).collectFindings().map {
            finding in
            guard case .secret(_, let arn) = finding.owner else { return "\(finding.code) +\(finding.count)" }
            return "\(finding.code) \(arn.split(separator: ":").last?.dropLast(7) ?? "")"
        }
    }

    @Test("a short-lived value may get its notice later, but is listed by expiry date")
    func order() throws {
        try fixture.apply(creation("long", to: 40))
        try fixture.apply(creation("short", from: 30, to: 39))
        #expect(try findings(on: 9) == [])
        #expect(try findings(on: 10) == ["secret-expiring long"])
        #expect(try findings(on: 36) == ["secret-expiring long", "secret-expiring short"])
        #expect(try findings(on: 38) == ["secret-expiring short", "secret-expiring long"])
        #expect(try findings(on: 39) == ["secret-expired short", "secret-expiring long"])
    }

    @Test("advice becomes a warning in the last week, or in the last sixth of a short lifetime")
    func severity() throws {
        try fixture.apply(creation("long", to: 40))
        try fixture.apply(creation("short", from: 28, to: 40))
        let severities = try [32, 33, 37, 38].map {
            try ExpiryFindings(store: fixture.store, now: day($0).adding(milliseconds: 1)).collectFindings().map(
                \.severity)
        }
        #expect(severities == [[.advice], [.warning], [.warning, .advice], [.warning, .warning]])
    }

    @Test("the date follows AWSCURRENT, even to a deprecated version, and a deleted secret has none")
    func changes() throws {
        try fixture.apply(creation("s", to: 1))
        #expect(try findings(on: 1) == ["secret-expired s"])
        for token in ["v2", "v3"] { _ = try fixture.put("s", token) }
        #expect(try findings(on: 1) == [])
        _ = try fixture.move("s", "AWSCURRENT", from: "v3", to: "v1")
        #expect(try findings(on: 1) == ["secret-expired s"])
        try fixture.apply(.deleteSecret(.of("s"), .afterWindow(days: 7)))
        #expect(try findings(on: 1) == [])
        try fixture.apply(.restoreSecret(.of("s")))
        #expect(try findings(on: 1) == ["secret-expired s"])
        try fixture.apply(.deleteSecret(.of("s"), .immediately))
        #expect(try findings(on: 1) == [])
        #expect(try fixture.rowCount("dated") == 0)
    }

    @Test("a tag overrides the value, unless it is invalid")
    func tags() throws {
        for (name, tag) in [("off", "never"), ("later", "2025-06-20"), ("typo", "soon")] {
            try fixture.apply(creation(name, to: 1, tag: tag))
        }
        #expect(try findings(on: 1) == ["secret-expired typo", "secret-expiring later", "expiry-tag-invalid typo"])
        try fixture.apply(.untagResource(.of("off"), [ExpiryTag.key]))
        #expect(try findings(on: 1).contains("secret-expired off"))
    }

    @Test("a poll reads only changed rows, and counts the findings that it does not list")
    func many() throws {
        try fixture.applyAll { apply in
            for number in 0..<500 {
                try apply(creation("s\(number)", to: number + 1), StoreFixture.account, fixture.now)
            }
        }
        let first = try findings(on: 100)
        #expect(first.count == 49)
        #expect(
            [first[0], first[20], first[21], first[48]] == [
                "secret-expired s0", "secret-expired +80", "secret-expiring s100", "secret-expiring +3",
            ])
        _ = try fixture.put("s0", "v2")
        _ = try fixture.create("plain", token: "v1")
        #expect(try findings(on: 100).first == "secret-expired s1")
        #expect(try fixture.store.withIndex(ExpiryGroup.self) { index, _ in index.readCount } == 501)
    }

    @Test("an entry from the previous release stores no expiry")
    func oldLevel() throws {
        fixture.level = .v0_8
        try fixture.apply(creation("s", to: 1, tag: "2030-01-01"))
        #expect(try fixture.rowCount("dated") == 0)
        #expect(try fixture.record("s")?.versions.map(\.expiry) == [nil])
    }

    @Test("expiry and author have a stable encoding")
    func bytes() throws {
        var bytes: [UInt8] = []
        bytes.write(ValueKind.binary, nil, author: nil)
        bytes.write(
            ValueKind.string,
            Expiry(from: Timestamp(millisecondsSince1970: 0), to: Timestamp(millisecondsSince1970: 0x0300)), author: nil
        )
        bytes.write(ValueKind.string, nil, author: "a")
        #expect(bytes == [2, 0x81, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0x41, 1, 0x61])
        let mutation = Mutation.fixed(creation("s", to: 1))
        #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
    }
}
