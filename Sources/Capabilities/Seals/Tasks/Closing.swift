package import CommandLine
internal import Keyring
internal import Node
package import Operator
internal import Synchronization
internal import Telemetry

/// Whether an operator has closed a node. One line in its data directory says so, and up to which closing of the cluster that counts:
///
///     conclave-closing-1 closed|open NUMBER
///
/// A closing's number is its time in milliseconds, unless an earlier one had a higher number.
package struct Closing: Sendable {
    private static let magic = "conclave-closing-1"
    /// Held from reading the file to writing it.
    private static let lock = Mutex(())
    private let path: String

    package init(of directory: DataDirectory) { path = directory.path + "/closing" }

    static var numberNow: UInt64 { UInt64(clamping: WallClock.milliseconds) }

    /// A file that cannot be read keeps the node closed.
    package var state: (isClosed: Bool, number: UInt64) {
        guard PrivateFile.exists(path) else { return (false, 0) }
        let words = ((try? TextFile.read(path)) ?? "").split(whereSeparator: \.isWhitespace)
        guard words.count == 3, words[0] == Self.magic, let number = UInt64(words[2]) else { return (true, 0) }
        return (words[1] != "open", number)
    }

    package func close(_ number: UInt64) throws(CommandFailure) { try write("closed", number) }

    /// Also counts for an earlier closing that the node has not heard of yet.
    func open() throws(CommandFailure) { try write("open", Self.numberNow) }

    /// Lowers the number of an open node. One from a clock that was ahead would count for closings that are yet to come.
    func lower(to number: UInt64) throws(CommandFailure) {
        try Self.lock.withLock { _ throws(CommandFailure) in
            let (isClosed, known) = state
            if !isClosed, known > number { try TextFile.write("\(Self.magic) open \(number)\n", to: path) }
        }
    }

    private func write(_ word: String, _ number: UInt64) throws(CommandFailure) {
        try Self.lock.withLock { _ throws(CommandFailure) in try TextFile.write("\(Self.magic) \(word) \(max(number, state.number))\n", to: path) }
    }
}
