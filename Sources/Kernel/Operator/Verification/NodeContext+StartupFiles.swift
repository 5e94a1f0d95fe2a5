internal import ClusterIdentity
internal import CommandLine
internal import FoundationEssentials
internal import Keyring
internal import Logging
package import Node
internal import Processes
internal import State
internal import Synchronization

/// The kernel's files in the data directory, as `conclave cluster verify` checks and repairs them. A capability adds
/// its own to the ``FileVerifier``.
extension NodeContext {
    /// - Parameter operatorFiles: The files that the node's settings name.
    package func startVerifyingFiles(including operatorFiles: [StartupFile]) async throws {
        if member.node.wasLogRewritten { recordRepair(of: directory.logDirectory) }
        member.fileVerifier.onRepair { [self] in recordRepair(of: $0) }
        member.fileVerifier.add(
            memberFiles + [regionFile, caFile] + [certificateNamesFile, damageFile].compactMap { $0 } + operatorFiles)
        try await runBlocking { [member] in member.fileVerifier.verifyAfterStart() }
    }

    /// The files that the node has repaired since the operator last deleted that list.
    var repairedPaths: [String] {
        ((try? TextFile.read(directory.repairedFilesList)) ?? "").split(separator: "\n").map(String.init)
    }

    private func recordRepair(of path: String) {
        let lines = Set(repairedPaths + [path]).sorted().map { $0 + "\n" }
        do { try TextFile.write(lines.joined(), to: directory.repairedFilesList) } catch {
            logger.error("the repair of a file cannot be recorded", metadata: ["error": "\(error)"])
        }
    }

    private var memberFiles: [StartupFile] {
        [
            // A start repairs the log too.
            StartupFile(
                directory.logDirectory, isVerifiedAtStartAndStop: false, repairIfDamaged: member.repairLog),
            StartupFile(directory.keyringFile) { [self] in try store.keyring.repairFile(at: directory.keyringFile) },
            StartupFile(directory.incarnationFile) { [self] in
                try IncarnationCounter.repair(path: directory.incarnationFile, current: member.incarnation)
            },
            StartupFile(directory.identityFile, repairIfDamaged: member.repairIdentityFile),
            StartupFile(directory.knownNodesFile, repairIfDamaged: member.repairKnownNodesFile),
            StartupFile(directory.upgradeHoldFile, repairIfDamaged: member.repairUpgradeHoldFile),
            StartupFile(directory.recoveryFile, repairIfDamaged: member.repairRecoveryFile),
            StartupFile(directory.clockJumpFile, repairIfDamaged: member.repairClockJumpFile),
        ]
    }

    private var regionFile: StartupFile {
        let (directory, region) = (directory, store.scope.region)
        return StartupFile(
            directory.regionFile, isIntact: { try directory.region() == region },
            rewrite: { try TextFile.write(region + "\n", to: directory.regionFile) })
    }

    /// Leaves the file to a CA rotation, and keeps certificates that the operator has put there.
    private var caFile: StartupFile {
        StartupFile(directory.caFile) { [directory, store] in
            guard let record = try store.clusterRecord(), record.rotation == nil else { return false }
            let expected = record.trustedPEM
            if let stored = try? TextFile.readPEM(directory.caFile), stored.contains("-----END CERTIFICATE-----") {
                // Another certificate differs in hundreds of characters.
                let differenceCount = zip(stored.unicodeScalars, expected.unicodeScalars).count { $0 != $1 }
                let isSameLength = stored.unicodeScalars.count == expected.unicodeScalars.count
                guard isSameLength, (1...16).contains(differenceCount) else { return false }
            }
            try TextFile.write(expected, to: directory.caFile)
            return true
        }
    }

    /// Keeps a valid edit, which unlike damage changes the modification time.
    private var certificateNamesFile: StartupFile? {
        let (directory, path) = (directory, directory.certificateNamesFile)
        guard let names = try? CertificateNames.read(directory, additionalNames: []) else { return nil }
        let known = Mutex((names: names, modifiedAt: Self.modificationTime(of: path)))
        return StartupFile(path) {
            try known.withLock { known in
                let stored = try? CertificateNames.read(directory, additionalNames: [])
                let isIntact =
                    stored != nil && (stored == known.names || Self.modificationTime(of: path) != known.modifiedAt)
                if isIntact, let stored { known.names = stored }
                if !isIntact { try TextFile.write(known.names.joined(separator: "\n") + "\n", to: path) }
                known.modifiedAt = Self.modificationTime(of: path)
                return !isIntact
            }
        }
    }

    /// An unreadable record of a past repair would make the next start repair the state again.
    private var damageFile: StartupFile? {
        guard let record = DamageRecord(in: directory) else { return nil }
        let (directory, store) = (directory, store)
        return StartupFile(
            directory.damageFile, isIntact: { (DamageRecord(in: directory) ?? record) == record || !store.isTrusted },
            rewrite: { try record.write(in: directory) })
    }

    static func modificationTime(of path: String) -> Timestamp? {
        let date = (try? FileManager.default.attributesOfItem(atPath: path))?[.modificationDate] as? Date
        return date.map { Timestamp(millisecondsSince1970: Int64($0.timeIntervalSince1970 * 1_000)) }
    }
}
