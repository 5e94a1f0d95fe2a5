internal import Crypto
internal import FoundationEssentials
internal import Keyring
internal import State

/// The file in which a jump of the clocks outlasts a restart. It exists from the first jump on.
struct ClockJumpFile {
    /// How far the stored time may lag. A restart sets the steady clock back by that, and by the downtime.
    private static let refreshMilliseconds: Int64 = 600_000

    let path: String
    /// The file's content; nil if it is damaged.
    private(set) var stored: SteadyClock.Report?

    init(path: String) {
        self.path = path
        guard PrivateFile.exists(path) else {
            stored = SteadyClock.Report()
            return
        }
        stored = try? JSONDecoder().decode(
            SteadyClock.Report.self, from: try PrivateFile.read(path).withUnsafeBytes { Data($0) })
    }

    /// Writes the report, unless the file has nearly the same.
    mutating func save(_ report: SteadyClock.Report) throws {
        func period(_ report: SteadyClock.Report) -> Int64? { report.time.map { $0 / Self.refreshMilliseconds } }
        if let stored, stored.generation == report.generation, period(stored) == period(report) { return }
        try write(report)
        stored = report
    }

    /// - Returns: Whether the file was damaged.
    func repair() throws -> Bool {
        guard let stored, ClockJumpFile(path: path).stored != stored else { return false }
        try write(stored)
        return true
    }

    private func write(_ report: SteadyClock.Report) throws {
        try PrivateFile.write([UInt8](try JSONEncoder().encode(report)).span.bytes, to: path)
    }
}
