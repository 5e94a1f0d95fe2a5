package import CommandLine
internal import Glibc

extension SettingParser {
    private static let signals = [
        "HUP": SIGHUP, "INT": SIGINT, "QUIT": SIGQUIT, "TERM": SIGTERM, "USR1": SIGUSR1, "USR2": SIGUSR2,
        "WINCH": SIGWINCH,
    ]

    /// Parses a signal name such as `HUP` or `SIGHUP`.
    package static func signal(_ text: String) throws(InvalidValue) -> CInt {
        let name = text.trimmed.uppercased()
        guard let signal = signals[name.hasPrefix("SIG") ? String(name.dropFirst(3)) : name] else {
            throw InvalidValue("is not a signal; give \(signals.keys.sorted().joined(separator: ", "))")
        }
        return signal
    }
}
