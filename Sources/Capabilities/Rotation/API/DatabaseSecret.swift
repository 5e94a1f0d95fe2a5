/// The JSON layout that the built-in rotation functions and AWS's templates expect.
package enum DatabaseSecret {
    /// The members that say where and as whom to connect. They are not confidential, and a rotation need not change
    /// them.
    package static let connectionMembers: Set<String> = [
        "engine", "host", "port", "dbname", "username", "masterarn", "ssl", "dbInstanceIdentifier", "servers",
        "rewriteconfig", "dbClusterIdentifier", "password_encryption",
    ]
}
