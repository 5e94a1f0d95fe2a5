package import CommandLine
internal import Keyring
internal import Node
package import Operator
internal import Synchronization
internal import Telemetry

/// Persists whether this node is closed to clients by `conclave operator close`. Each such command (a "close") has a
/// number. A one-line file in the data directory holds the status, and the number up to which closes have been applied
/// or overridden:
///
/// `conclave-closing-1 closed|open NUMBER`
///
/// A close's number is its time in milliseconds, unless an earlier close had a higher number.
package struct CloseMarker: Sendable {
    static let closedByOperator = "An operator has closed it, so find out why before you open it."
    private static let magic = "conclave-closing-1"
    /// The line that this process last wrote. Locked across each read-modify-write of the file.
    private static let lastWritten = Mutex<String?>(nil)
    private let path: String

    package init(of directory: DataDirectory) { path = directory.path + "/closing" }

    static var currentCloseNumber: UInt64 { UInt64(clamping: WallClock.milliseconds) }

    /// The stored status and number. An unreadable file keeps the node closed.
    package var state: (isClosed: Bool, number: UInt64) { readableState ?? (true, 0) }

    /// Why the node is closed, as a sentence for `conclave status`. Nil if it is open.
    var closeReason: String? {
        guard let readableState else {
            return "Its file '\(path)' is damaged or unreadable, so it stays closed in case an operator closed it."
        }
        return readableState.isClosed ? Self.closedByOperator : nil
    }

    private var readableState: (isClosed: Bool, number: UInt64)? {
        guard PrivateFile.exists(path) else { return (false, 0) }
        let words = ((try? TextFile.read(path)) ?? "").split(whereSeparator: \.isWhitespace)
        guard words.count == 3, words[0] == Self.magic, ["open", "closed"].contains(words[1]),
            let number = UInt64(words[2])
        else { return nil }
        return (words[1] != "open", number)
    }

    /// Rewrites an unreadable file as this process last wrote it, or else found it.
    var startupFile: StartupFile {
        let atStart = state
        return StartupFile(path) {
            try Self.lastWritten.withLock { line in
                guard readableState == nil else { return false }
                let lineAtStart = Self.line(atStart.isClosed ? "closed" : "open", atStart.number)
                try TextFile.write(line ?? lineAtStart, to: path)
                return true
            }
        }
    }

    package func markClosed(_ number: UInt64) throws(CommandFailure) { try write("closed", number) }

    /// Marks the node as open as of now, so that an older close command is ignored if it reaches the node later.
    func markOpen() throws(CommandFailure) { try write("open", Self.currentCloseNumber) }

    /// Lowers the number stored for an open node. A number from a clock that ran ahead would otherwise override future
    /// closes.
    func lowerNumber(to number: UInt64) throws(CommandFailure) {
        try Self.lastWritten.withLock { line throws(CommandFailure) in
            let (isClosed, storedNumber) = state
            if !isClosed, storedNumber > number { line = try writeLine("open", number) }
        }
    }

    private func write(_ status: String, _ number: UInt64) throws(CommandFailure) {
        try Self.lastWritten.withLock { line throws(CommandFailure) in
            line = try writeLine(status, max(number, state.number))
        }
    }

    private func writeLine(_ status: String, _ number: UInt64) throws(CommandFailure) -> String {
        let line = Self.line(status, number)
        try TextFile.write(line, to: path)
        return line
    }

    private static func line(_ status: String, _ number: UInt64) -> String { "\(magic) \(status) \(number)\n" }
}
