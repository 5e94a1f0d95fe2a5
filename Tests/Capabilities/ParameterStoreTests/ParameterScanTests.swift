import Testing

@testable import API
@testable import LMDB
@testable import ParameterStore
@testable import State
@testable import StateSupport

@Suite("Pages of parameters")
struct ParameterScanTests {
    private let fixture: StoreFixture

    init() throws { fixture = try StoreFixture() }

    /// Returns the names on each page, and the total number of rows decrypted.
    private func pages(
        of range: ParameterScan.Range, effortMax: Int = 1_000, where isWanted: (ParameterName) -> Bool = { _ in true }
    ) throws -> (
        names: [[String]], openedCount: Int
    ) {
        var names: [[String]] = []
        var openedCount: Int = 0
        var cursor: String? = nil
        repeat {
            var scan = try ParameterScan(
                of: .metadata, in: range, account: StoreFixture.account, budget: effortMax, through: .unrestricted,
                fixture.store)
            let page = try scan.page(after: cursor, limit: 2) { record, _ in
                openedCount += 1
                return isWanted(record.id.name) ? record.id.name.path : nil
            }
            names.append(page.matches.map(\.item))
            cursor = page.cursor
        } while cursor != nil
        return (names, openedCount)
    }

    @Test func `listing one level decrypts no rows of deeper levels`() throws {
        for name in ["/a", "/a/b", "/a/b.", "/a/b0", "/a/c", "/ab/x"] + (0..<30).map({ "/a/b/\($0)" }) {
            try fixture.write(name)
        }
        let found = try pages(of: .oneLevel(try #require(ParameterPath("/a"))))
        #expect(found.names == [["/a/b", "/a/b."], ["/a/b0", "/a/c"]] && found.openedCount == 5)
    }

    @Test func `a page without matches ends when its work budget is used up`() throws {
        for number in 10..<40 { try fixture.write("/a/\(number)") }
        let names = try pages(of: .startingWith(["/a/"]), effortMax: 50) { $0.path == "/a/39" }.names
        #expect(names.count > 3 && Array(names.joined()) == ["/a/39"])
    }

    @Test func `overlapping names and prefixes return each parameter once`() throws {
        for name in ["/a", "/a/b", "/a/b/c", "/a/c", "/b"] { try fixture.write(name) }
        #expect(try pages(of: .startingWith(["/b", "/a/b", "/a/"])).names == [["/a/b", "/a/b/c"], ["/a/c", "/b"]])
        #expect(
            try pages(of: .names(["/b", "/a", "a", "/a/", "/a/b/"].compactMap { try? ParameterName($0) })).names == [
                ["/a", "/b"]
            ])
    }

    @Test func `names longer than a database key are all found`() throws {
        let path = try #require(ParameterPath("/" + String(repeating: "p", count: 450)))
        let names = ["a", "b", String(repeating: "c", count: 400), String(repeating: "d", count: 400)].map {
            path.prefix + $0
        }
        for name in names + [path.prefix + "e/f"] { try fixture.write(name) }
        #expect(
            try pages(of: .oneLevel(path)) { path.contains($0, isRecursive: false) }.names.joined().sorted() == names)
    }
}
