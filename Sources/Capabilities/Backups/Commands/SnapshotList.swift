internal import API
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Keyring
internal import Operator
internal import S3
internal import State

/// Lists the cluster's scheduled snapshots in the node's snapshot-directory or under its snapshot-url, newest first.
struct ListSnapshots: AdminQuery {
    struct Snapshot: Codable, Sendable {
        let file: String
        let savedAt: String
        let bytes: Int
        /// True if the file does not have the size with which it was saved; otherwise nil.
        var damaged: Bool?

        /// Orders snapshots across all schedules. Also serves as the page token.
        fileprivate var sortKey: String { savedAt + file }
    }

    struct Answer: Codable, Sendable, PagedAnswer {
        /// The directory or the `s3://` address; nil if the node has neither.
        let directory: String?
        var snapshots: [Snapshot] = []
        /// The times that `restore --at` accepts. Only on the first page.
        var ranges: [BackupCatalog.RestorableRange]?
        var nextToken: String?
    }

    static let name = "ListSnapshots"
    static let cost = CostClass.scan
    static let requiresQuorum = true
    private static let snapshotsPerPage = 1_000

    var nextToken: String?

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try viewer.requireClusterAccess(
            "Snapshots hold all accounts, so only callers of the cluster's account list them.")
        guard let store = try node.snapshots.settings.store else {
            return Answer(directory: nil)
        }
        let catalog = try await BackupCatalog(store, cluster: node.store.keyring.clusterID)
        let remainingSnapshots = catalog.listedSnapshots.filter { entry in
            nextToken.map { entry.sortKey < $0 } ?? true
        }
        let page = Array(remainingSnapshots.prefix(Self.snapshotsPerPage))
        return Answer(
            directory: store.address, snapshots: page,
            ranges: nextToken == nil ? catalog.restorableRanges : nil,
            nextToken: remainingSnapshots.count > page.count ? page.last?.sortKey : nil)
    }

    func send(_ node: AdminClient) throws -> Answer { try node.query(self) }

    /// Returns the snapshots among the listed files, newest first.
    static func snapshots(in listing: [(name: String, byteCount: Int)]) -> [Snapshot] {
        listing
            .compactMap { name, byteCount in
                SnapshotName.time(in: name).map { Snapshot(file: name, savedAt: $0, bytes: byteCount) }
            }
            .sorted { $0.sortKey > $1.sortKey }
    }
}

extension SnapshotCommands {
    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the scheduled snapshots, newest first, and the times that can be restored.",
            discussion: """
                The node lists this cluster's snapshots in its snapshot-directory or under its snapshot-url, also from earlier schedules. With an \
                address, the command itself lists the snapshots of all clusters there, and needs no node.

                Example:
                  conclave operator snapshot list --data-dir /var/lib/conclave
                  conclave operator snapshot list s3://backups/conclave --s3-credentials-file credentials
                """)
        @Argument(help: "A directory, or s3://BUCKET/PREFIX. (default: ask the node)")
        var address: String?
        @OptionGroup var options: AdminQueryOptions
        @OptionGroup(title: S3Options.title) var s3: S3Options

        func validate() throws {
            if address == nil, let flag = s3.settingValues.keys.min() {
                throw ValidationError(
                    "--\(flag) needs an address; give s3://BUCKET/PREFIX too, or leave it out to ask the node")
            }
        }

        func run() async throws {
            let listing = if let address { try await list(address) } else { try await listFromNode() }
            try CommandReport(listing, verbatim: ColouredText(text(listing))).print(as: options.format)
        }

        private func list(_ address: String) async throws -> ListSnapshots.Answer {
            let store = try SnapshotSource(text: address, s3: s3).store(scratchDirectory: ".")
            let catalog = try await BackupCatalog(store, cluster: nil)
            return ListSnapshots.Answer(
                directory: store.address, snapshots: catalog.listedSnapshots,
                ranges: catalog.restorableRanges)
        }

        private func listFromNode() async throws -> ListSnapshots.Answer {
            let transport = try options.connect()
            var listing = try await transport.send(ListSnapshots())
            while let token = listing.nextToken {
                let page = try await transport.send(ListSnapshots(nextToken: token))
                listing.snapshots += page.snapshots
                listing.nextToken = page.nextToken
            }
            return listing
        }

        private func text(_ listing: ListSnapshots.Answer) -> String {
            guard let directory = listing.directory else {
                return "The node has no snapshot-directory and no snapshot-url, so it saves no scheduled snapshots.\n"
            }
            guard !listing.snapshots.isEmpty else {
                return "'\(directory)' has no scheduled snapshot\(address == nil ? " of this cluster" : "").\n"
            }
            let rows = listing.snapshots.map {
                [
                    $0.savedAt, "\($0.bytes)",
                    "\(directory)/\($0.file)".asOneLine + ($0.damaged == true ? " (damaged)" : ""),
                ]
            }
            let ranges = (listing.ranges ?? []).reversed().map { range in
                [range.from, range.to, (range.timeline + (range.role.map { " (\($0))" } ?? "")).asOneLine]
            }
            return TextTable.text(["SAVED", "BYTES", "FILE"], rows)
                + (ranges.isEmpty ? "" : "\n" + TextTable.text(["RESTORABLE FROM", "TO", "SERIES"], ranges))
        }
    }
}
