internal import Logging
internal import Synchronization

/// A file that a start of the node reads, other than the state.
package struct StartupFile: Sendable {
    package let path: String
    /// Whether another finding reports that this file cannot be repaired.
    package let hasOwnFinding: Bool
    /// Whether to verify the file also when the node has started, and before it stops.
    let isVerifiedAtStartAndStop: Bool
    let repairIfDamaged: @Sendable () throws -> Bool

    /// - Parameter repairIfDamaged: Returns whether it rewrote the file, and throws if a start would still fail. It may
    ///   block.
    package init(
        _ path: String, hasOwnFinding: Bool = false, isVerifiedAtStartAndStop: Bool = true,
        repairIfDamaged: @escaping @Sendable () throws -> Bool
    ) {
        self.path = path
        self.hasOwnFinding = hasOwnFinding
        self.isVerifiedAtStartAndStop = isVerifiedAtStartAndStop
        self.repairIfDamaged = repairIfDamaged
    }

    /// A file that the node rewrites from memory unless `isIntact` returns true.
    package init(
        _ path: String, isIntact: @escaping @Sendable () throws -> Bool, rewrite: @escaping @Sendable () throws -> Void
    ) {
        self.init(path) {
            if (try? isIntact()) == true { return false }
            try rewrite()
            return true
        }
    }

    /// A file of the operator's, which the node never rewrites.
    package static func readOnly(
        _ path: String, hasOwnFinding: Bool = false, check: @escaping @Sendable () throws -> Void
    ) -> Self {
        Self(path, hasOwnFinding: hasOwnFinding, isVerifiedAtStartAndStop: false) {
            try check()
            return false
        }
    }
}

/// Verifies and repairs a running node's ``StartupFile``s. ``StateVerifier`` runs it after each verification of the
/// state. Thread-safe.
package final class FileVerifier: Sendable {
    /// A file that would stop the next start.
    package struct Problem: Sendable, CustomStringConvertible {
        package let file: StartupFile
        let reason: String

        package var description: String { "'\(file.path)' fails its verification: \(reason)" }
    }

    private struct State {
        var files: [StartupFile] = []
        var problems: [Problem] = []
        var onRepair: @Sendable (String) -> Void = { _ in }
    }

    private let logger: Logger
    private let state = Mutex(State())
    /// Held during a verification.
    private let runLock = Mutex(())

    init(logger: Logger) { self.logger = logger }

    package func add(_ files: [StartupFile]) { state.withLock { $0.files += files } }

    /// Sets the handler that gets the path of each repaired file.
    package func onRepair(_ handler: @escaping @Sendable (String) -> Void) { state.withLock { $0.onRepair = handler } }

    /// What the last verification could not repair.
    package var problems: [Problem] { state.withLock { $0.problems } }

    /// - Returns: The paths of the files that it repaired.
    @discardableResult
    func verify(where isSelected: (StartupFile) -> Bool = { _ in true }) -> [String] {
        runLock.withLock { _ in verifyExclusively(isSelected) }
    }

    private func verifyExclusively(_ isSelected: (StartupFile) -> Bool) -> [String] {
        let previous = state.withLock { $0 }
        var problems = previous.problems.filter { !isSelected($0.file) }
        var repairedPaths: [String] = []
        for file in previous.files where isSelected(file) {
            do {
                guard try file.repairIfDamaged() else { continue }
                logger.error("a damaged file was rewritten; check the disk", metadata: ["file": "\(file.path)"])
                repairedPaths.append(file.path)
                previous.onRepair(file.path)
            } catch {
                problems.append(Problem(file: file, reason: "\(error)"))
            }
        }
        state.withLock { $0.problems = problems }
        return repairedPaths
    }

    /// Finds the damage that did not stop this start. Blocks.
    package func verifyAfterStart() { verify(where: \.isVerifiedAtStartAndStop) }

    /// Tries again the files that the last verification could not repair.
    func retry() {
        let paths = problems.map(\.file.path)
        verify { paths.contains($0.path) }
    }

    /// Repairs what it can before the node's memory is gone, and releases the files, which refer to the node.
    func close(repairs: Bool) {
        if repairs { verify(where: \.isVerifiedAtStartAndStop) }
        state.withLock { $0 = State() }
    }
}
