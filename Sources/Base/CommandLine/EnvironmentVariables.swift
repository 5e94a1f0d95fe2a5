// `environ` is a mutable C global. Reading it is safe because this program never changes its environment.
@preconcurrency internal import Glibc
package import Crypto

/// This program's environment variables. An empty variable counts as unset, because Docker Compose files set unused
/// variables to an empty string.
package enum EnvironmentVariables {
    package static let prefix = "CONCLAVE_"
    /// Holds the token with which a new node joins a cluster.
    package static let joinToken = "CONCLAVE_JOIN_TOKEN"
    /// Holds the secret of the first access key, if the operator chooses it.
    package static let secretAccessKey = "CONCLAVE_SECRET_ACCESS_KEY"
    /// Holds the settings that the Helm chart passes to its containers.
    package static let kubernetes = "CONCLAVE_KUBERNETES"
    /// Holds a CI job's OpenID Connect token.
    package static let idToken = "CONCLAVE_ID_TOKEN"
    /// Holds an application's access key, and the address, region and CAs of its cluster.
    package static let appToken = "CONCLAVE_APP_TOKEN"
    /// Names a file with the same content.
    package static let appTokenFile = "CONCLAVE_APP_TOKEN_FILE"
    /// Selects an AWS profile for Conclave's commands alone.
    package static let profile = "CONCLAVE_PROFILE"
    /// Tells a nested `conclave run` which environment of which project file the outer one has set.
    package static let runEnvironment = "CONCLAVE_RUN_ENVIRONMENT"
    /// Tells a nested `conclave run` which variables an outer one has set. It has digests of values, so it is named as
    /// error reporters expect of a secret.
    package static let runSecrets = "CONCLAVE_RUN_SECRETS"
    /// Turns the fallback profile off for the commands inside a `conclave run` that has not used it.
    package static let noFallbackProfile = "CONCLAVE_NO_FALLBACK_PROFILE"
    /// Known variables that are not settings of `serve`: those of other commands, and of the scripts in Cluster/ and
    /// Tests/.
    private static let nonSettingNames: Set<String> = [
        joinToken, secretAccessKey, kubernetes, "CONCLAVE_ACCESS_KEY_ID", "CONCLAVE_ACCOUNT", "CONCLAVE_BINARY",
        idToken, appToken, appTokenFile, profile, runEnvironment, runSecrets, noFallbackProfile, "CONCLAVE_CHECK",
        "CONCLAVE_ENDPOINTS", "CONCLAVE_EXPLORE", "CONCLAVE_LONG", "CONCLAVE_NODES", "CONCLAVE_PRODUCTS_ONLY",
        "CONCLAVE_PROMTOOL", "CONCLAVE_QUICK_BUILD",
        "CONCLAVE_REGION", "CONCLAVE_SECOND_ENDPOINT", "CONCLAVE_STATE_DIR", "CONCLAVE_TERRAFORM", "CONCLAVE_VENV",
        "CONCLAVE_CHAOS_SECONDS", "CONCLAVE_RELEASES", "CONCLAVE_SEEDS", "CONCLAVE_STATIC_CLIENT",
    ]

    /// The variable that selects the application token, even if it is empty; nil if there is none.
    package static var appTokenVariable: String? {
        [appTokenFile, appToken].first { getenv($0).map { $0.pointee != 0 } == true }
            ?? [appToken, appTokenFile].first(where: isEmpty)
    }

    /// Returns the variable name for a setting: `data-dir` becomes `CONCLAVE_DATA_DIR`.
    package static func name(of setting: String) -> String {
        prefix + setting.uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
    }

    package static func text(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Whether the variable is set, but to an empty string.
    package static func isEmpty(_ name: String) -> Bool { getenv(name)?.pointee == 0 }

    package static func secret(_ name: String) -> SecretBytes? {
        guard let value = getenv(name), value.pointee != 0 else { return nil }
        return SecretBytes(copying: UnsafeRawBufferPointer(start: value, count: strlen(value)))
    }

    /// The names of all variables that start with ``prefix``.
    package static var names: [String] { entries { $0.hasPrefix(prefix) }.compactMap { $0.map(name(ofEntry:)) } }

    /// Returns the environment entries to pass to another process, without the terminating nil. Entries are not copied,
    /// since some are secret.
    package static func entries(where isIncluded: (_ name: String) -> Bool) -> [UnsafeMutablePointer<CChar>?] {
        var entries: [UnsafeMutablePointer<CChar>?] = []
        var cursor = environ
        while let entry = cursor.pointee {
            cursor += 1
            if isIncluded(name(ofEntry: entry)) { entries.append(entry) }
        }
        return entries
    }

    private static func name(ofEntry entry: UnsafeMutablePointer<CChar>) -> String {
        String(decoding: UnsafeRawBufferPointer(start: entry, count: strcspn(entry, "=")), as: UTF8.self)
    }

    /// Returns the variables in `names` that nothing reads, which are most likely typos.
    ///
    /// - Parameter settings: The names of the settings of `serve`.
    package static func unknownNames(among names: [String], settings: [String]) -> [String] {
        // Kubernetes injects variables for each service in the namespace, named after the service followed by
        // `_SERVICE_` or `_PORT`.
        let serviceHostSuffix = "_SERVICE_HOST"
        let services = names.filter { $0.hasSuffix(serviceHostSuffix) }.map { $0.dropLast(serviceHostSuffix.count) }
        let knownNames = nonSettingNames.union((settings + ["config"]).map(name))
        return names.filter { name in
            !knownNames.contains(name)
                && !services.contains { name.hasPrefix($0 + "_SERVICE_") || name.hasPrefix($0 + "_PORT") }
        }.sorted()
    }
}
