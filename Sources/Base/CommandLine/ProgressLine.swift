internal import Dispatch
internal import Glibc
internal import Synchronization

/// A status line on standard error that shows what a long-running command is doing and the elapsed time. Writes nothing
/// unless standard error is a terminal.
///
/// Create it after the last prompt to the user, and end it in a `defer`. Output through ``FileHandles`` erases it
/// first.
package final class ProgressLine: Sendable {
    private static let interval = DispatchTimeInterval.milliseconds(250)
    /// Whether the line is on the screen.
    private static let isDrawn = Mutex(false)

    /// False if standard error is not a terminal, or the terminal cannot erase a line.
    package let isEnabled = isatty(STDERR_FILENO) == 1 && EnvironmentVariables.text("TERM") != "dumb"
    private let startTime = ContinuousClock.now
    /// Nil after ``end()``.
    private let text: Mutex<String?>

    /// - Parameter text: Must not contain user input, since it is not escaped.
    package init(_ text: String) {
        self.text = Mutex(text)
        if isEnabled { draw() }
    }

    /// Only stores the text for the next redraw, so a loop may call this at any rate.
    package func update(_ newText: @autoclosure () -> String) {
        if isEnabled { text.withLock { if $0 != nil { $0 = newText() } } }
    }

    package func update(_ newText: String, done: Int, of total: Int) { update("\(newText): \(done) of \(total)") }

    package func end() {
        text.withLock { $0 = nil }
        Self.erase()
    }

    /// Call before other output. An active progress line reappears below that output.
    static func erase() {
        isDrawn.withLock { isDrawn in
            if isDrawn { writeToTerminal("\r\u{1B}[K") }
            isDrawn = false
        }
    }

    private func draw() {
        text.withLock { text in
            guard let text else { return }
            // Redraw on another thread, since the command's thread may be blocked waiting for the node.
            DispatchQueue.global().asyncAfter(deadline: .now() + Self.interval) { self.draw() }
            // A background job must not draw over the shell.
            guard [-1, getpgrp()].contains(tcgetpgrp(STDERR_FILENO)) else { return }
            Self.isDrawn.withLock { isDrawn in
                // Disable line wrapping, since only one row is erased.
                Self.writeToTerminal(
                    "\r\u{1B}[K\u{1B}[?7l\(text) (\(startTime.duration(to: .now).components.seconds) s)\u{1B}[?7h")
                isDrawn = true
            }
        }
    }

    private static func writeToTerminal(_ text: String) {
        _ = Array(text.utf8).withUnsafeBytes { FileHandles.writeUnescaped($0, to: STDERR_FILENO) }
    }
}
