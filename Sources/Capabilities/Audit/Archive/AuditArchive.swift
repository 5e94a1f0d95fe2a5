internal import CommandLine
internal import Crypto
internal import Encodings
internal import S3

/// Lists and downloads the objects that ``ArchiveSink`` has written under one prefix.
struct AuditArchive: Sendable {
    /// How many objects of a node are downloaded ahead of the reader.
    static let prefetchCount = 8
    /// Larger objects are downloaded only when the reader reaches them.
    static let prefetchedObjectBytesMax = 2 << 20
    /// Limits the nodes that are read at once, since object names can claim any number of nodes.
    static let mergedNodesMax = 32

    /// The day folders of all regions, by days since 1970.
    private(set) var foldersByDay: [Int64: [ArchiveFolder]] = [:]
    /// The folders above the day folders.
    private var parentPaths = [""]
    private var unrecognizedFolderPaths: [String] = []
    /// One client for each concurrent download, so that each keeps its connection.
    private let clients: [S3Folder]

    var regionCount: Int { Set(foldersByDay.values.joined().map(\.region)).count }

    /// Finds the day folders.
    ///
    /// - Throws: If there are none, since the address is then probably wrong.
    init(_ address: S3Address, _ settings: S3Settings) async throws {
        clients = (0..<Self.prefetchCount).map { _ in S3Folder(address, settings) }
        for path in try await clients[0].listFolders(in: "") {
            let children = try await clients[0].listFolders(in: path)
            if children.contains(where: { Self.firstDay(of: $0) != nil }) {
                parentPaths.append(path)
                try await findDays(among: children)
            } else {
                unrecognizedFolderPaths.append(path)
            }
        }
        guard !foldersByDay.isEmpty else {
            throw CommandFailure(
                "'\(address)' holds no audit archive; give the address that the nodes have as "
                    + "audit-archive-url, without a region or a date")
        }
    }

    private mutating func findDays(among paths: [String]) async throws {
        for path in paths {
            let parts = path.split(separator: "/")
            guard let day = Self.firstDay(of: path) else {
                unrecognizedFolderPaths.append(path)
                continue
            }
            if parts.count == 4 {
                foldersByDay[day, default: []].append(ArchiveFolder(path: path, region: String(parts[0]), day: day))
            } else {
                parentPaths.append(path)
                try await findDays(among: try await clients[0].listFolders(in: path))
            }
        }
    }

    /// Parses `REGION/YYYY/`, `REGION/YYYY/MM/` or `REGION/YYYY/MM/DD/` into days since 1970.
    private static func firstDay(of path: String) -> Int64? {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst().dropLast()
        let numbers = zip(parts, [4, 2, 2]).compactMap { $0.count == $1 ? Int($0) : nil }
        guard !parts.isEmpty, numbers.count == parts.count else { return nil }
        let date = numbers + [1, 1]
        return CivilDate(year: date[0], month: date[1], day: date[2])?.daysSince1970
    }

    /// Lists the objects of one day in all regions, and the names there that no node would write.
    func list(day: Int64) async throws -> (objects: [ArchiveObject], unrecognizedNames: [String]) {
        var objects = [ArchiveObject]()
        var unrecognizedNames = [String]()
        for folder in foldersByDay[day] ?? [] {
            for (name, byteCount) in try await listObjects(in: folder.path) {
                if let object = ArchiveObject(name: name, byteCount: byteCount, in: folder) {
                    objects.append(object)
                } else {
                    unrecognizedNames.append(name)
                }
            }
        }
        return (objects, unrecognizedNames)
    }

    /// Lists the objects and folders that no node would write, apart from those that ``list(day:)`` returns.
    func listOtherUnrecognizedNames() async throws -> [String] {
        var names = unrecognizedFolderPaths
        for path in parentPaths { names += try await listObjects(in: path).map(\.name) }
        for folder in foldersByDay.values.joined() { names += try await clients[0].listFolders(in: folder.path) }
        return names
    }

    /// Omits the empty object with which some tools mark a folder.
    private func listObjects(in path: String) async throws -> [(name: String, byteCount: Int)] {
        try await clients[0].list(path).filter { $0.name != path }
    }

    /// Returns no bytes for an object that is larger than any that a node writes.
    ///
    /// - Parameter slot: Differs between concurrent downloads.
    func download(_ object: ArchiveObject, slot: Int) async throws -> [UInt8] {
        // S3 refuses a range request for an empty object.
        guard (1...ArchiveObject.byteCountMax).contains(object.byteCount) else { return [] }
        var content = [UInt8]()
        try await clients[slot % clients.count].download(object.name) { part, _ in
            guard content.count + part.count <= object.byteCount else {
                throw CommandFailure("'\(object.name)' was replaced while it was read; try again")
            }
            part.withUnsafeBytes { content += $0 }
        }
        return content
    }
}
