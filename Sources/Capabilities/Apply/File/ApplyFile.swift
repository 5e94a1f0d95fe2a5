internal import AccessGrants
internal import Backups
internal import CommandLine
internal import Identities
internal import Notifications
internal import Providers

/// The content of the YAML file. A section that is nil is absent, and removes nothing.
struct ApplyFile {
    var name: String
    var signIn: DeclaredSignIn?
    var providers: [ProviderSettings]?
    var schedule: ScheduleSettings?
    var receivers: [ReceiverSettings]?
    var grants: [DeclaredGrant]?
    /// The line of each of the ``grants``.
    var grantLines: [Int] = []

    var hasNodeSections: Bool { signIn != nil || providers != nil || schedule != nil || receivers != nil }
}

extension ApplyFile {
    static let nameRule = "has 1 to \(ManagedBy.nameByteCountMax) letters, digits, '-', '_' or '.'"
    static let sections = ["grants", "sign-in", "providers", "snapshot-schedule", "receivers"]

    /// - Parameter path: Names the file in errors.
    init(_ text: String, path: String) throws {
        // The path may be a link to an unrelated, secret file, whose keys an error must not quote.
        guard let document = try Self.parse(text, path: path),
            (["name"] + Self.sections).contains(where: { document[$0] != nil })
        else {
            throw CommandFailure(
                "'\(path)' has neither 'name' nor 'grants', so nothing was changed; "
                    + "'conclave apply --export' prints a file to start from")
        }
        let root = try MappingReader(document, keys: ["name"] + Self.sections, path: path, parentLine: 1)
        self.init(name: try root.requiredText("name"))
        guard ManagedBy.isValid([name]) else { throw root.failure("'name' \(Self.nameRule)", at: "name") }
        guard Self.sections.contains(where: root.has) else {
            throw root.failure("the file declares nothing; add one of \(Self.sections.joined(separator: ", "))")
        }
        providers = try root.mappings("providers", keys: ProviderSettings.keys, countMax: ProviderSettings.countMax)
            .map { try Self.distinctItems($0, ProviderSettings.init) }
        signIn = try root.mapping("sign-in", keys: DeclaredSignIn.keys).map(DeclaredSignIn.init)
        schedule = try root.mapping("snapshot-schedule", keys: ScheduleSettings.keys).map(ScheduleSettings.init)
        receivers = try root.mappings("receivers", keys: ReceiverSettings.keys, countMax: ReceiverSettings.countMax)
            .map { try Self.distinctItems($0, ReceiverSettings.init) }
        if let entries = try root.mappings("grants", keys: DeclaredGrant.keys, countMax: Quota.grants.max) {
            try readGrants(entries)
        }
    }

    private static func parse(_ text: String, path: String) throws -> YAMLValue? {
        do { return try YAMLReader.read(text, path: path) } catch {
            guard [": *", "- *", ", *", "[*"].contains(where: { text.contains($0) }) else { throw error }
            throw CommandFailure("\(error)\nA pattern that begins with * needs quotes: read: '*'")
        }
    }

    private mutating func readGrants(_ entries: [MappingReader]) throws {
        var grants: [DeclaredGrant] = []
        var byteCount = 0
        for entry in entries {
            for grant in try DeclaredGrant.all(in: entry) {
                grants.append(grant)
                grantLines.append(entry.line)
                // Counted for each grant, since lists and aliases multiply the file's size.
                byteCount += JSONText.bytes(String(decoding: JSONText.bytes(grant), as: UTF8.self)).count
                guard grants.count <= Quota.grants.max, byteCount <= GrantQuery.grantsByteCountMax else {
                    throw entry.failure("too many grants for one file; move the rest to a file with another name")
                }
            }
        }
        self.grants = grants
    }

    private static func distinctItems<Item: DeclaredItem>(
        _ entries: [MappingReader], _ read: (MappingReader) throws -> Item
    ) throws -> [Item] {
        var keys: Set<[UInt8]> = []
        return try entries.map { entry in
            let item = try read(entry)
            guard keys.insert(item.key).inserted else { throw entry.failure("\(item.label) appears twice") }
            return item
        }
    }

    var yaml: String {
        func mapping(_ key: String, _ fields: [Field]?) -> [String] {
            fields.map { ["\(key):"] + $0.flatMap(\.lines).map { "  " + $0 } } ?? []
        }
        func list(_ key: String, _ entries: [[Field]]?) -> [String] {
            guard let entries else { return [] }
            let lines = entries.flatMap { $0.flatMap(\.lines).enumerated().map { ($0 == 0 ? "  - " : "    ") + $1 } }
            return [entries.isEmpty ? "\(key): []" : "\(key):"] + lines
        }
        let sections = [
            Field("name", name)?.lines ?? [], mapping("sign-in", signIn?.terms),
            list("providers", providers?.map(\.terms)), mapping("snapshot-schedule", schedule?.terms),
            list("receivers", receivers?.map(\.fields)), list("grants", grants?.map(\.fields)),
        ]
        return sections.joined().joined(separator: "\n") + "\n"
    }
}
