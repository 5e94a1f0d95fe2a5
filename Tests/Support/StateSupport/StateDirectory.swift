import Foundation
import Keyring

/// A directory for a state, removed with the test.
final class StateDirectory: Sendable {
    let path: String

    init() throws {
        path = FileManager.default.temporaryDirectory.appendingPathComponent("state-" + Keyring.randomIdentifier()).path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    // A leftover temporary folder is harmless.
    deinit { try? FileManager.default.removeItem(atPath: path) }
}
