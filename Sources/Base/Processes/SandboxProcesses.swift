internal import CLinux
internal import FoundationEssentials
internal import Glibc
internal import JSON

/// Monitors the processes in a sandbox from outside, through the sandbox's own /proc.
///
/// A cgroup would measure their memory exactly, but few runners have permission to create one.
package struct SandboxProcesses: Sendable {
    private static let interval = Swift.Duration.milliseconds(50)
    /// The lines of /proc/PID/status that are summed, in KiB. File-backed pages are excluded, since the kernel can
    /// reclaim them.
    private static let memoryFields = ["RssAnon:", "RssShmem:", "VmSwap:", "VmPTE:"]

    /// The file to which bubblewrap writes the PID of the sandbox's init process (`--info-fd`).
    private let infoFile: OwnedDescriptor
    private let memoryKiBMax: Int
    /// The /proc directory of the sandbox's init process.
    private var initProcess: OwnedDescriptor?
    private var nextCheck = ContinuousClock.now
    private var wasOverLimit = false

    package init(infoFile: OwnedDescriptor, memoryMiB: Int) {
        self.infoFile = infoFile
        memoryKiBMax = memoryMiB << 10
    }

    /// Kills the init process, which makes the kernel kill every process in the namespace (pid_namespaces(7)).
    mutating func kill() {
        findInitProcess()
        killIfFound()
    }

    /// Kills the init process only if it was already found. Use this after bubblewrap has exited, when the PID may have
    /// been reused.
    func killIfFound() { if let initProcess { linux_kill_process(initProcess.rawValue) } }

    /// Whether memory use was over the limit in two consecutive checks. One is not enough, since a process counts
    /// double between fork and exec.
    mutating func exceedsMemoryLimit() -> Bool {
        guard nextCheck <= .now else { return false }
        findInitProcess()
        let isOverLimit = memoryKiB > memoryKiBMax
        defer {
            wasOverLimit = isOverLimit
            nextCheck = .now + Self.interval
        }
        return isOverLimit && wasOverLimit
    }

    private mutating func findInitProcess() {
        guard initProcess == nil else { return }
        let text = infoFile.leadingBytes
        guard let process = (try? JSONReader.read(text.span.bytes))?["child-pid"]?.integer(in: 2...Int.max) else {
            return
        }
        initProcess = try? OwnedDescriptor(open("/proc/\(process)", O_RDONLY | O_DIRECTORY | O_CLOEXEC))
    }

    private var memoryKiB: Int {
        guard let initProcess,
            case let procDirectory = openat(initProcess.rawValue, "root/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC),
            procDirectory >= 0
        else { return 0 }
        defer { close(procDirectory) }
        // Until the sandbox is set up, this is the host's /proc, which is recognizable because `self` resolves in it.
        guard faccessat(procDirectory, "self/status", F_OK, 0) != 0 else { return 0 }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd/\(procDirectory)")) ?? []
        return names.reduce(0) { sum, name in
            guard Int(name) != nil else { return sum }
            // All threads report the same values, except a main thread that exited before the others.
            let threads =
                (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd/\(procDirectory)/\(name)/task"))
                ?? []
            let sizes = threads.prefix(2).map { thread in
                guard
                    let status = try? OwnedDescriptor(
                        openat(procDirectory, "\(name)/task/\(thread)/status", O_RDONLY | O_CLOEXEC))
                else { return 0 }
                return Self.memoryKiB(in: status.leadingBytes)
            }
            return sum + (sizes.max() ?? 0)
        }
    }

    private static func memoryKiB(in status: [UInt8]) -> Int {
        String(decoding: status, as: UTF8.self).withCString { text in
            memoryFields.reduce(0) { sum, name in
                sum + (strstr(text, "\n" + name).map { strtol($0 + name.utf8.count + 1, nil, 10) } ?? 0)
            }
        }
    }
}
