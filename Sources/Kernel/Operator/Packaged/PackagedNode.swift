internal import CommandLine
internal import Glibc

/// The node that the package has installed on this machine, as its configuration file describes it.
package struct PackagedNode: Sendable {
    package static let configurationFile = "/etc/conclave/conclave.yaml"
    /// The file that the unit passes to the service as a credential.
    package static let defaultSealKeyFile = "/etc/conclave/seal.key"
    /// The name of the unit, and of its user.
    package static let serviceName = "conclave"

    /// Variables with which the user has chosen a cluster that may not be this node's.
    package static let clusterVariables = [
        "AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SECRETS_MANAGER",
        EnvironmentVariables.profile, EnvironmentVariables.appToken, EnvironmentVariables.appTokenFile,
        EnvironmentVariables.name(of: "endpoints"), EnvironmentVariables.name(of: "config"),
    ]
    private static let lookup = Result { () throws(CommandFailure) in try read() }

    let dataDirectory: String
    /// The setting `seal-key-file`.
    let configuredSealKeyFile: String?

    /// Nil without the package, or if its configuration cannot be read.
    package static var installed: Self? { try? lookup.get() }

    /// Returns the node for a command that was given no directory; nil without the package, or if a variable names a
    /// cluster.
    static func asDefault() throws(CommandFailure) -> Self? {
        guard clusterVariables.allSatisfy({ EnvironmentVariables.text($0) == nil }) else { return nil }
        do throws(CommandFailure) { return try lookup.get() } catch {
            throw CommandFailure("no data directory: \(error); correct the file, or give --data-dir")
        }
    }

    /// Reads only two settings, so that a mistake in another one does not block the commands of an emergency.
    private static func read() throws(CommandFailure) -> Self? {
        guard access(configurationFile, F_OK) == 0 else { return nil }
        let settings = try YAMLReader.read(try TextFile.read(configurationFile), path: configurationFile)
        func path(_ name: String) -> String? { settings?[name]?.text.flatMap { $0.hasPrefix("/") ? $0 : nil } }
        return path("data-dir").map { Self(dataDirectory: $0, configuredSealKeyFile: path("seal-key-file")) }
    }
}
