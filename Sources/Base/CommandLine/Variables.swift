// `environ` is a variable in C; nothing in this program changes the environment.
@preconcurrency internal import Glibc
package import Crypto

/// The environment variables of this program. One that is set and empty counts as unset: so files of Docker Compose leave what they do not use.
package enum Variables {
    package static let prefix = "CONCLAVE_"
    /// Holds the token with which a new node joins a cluster.
    package static let joinToken = "CONCLAVE_JOIN_TOKEN"
    /// Holds the secret of the first access key, where an operator chooses it.
    package static let secretAccessKey = "CONCLAVE_SECRET_ACCESS_KEY"
    /// Holds what the Helm chart tells its containers.
    package static let kubernetes = "CONCLAVE_KUBERNETES"
    /// What is no setting of `serve` and no mistake: variables of other commands, and of the scripts in Cluster/ and Tests/.
    private static let others: Set<String> = [
        joinToken, secretAccessKey, kubernetes, "CONCLAVE_ACCESS_KEY_ID", "CONCLAVE_ACCOUNT", "CONCLAVE_BINARY", "CONCLAVE_CHECK",
        "CONCLAVE_ENDPOINTS", "CONCLAVE_EXPLORE", "CONCLAVE_LONG", "CONCLAVE_NODES", "CONCLAVE_PRODUCTS_ONLY", "CONCLAVE_PROMTOOL",
        "CONCLAVE_REGION", "CONCLAVE_SECOND_ENDPOINT", "CONCLAVE_STATE_DIR", "CONCLAVE_TERRAFORM", "CONCLAVE_VENV",
        "CONCLAVE_CHAOS_SECONDS", "CONCLAVE_RELEASES",
    ]

    /// The variable of a setting: `data-dir` is `CONCLAVE_DATA_DIR`.
    package static func name(of setting: String) -> String { prefix + setting.uppercased().map { $0 == "-" ? "_" : String($0) }.joined() }

    package static func text(_ name: String) -> String? { getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } }

    package static func secret(_ name: String) -> SecretBytes? {
        guard let value = getenv(name), value.pointee != 0 else { return nil }
        return SecretBytes(copying: UnsafeRawBufferPointer(start: value, count: strlen(value)))
    }

    /// The names that begin as ours do.
    package static var names: [String] { entries { $0.hasPrefix(prefix) }.compactMap { $0.map(name(ofEntry:)) } }

    /// What another process gets of the environment, without the nil at its end. Entries stay where they are: some are secret.
    package static func entries(where isPassedOn: (_ name: String) -> Bool) -> [UnsafeMutablePointer<CChar>?] {
        var entries: [UnsafeMutablePointer<CChar>?] = []
        var next = environ
        while let entry = next.pointee {
            next += 1
            if isPassedOn(name(ofEntry: entry)) { entries.append(entry) }
        }
        return entries
    }

    private static func name(ofEntry entry: UnsafeMutablePointer<CChar>) -> String {
        String(decoding: UnsafeRawBufferPointer(start: entry, count: strcspn(entry, "=")), as: UTF8.self)
    }

    /// Those of `names` that nothing reads, most likely for a slip of the pen.
    ///
    /// - Parameter settings: The names of the settings of `serve`.
    package static func unknown(among names: [String], settings: [String]) -> [String] {
        // Kubernetes tells a container of each service around it, by variables that begin with the service's name and one of these.
        let marker = "_SERVICE_HOST"
        let services = names.filter { $0.hasSuffix(marker) }.map { $0.dropLast(marker.count) }
        let known = others.union((settings + ["config"]).map(name))
        return names.filter { name in
            !known.contains(name) && !services.contains { name.hasPrefix($0 + "_SERVICE_") || name.hasPrefix($0 + "_PORT") }
        }.sorted()
    }
}
