import ByteCodec
import Testing

@testable import Providers
@testable import State
@testable import StateSupport

@Suite("Allowed issuers in the state")
struct ProviderStateTests {
    private let rule = ProviderRule(issuer: "https://i")
    private let old = PublishedDocuments(keySet: "old")
    private let new = PublishedDocuments(discovery: "d", keySet: "new")
    private let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture(schema: Schema([ProvidersCapability.stateDescription]))
        #expect(try apply(.allow("i", rule, old)) == .done)
    }

    private func apply(_ command: ProviderCommand) throws -> Outcome { try fixture.apply(Command(command)) }
    private var record: ProviderRecord { get throws { try #require(try fixture.store.get(ProviderRecord.key("i"))) } }

    @Test("a slow fetch restores neither a withdrawn key nor a removed issuer")
    func slowFetch() throws {
        let basis = try record.revision
        #expect(try apply(.storeDocuments("i", basis: basis, new)) == .done)
        #expect(try apply(.storeDocuments("i", basis: basis, old)) == .failed(.expired))
        #expect(try record.published == new)
        let next = try record.revision
        #expect(try apply(.remove("i")) == .done)
        #expect(try apply(.storeDocuments("i", basis: next, old)) == .failed(.expired))
        #expect(try apply(.allow("i", rule, nil)) == .done)
        #expect(try apply(.storeDocuments("i", basis: next, old)) == .failed(.expired))
        #expect(try record.published == nil)
    }

    @Test("a failed fetch keeps the keys, which go stale after three intervals")
    func failure() throws {
        let fetchedAt = try #require(try record.fetchedAt)
        #expect(try !record.isRefreshDue(at: fetchedAt.adding(milliseconds: 299_999)))
        #expect(try record.isRefreshDue(at: fetchedAt.adding(milliseconds: 300_000)))
        #expect(try apply(.recordAttempt("i", basis: try record.revision, failure: "down")) == .done)
        let failed = try record
        #expect(failed.published == old && failed.isRefreshDue(at: fetchedAt))
        #expect(
            !failed.isStale(at: fetchedAt.adding(milliseconds: 899_999))
                && failed.isStale(at: fetchedAt.adding(milliseconds: 900_000)))
    }

    @Test("a full list refuses new issuers but accepts rule changes")
    func limit() throws {
        for number in 1..<ProviderRule.countMax { #expect(try apply(.allow("i\(number)", rule, nil)) == .done) }
        #expect(try apply(.allow("more", rule, nil)) == .failed(.expired))
        #expect(try apply(.allow("i", rule, nil)) == .done)
        #expect(try record.published == old)
    }

    @Test("commands and records have a stable encoding")
    func bytes() throws {
        func number<Number: FixedWidthInteger>(_ value: Number) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.write(value)
            return bytes
        }
        let rule = ProviderRule(
            issuer: "u", hosts: ["h"], authorities: "a", tokenFile: "t", keysURL: "k", refreshSeconds: 60,
            isImplied: true)
        let published = PublishedDocuments(discovery: "d", keySet: "s")
        let basis = number(UInt64(7))
        let ruleBytes: [[UInt8]] = [
            [1, 1, 0x75, 1, 1, 0x68, 1, 1, 0x61, 1, 1, 0x74, 1, 1, 0x6B], number(Int64(60)), [1],
        ]
        var managed = rule
        managed.managedBy = ["f"]
        let cases: [(ProviderCommand, [[UInt8]])] = [
            (.allow("i", rule, nil), [[35, 1, 1, 0x69]] + ruleBytes + [[0]]),
            (
                .allow("i", managed, nil),
                [[35, 1, 1, 0x69, 2], Array(ruleBytes.joined().dropFirst()), [1, 1, 0x66, 0]]
            ),
            (.setManagedBy("i", ["f"]), [[35, 5, 1, 0x69, 1, 1, 0x66]]),
            (.remove("i"), [[35, 2, 1, 0x69]]),
            (.storeDocuments("i", basis: 7, published), [[35, 3, 1, 0x69], basis, [1, 1, 0x64, 1, 0x73]]),
            (.recordAttempt("i", basis: 7, failure: "f"), [[35, 4, 1, 0x69], basis, [1, 1, 0x66]]),
        ]
        for (command, parts) in cases {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            #expect(bytes == Array(parts.joined()))
            let rest = Array(bytes.dropFirst())
            let read = try ByteReader.decode(rest.span.bytes) { reader throws(DecodingFailure) in
                try ProviderCommand(tag: 35, from: &reader)
            }
            #expect(read == command)
        }
        var row: [UInt8] = []
        row.write(ProviderRecord(issuer: "u", refreshSeconds: 60, revision: 7, published: published, failure: "f"))
        let parts: [[UInt8]] = [[1, 1, 0x75], number(Int64(60)), basis, [1, 1, 1, 0x64, 1, 0x73, 0, 1, 1, 0x66]]
        #expect(row == Array(parts.joined()))
    }
}
