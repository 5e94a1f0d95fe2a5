/// Whether this process, and a runner that it starts, can make sandboxes.
package enum SandboxSupport {
    /// Tries a sandbox. Returns why it failed and what to do, or nil if it worked.
    package static func problem() async -> String? {
        do {
            try await Sandbox(trustFile: nil, processesMax: 16, tmpByteCount: 1 << 20).checkHostSupport()
            return nil
        } catch {
            return "\(error)"
        }
    }
}
