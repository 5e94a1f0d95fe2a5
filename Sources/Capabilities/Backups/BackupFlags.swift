internal import ArgumentParser

/// The flags for ``BackupSettings``.
package struct BackupFlags: ParsableArguments {
    package static let comparisonTitle = "The backup to compare with, if it is not where the node last had it"

    @Option(
        help:
            "Directory that all nodes share, for the snapshots of 'conclave operator snapshot schedule'. (default: none)"
    )
    var snapshotDirectory: String?

    @Option(help: "s3://BUCKET/PREFIX for those snapshots, in place of a directory. (default: none)")
    var snapshotUrl: String?

    package init() {}
}
