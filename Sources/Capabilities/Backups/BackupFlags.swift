internal import ArgumentParser

/// The flags for ``BackupSettings``.
package struct BackupFlags: ParsableArguments {
    @Option(
        help:
            "Directory that all nodes share, for the snapshots of 'conclave operator snapshot schedule'. (default: none)"
    )
    var snapshotDirectory: String?

    @Option(help: "s3://BUCKET/PREFIX for those snapshots, in place of a directory. (default: none)")
    var snapshotUrl: String?

    package init() {}
}
