package import ArgumentParser

/// The subcommands of `conclave secret` that are clients of the public API.
package enum SecretCommands {
    package static var all: [any ParsableCommand.Type] {
        [
            SecretGet.self, SecretSet.self, SecretEdit.self, SecretList.self, SecretHistory.self, SecretRollback.self,
            SecretDiff.self, SecretCopy.self, SecretExport.self, SecretRotate.self, SecretExpires.self,
            SecretDelete.self,
            SecretRestore.self, SecretWatchCommand.self,
        ]
    }

    /// Parses `secret get` without building the whole command tree, which would take longer than the request itself.
    ///
    /// - Returns: Nil for any other command, for `--help` and for invalid arguments.
    package static func parseGet(_ arguments: [String]) async -> (any ParsableCommand)? {
        arguments.starts(with: ["secret", "get"]) ? try? await SecretGet.asyncParse(Array(arguments.dropFirst(2))) : nil
    }
}
