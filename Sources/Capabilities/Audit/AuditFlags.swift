internal import ArgumentParser

/// The flags for ``AuditSettings``.
package struct AuditFlags: ParsableArguments {
    @Option(
        help: """
            Whether this node records calls, whatever 'conclave audit enable' or 'disable' said. With false, it does \
            not read its old records either. (default: as the cluster)
            """)
    var audit: String?

    @Option(
        help: "While the audit trail cannot be written: refuse calls, or continue and count them. (default: refuse)")
    var auditOnFailure: String?

    @Option(help: "Days after which files of the audit trail are deleted. (default: 400)")
    var auditKeepDays: String?

    @Option(
        help: """
            Size limit of the audit trail's compressed files, in bytes. The oldest files are deleted first. \
            (default: 1073741824)
            """)
    var auditKeepBytes: String?

    @Option(
        help: """
            Size limit of this node's copies of the other nodes' trails, together. With 0, the node fetches no \
            copies and deletes those that it has. (default: audit-keep-bytes for each other node, and once for all \
            removed nodes)
            """)
    var auditCopyKeepBytes: String?

    @Option(help: "Address and port of a syslog server that gets the audit trail over TLS. (default: none)")
    var auditSyslog: String?

    @Option(help: "https URL to which the audit trail is posted. (default: none)")
    var auditSink: String?

    @Option(help: "File with the Authorization header for audit-sink, like 'Bearer TOKEN'.")
    var auditSinkAuthorizationFile: String?

    @Option(help: "PEM file with the authorities of syslog server and sink. (default: the system's)")
    var auditCaFile: String?

    @Option(help: "PEM file with the client certificate that syslog server and sink are shown. (default: none)")
    var auditCertificateFile: String?

    @Option(
        help: """
            PEM file with the key of audit-certificate-file; only the node's user may read it. The node reads both \
            files for each connection, so a renewal needs no restart.
            """)
    var auditKeyFile: String?

    @Option(help: "s3://BUCKET/PREFIX where the audit trail is archived. (default: none)")
    var auditArchiveUrl: String?

    package init() {}
}
