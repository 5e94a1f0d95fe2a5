internal import ArgumentParser
internal import CommandLine
internal import Operator
internal import S3

/// The arguments that make a command read the S3 archive instead of a cluster.
struct ArchiveOptions: ParsableArguments {
    @Argument(help: "s3://BUCKET/PREFIX of an archive, as in audit-archive-url. (default: ask the nodes)")
    var address: String?

    @OptionGroup(title: S3Options.title) var s3: S3Options

    /// Returns nil if the command should ask the cluster.
    func open(_ clusterOptions: AdminQueryOptions) async throws -> AuditArchive? {
        guard let address else {
            guard let flag = s3.settingValues.keys.min() else { return nil }
            throw CommandFailure("--\(flag) is for an archive; give its address too, s3://BUCKET/PREFIX")
        }
        guard clusterOptions.dataDir == nil else {
            throw CommandFailure("--data-dir asks a node, and an address reads the archive; give only one of them")
        }
        return try await AuditArchive(
            try RawSetting(text: address, origin: "the address").parse(S3Address.parse), try s3.makeSettings())
    }
}
