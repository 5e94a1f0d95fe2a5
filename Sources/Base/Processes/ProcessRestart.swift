internal import CLinux
package import CommandLine
internal import Glibc

/// Re-executes this program in the same process. No key or secret survives in memory, and the supervisor sees no exit.
package enum ProcessRestart {
    /// Call once at startup to preallocate the arguments, since a crashed thread cannot allocate.
    package static func preallocateArguments() {
        let argv = Swift.CommandLine.arguments.map { strdup($0) } + [nil]
        let arguments = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>.allocate(capacity: argv.count)
        arguments.initialize(from: argv, count: argv.count)
        linux_prepare_restart(strdup((try? ChildProcess.executablePath()) ?? "/proc/self/exe"), arguments)
    }

    package static func restartNow() throws(CommandFailure) -> Never {
        let reason = String(cString: strerror(linux_restart()))
        throw CommandFailure("the node cannot restart itself (\(reason)); start it again")
    }

    /// Makes any later crash inside a state transaction restart the program, which verifies the state file on startup.
    ///
    /// - Parameter marker: A file that is created before the restart.
    package static func enableAfterStateCrash(marker: String) { linux_restart_on_guarded_crash(strdup(marker)) }
}
