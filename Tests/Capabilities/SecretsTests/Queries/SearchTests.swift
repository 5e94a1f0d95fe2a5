import SeededRandom
import Testing

@testable import API
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Search by name", .timeLimit(.minutes(5)))
struct SearchTests {
    let fixture: StoreFixture

    init() throws { fixture = try StoreFixture() }

    private func query(_ text: String = "", under prefix: String = "") -> NameQuery {
        NameQuery(account: StoreFixture.account, prefix: prefix, text: text)
    }

    private func page(
        _ query: NameQuery, from cursor: [UInt8] = [], reach: [String] = [""],
        where isVisible: @escaping (String) -> Bool = { _ in true }
    ) throws -> NameScan<SecretNameIndex> {
        let allowedPrefixes = Set(reach.map { Array($0.utf8) })
        var walk = NameScan(query, in: SecretNameIndex(includesScheduled: false), from: cursor, through: .unrestricted)
        while !walk.isDone {
            try walk.step(within: allowedPrefixes, of: fixture.store) { record, _ in isVisible(record.name.rawValue) }
        }
        return walk
    }

    private func entries(_ walk: NameScan<SecretNameIndex>) -> [String] {
        (walk.records.map(\.name.rawValue) + walk.folders.map { "\($0.name) \($0.count)" }).sorted()
    }

    @Test(
        "pages are full and match a simple filter over all names",
        arguments: [NameQuery.FolderGrouping.none, .folders, .countedFolders])
    func againstModel(folding: NameQuery.FolderGrouping) throws {
        var generator = SplitMix(seed: 40)
        func word(_ counts: ClosedRange<Int>) -> String {
            String(
                (0..<Int.random(in: counts, using: &generator)).compactMap { _ in
                    "aAb/0.".randomElement(using: &generator)
                })
        }
        let names = Set((0..<200).map { _ in word(1...6) })
        for name in names { _ = try fixture.create(name) }
        for _ in 0..<40 {
            let text = word(0...2)
            let prefix = word(0...1)
            let granted = [word(0...2), word(1...2), word(1...3)]
            func isVisible(_ name: String) -> Bool { granted.contains(where: name.hasPrefix) && name.count != 4 }
            var expected: [String: Int] = [:]
            for name in names
            where name.hasPrefix(prefix) && isVisible(name)
                && (text.isEmpty || name.lowercased().contains(text.lowercased()))
            {
                let slash = folding == .none ? nil : name.dropFirst(prefix.count).firstIndex(of: "/")
                expected[slash.map { "\(name[...$0]) " } ?? name, default: 0] += 1
            }
            var query = query(text, under: prefix)
            query.folderGrouping = folding
            query.limit = Int.random(in: 1...9, using: &generator)
            var found: [String] = []
            var cursor: [UInt8]? = []
            while let start = cursor {
                let walk = try page(query, from: start, reach: granted.map { "secret:" + $0 }, where: isVisible)
                #expect(
                    walk.nextCursor == nil
                        ? start.isEmpty || !entries(walk).isEmpty : entries(walk).count == query.limit)
                found = found + entries(walk)
                cursor = walk.nextCursor
            }
            #expect(found == expected.map { $0.hasSuffix(" ") ? $0 + "\(folding == .folders ? 1 : $1)" : $0 }.sorted())
        }
    }

    @Test("only matching, accessible records are decrypted, and only one per folder")
    func openedRecords() throws {
        for name in ["a/1", "a/2", "a/Stripe", "b/1", "b/stripe", "b/x/1"] { _ = try fixture.create(name) }
        #expect(try page(query("STRIPE")).decryptedCount == 2)
        #expect(try page(query("STRIPE"), reach: ["secret:a/"]).decryptedCount == 1)
        #expect(try page(query(), reach: []).decryptedCount == 0)
        var folded = query()
        folded.folderGrouping = .folders
        #expect(try page(folded).decryptedCount == 2)
        try fixture.apply(.putResourcePolicy(.of("b/1"), policy: "{}"))
        #expect(entries(try page(query(), reach: [])) == ["b/1"])
    }

    @Test("a count spans several steps, and hidden secrets do not end a page")
    func steps() throws {
        let count = 1_100
        for number in 0..<count { _ = try fixture.create("many/\(number)") }
        _ = try fixture.create("z")
        var counted = query()
        counted.folderGrouping = .countedFolders
        counted.folderCountLimits.first = count
        var walk = NameScan(counted, in: SecretNameIndex(includesScheduled: false), from: [], through: .unrestricted)
        try walk.step(within: [[]], of: fixture.store) { _, _ in true }
        #expect(!walk.isDone && walk.decryptedCount < count)
        #expect(entries(try page(counted)) == ["many/ \(count)", "z"])
        let last = try page(query()) { $0 == "z" }
        #expect(entries(last) == ["z"] && last.nextCursor == nil)
    }

    @Test("counts are capped, lower later in a page, and exclude hidden secrets")
    func boundedCounts() throws {
        for (folder, count) in [("a", 9), ("b", 4), ("c", 9), ("d", 2)] {
            for number in 0..<count { _ = try fixture.create("\(folder)/\(number)") }
        }
        var counted = query()
        counted.folderGrouping = .countedFolders
        counted.folderCountLimits = (first: 4, laterFrom: 8, later: 2)
        let walk = try page(counted)
        #expect(
            walk.folders.map(\.count) == [4, 4, 2, 2]
                && walk.folders.map(\.hasMore) == [true, false, true, false])
        #expect(walk.decryptedCount == 5 + 4 + 3 + 2)
        #expect(try page(counted) { $0 < "a/4" }.folders == [NameFolder(name: "a/", count: 4)])
    }

    @Test("exact names match only themselves, and only if accessible")
    func wholeNames() throws {
        let long = "a/" + String(repeating: "x", count: 490)
        for name in ["a/1", "a/10", "a/2", "b/1", long, long + "y"] { _ = try fixture.create(name) }
        let named = NameQuery(
            account: StoreFixture.account, prefix: "", text: "", names: ["b/1", "a/1", "A/2", "none", long])
        #expect(entries(try page(named)) == ["a/1", long, "b/1"])
        #expect(try page(named, reach: ["secret:b/"]).decryptedCount == 1)
    }

    @Test("a name longer than a database key is found by its end")
    func longNames() throws {
        let start = "long/" + String(repeating: "x", count: 490)
        for end in ["/One", "/two"] { _ = try fixture.create(start + end) }
        #expect(entries(try page(query("one"))) == [start + "/One"])
        #expect(entries(try page(query(under: start + "/t"), reach: ["secret:" + start])) == [start + "/two"])
    }

    @Test(
        "a prefix of an ARN's resource field maps to a name prefix",
        arguments: [
            ("", ""), ("sec", ""), ("key/", nil), ("secret:prod/", "prod/"), ("secret:db-", "db"),
            ("secret:my-db-AbCdEf", "my-db"),
            ("secret:a-b/", "a-b/"),
        ] as [(String, String?)])
    func namePrefixes(literal: String, name: String?) {
        #expect(SecretNameIndex.namePrefix(ofNamesIn: Array(literal.utf8)) == name.map { Array($0.utf8) })
    }

    @Test("a version keeps its author when it loses its labels")
    func authors() throws {
        var version = NewVersion.of("v1", "v", in: "s")
        version.author = "arn:aws:iam::123456789012:user/ana"
        try fixture.apply(.createSecret(CreateSecret(secret: .of("s"), tags: [], version: version)))
        for token in ["v2", "v3"] { _ = try fixture.put("s", token) }
        let key = SecretKey(account: StoreFixture.account, name: SecretReference.of("s").name)
        #expect(
            try fixture.store.secrets.wholeSecret(key)?.record.versions.map(\.author) == [version.author, nil, nil])
    }
}
