internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import LMDB

/// Refuses unusable system libraries before a command changes anything.
enum SystemLibraries {
    /// The commands that create or open a node's keys or state. Those that only call a node also work in FIPS mode.
    private static let nodeCommands = [
        "serve", "dev", "cluster recover", "kubernetes prepare", "operator init", "operator check", "operator undo",
        "operator snapshot save", "operator snapshot inspect", "operator snapshot restore",
        "operator snapshot restore-secret", "check",
    ]

    static func check(for command: any ParsableCommand.Type) throws {
        guard nodeCommands.contains(where: { self.command(at: $0) == command }) else { return }
        if let problem = OpenSSLLibrary.nodeProblem ?? LMDBLibrary.problem {
            throw CommandFailure(problem)
        }
        // Some FIPS providers have every algorithm, and an upgrade must not stop a node that runs with one.
        if OpenSSLLibrary.isFIPSMode {
            FileHandles.warn(
                "OpenSSL is in FIPS mode, which a node does not support; an update of OpenSSL may stop it.")
        }
    }

    private static func command(at path: String) -> (any ParsableCommand.Type)? {
        path.split(separator: " ").reduce(Conclave.self as (any ParsableCommand.Type)?) { parent, name in
            parent?.configuration.subcommands.first { $0._commandName == name }
        }
    }
}
