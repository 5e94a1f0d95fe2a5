internal import CLinux
package import CommandLine
internal import Glibc

/// Runs this program anew in this process. No key and no secret stays in its memory, and its supervisor sees no exit.
package enum ProcessRestart {
    /// Call it once, at the start: a crashed thread can allocate nothing.
    package static func prepare() {
        let words = Swift.CommandLine.arguments.map { strdup($0) } + [nil]
        let arguments = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>.allocate(capacity: words.count)
        arguments.initialize(from: words, count: words.count)
        linux_prepare_restart(strdup((try? ChildProcess.ownProgram()) ?? "/proc/self/exe"), arguments)
    }

    package static func now() throws(CommandFailure) -> Never {
        let reason = String(cString: strerror(linux_restart()))
        throw CommandFailure(description: "the node cannot restart itself (\(reason)); start it again")
    }

    /// From now on, a crash inside a transaction of the state restarts the program, whose start verifies the state file.
    ///
    /// - Parameter marker: A file that is created before the restart.
    package static func enableAfterStateCrash(marker: String) { linux_restart_on_guarded_crash(strdup(marker)) }
}
