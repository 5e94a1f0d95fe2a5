import Testing

@testable import API
@testable import ParameterStore
@testable import State
@testable import StateSupport

@Suite("Searches for parameters")
struct ParameterSearchTests {
    private let fixture: StoreFixture

    init() throws { fixture = try StoreFixture() }

    /// Returns the entries of each three-entry page, with folders and their counts first.
    private func pages(
        prefix: String = "/", text: String = "", hasFolders: Bool = true, reach: [String] = [""],
        where isVisible: ((ParameterRecord) -> Bool)? = nil
    ) throws -> [[String]] {
        var pages: [[String]] = []
        var query = NameQuery(parametersOf: StoreFixture.account, prefix: prefix, text: text)
        query.folderGrouping = hasFolders ? .countedFolders : .none
        query.limit = 3
        var cursor: [UInt8]? = nil
        repeat {
            var search = NameScan(query, in: ParameterNameIndex(), from: cursor ?? [], through: .unrestricted)
            while !search.isDone {
                try search.step(
                    within: Set(reach.map { Array($0.utf8) }), of: fixture.store,
                    where: isVisible.map { isVisible in { record, _ in isVisible(record) } })
            }
            pages.append(search.folders.map { "\($0.name) \($0.count)" } + search.records.map(\.id.name.path))
            cursor = search.nextCursor
        } while cursor != nil
        return pages
    }

    @Test func `a folder is counted in full and appears on only one page`() throws {
        for name in ["/a", "/a.", "/a/b", "/a/c/d", "/a0", "/b/c"] { try fixture.write(name) }
        #expect(try pages() == [["/a/ 2", "/a", "/a."], ["/b/ 1", "/a0"]])
        #expect(try pages(prefix: "a/") == [["/a/c/ 1", "/a/b"]])
    }

    @Test func `hidden parameters do not affect pages, however many steps they take`() throws {
        for number in 100..<400 { try fixture.write("/a/\(number)") }
        #expect(try pages(hasFolders: false) { $0.id.name.path.hasSuffix("99") } == [["/a/199", "/a/299", "/a/399"]])
        #expect(try pages { _ in true } == [["/a/ 300"]])
    }

    @Test func `overlapping ranges return each parameter once, and other rows are not decrypted`() throws {
        for name in ["/a/b", "/a/c", "/b/a", "/c/a"] { try fixture.write(name) }
        var opened: [String] = []
        let found = try pages(reach: ["parameter/a", "parameter/a/b", "parameter/c/", "secret:b"]) { record in
            opened.append(record.id.name.path)
            return true
        }
        #expect(found == [["/a/ 2", "/c/ 1"]] && opened == ["/a/b", "/a/c", "/c/a"])
    }

    @Test func `text matches case-insensitively, even past the database's key length`() throws {
        let long = "/" + String(repeating: "p", count: 500)
        for name in ["/x/Stripe-key", "/x/other", long + "STRIPE", long + "other"] { try fixture.write(name) }
        #expect(try pages(text: "striPe", hasFolders: false) == [[long + "STRIPE", "/x/Stripe-key"]])
        #expect(try pages(prefix: long + "o") == [[long + "other"]])
        #expect(try pages(text: "~") == [[]])
    }
}
