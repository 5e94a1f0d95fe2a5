internal import Crypto
internal import FoundationEssentials
internal import Glibc

/// A process below this one, as /proc shows it. Only a child keeps its ID until this process reaps it, so use a list of
/// descendants immediately.
struct Descendant {
    /// Identifies a process even after its PID has been reused.
    struct ID: Hashable {
        let pid: pid_t
        let startTime: UInt64
    }

    let id: ID
    let parent: pid_t
    let group: pid_t

    var pid: pid_t { id.pid }
    var isChild: Bool { parent == getpid() }

    /// Returns all descendants, each after its parent. Empty if /proc is missing or belongs to another PID namespace.
    ///
    /// - Parameter isExcluded: Selects processes to leave out, along with their own descendants.
    static func all(excluding isExcluded: (Descendant) -> Bool = { _ in false }) -> [Descendant] {
        guard (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self")) == String(getpid()) else {
            return []
        }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        var byParent = Dictionary(grouping: names.compactMap { pid_t($0).flatMap(Descendant.init) }, by: \.parent)
        var descendants: [Descendant] = []
        var parents = [getpid()]
        while let parent = parents.popLast() {
            let children = (byParent.removeValue(forKey: parent) ?? []).filter { !isExcluded($0) }
            descendants += children
            parents += children.map(\.pid)
        }
        return descendants
    }

    /// Whether the process has a handler for the signal, or blocks it as users of signalfd(2) do.
    func handles(_ signal: CInt) -> Bool { contains(signal, inMasks: ["SigCgt:", "SigBlk:"]) }

    func ignores(_ signal: CInt) -> Bool { contains(signal, inMasks: ["SigIgn:"]) }

    /// The hard limit on file locks. Nil if /proc does not show it.
    var fileLockLimit: UInt64? {
        let line = Self.read("limits", of: pid).split(separator: "\n").first { $0.hasPrefix("Max file locks") }
        return line?.split(separator: " ").dropFirst(4).first.map { UInt64($0) ?? .max }
    }

    private func contains(_ signal: CInt, inMasks names: [Substring]) -> Bool {
        Self.read("status", of: pid).split(separator: "\n").contains { line in
            let words = line.split(separator: "\t")
            guard words.count == 2, names.contains(words[0]), let mask = UInt64(words[1], radix: 16) else {
                return false
            }
            return mask >> (signal - 1) & 1 == 1
        }
    }

    /// Returns an empty text if the process has exited.
    private static func read(_ file: String, of pid: pid_t) -> String {
        let descriptor = open("/proc/\(pid)/\(file)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return "" }
        defer { close(descriptor) }
        return (try? SecretBytes.readAll(from: descriptor, byteCountMax: 1 << 20))?.unwipedString ?? ""
    }
}

extension Descendant {
    private init?(_ pid: pid_t) {
        // The second field is the process's name in parentheses, and may contain any character (proc_pid_stat(5)).
        let text = Self.read("stat", of: pid).utf8
        guard let nameEnd = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
        let fields = String(decoding: text[nameEnd...].dropFirst(), as: UTF8.self).split(separator: " ")
        guard fields.count > 19, let parent = pid_t(fields[1]), let group = pid_t(fields[2]),
            let startTime = UInt64(fields[19])
        else { return nil }
        self.init(id: ID(pid: pid, startTime: startTime), parent: parent, group: group)
    }
}
