import Testing

@testable import Crypto

@Suite struct LockedArenaTests {
    @Test func `cached keys leave locked memory for other keys`() async {
        // All keys of a process share the arena.
        await #expect(processExitsWith: .success) {
            let key = SecretBytes(count: 64) { $0.initializeMemory(as: UInt8.self, repeating: 7) }
            let cached = (0..<LockedArena.byteCount / 64).map { _ in SecretBytes(copying: key.bytes).forCaching() }
            #expect(SecretBytes.random(count: 64).isLocked)
            #expect(cached.first?.isLocked == true && cached.last?.isLocked == false)
            #expect(cached.last?.withUnsafeBytes { Array($0) } == key.withUnsafeBytes { Array($0) })
        }
    }
}
